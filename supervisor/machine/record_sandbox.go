package machine

import "github.com/dewarhq/dewar/task"

type (
	// ResizeRequested records a user's request for new limits for the task or for one process. Zero
	// fields leave those limits unchanged.
	ResizeRequested struct {
		Process string         `json:"process,omitempty"` // empty: the task
		Limits  task.Resources `json:"limits"`
		By      string         `json:"by"`
	}

	// PauseRequested and UnpauseRequested record a user's request to freeze or thaw all processes of
	// the task.
	PauseRequested struct {
		By string `json:"by"`
	}
	UnpauseRequested struct {
		By string `json:"by"`
	}

	// DiskExceeded records that sandbox and logs exceed the task's disk limit. It fails the task,
	// unless the task has disk_action: warn.
	DiskExceeded struct {
		Used    int64 `json:"used"`    // bytes
		Allowed int64 `json:"allowed"` // bytes
	}

	// Denied records that the task's sandbox could not be created.
	Denied struct {
		Reason string `json:"reason"`
	}

	// StorageWaiting records why the task cannot lock one of its volumes, for example because
	// another task still uses it. No process starts until a record with an empty Reason follows.
	StorageWaiting struct {
		Reason string `json:"reason,omitempty"`
	}

	// StorageDetached records that something has replaced the link to a volume in the sandbox.
	// Reason is empty if the link is back.
	StorageDetached struct {
		Reason string `json:"reason,omitempty"`
		Fatal  bool   `json:"fatal,omitempty"` // it fails the task; otherwise it is a warning
	}

	// Unkillable lists processes that were killed but have not exited. The task does not finish
	// until they are gone.
	Unkillable struct {
		Processes []UnkillableProcess `json:"processes"`
	}

	// OOMKilled records that the kernel OOM-killed a process of a live run, and that the run
	// continued. OOM covers the time since the run started.
	OOMKilled struct {
		task.RunID
		OOM OOM `json:"oom"`
	}
)

func (ResizeRequested) record() string  { return "resize asked" }
func (PauseRequested) record() string   { return "pause asked" }
func (UnpauseRequested) record() string { return "unpause asked" }
func (DiskExceeded) record() string     { return "over disk" }
func (Denied) record() string           { return "denied" }
func (StorageWaiting) record() string   { return "storage waiting" }
func (StorageDetached) record() string  { return "storage detached" }
func (Unkillable) record() string       { return "unkillable" }
func (OOMKilled) record() string        { return "thinned" }

// UnkillableProcess is a process that was killed but has not exited.
type UnkillableProcess struct {
	Pid     int    `json:"pid"`
	Command string `json:"command"`
	State   string `json:"state,omitempty"`   // from /proc/<pid>/stat: "D"
	Channel string `json:"channel,omitempty"` // the kernel function in which it waits, from /proc/<pid>/wchan
}

// OOM describes the OOM kills of a run's processes.
type OOM struct {
	Limit Level `json:"limit"`          // which limit was reached
	Bytes int64 `json:"bytes"`          // the limit; 0: not known
	Peak  int64 `json:"peak,omitempty"` // the highest memory usage of the run's cgroup; 0: not known
	Kills int   `json:"kills"`          // number of killed processes; 0: the victim belonged to another run, and all of the task was killed with it

	// Victim is the process that ran out of memory, if Kills is 0. Older journals lack it.
	Victim string `json:"victim,omitempty"`
}

// Level identifies which memory limit was reached.
type Level string

const (
	LevelProcess Level = "process"
	LevelTask    Level = "task"
	LevelMachine Level = "machine" // or a limit above the task's cgroup, such as the Mesos agent's
)
