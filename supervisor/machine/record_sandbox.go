package machine

import "github.com/dewarhq/dewar/task"

type (
	// ResizeAsked says that a user wants new limits for the task or for one process. Zero
	// fields leave those limits unchanged.
	ResizeAsked struct {
		Process string         `json:"process,omitempty"` // empty: the task
		Limits  task.Resources `json:"limits"`
		By      string         `json:"by"`
	}

	// PauseAsked and UnpauseAsked say that a user wants all processes of the task frozen,
	// and thawed.
	PauseAsked struct {
		By string `json:"by"`
	}
	UnpauseAsked struct {
		By string `json:"by"`
	}

	// OverDisk says that sandbox and logs exceed the task's disk limit. It fails the task,
	// unless the task asked only for a warning.
	OverDisk struct {
		Used    int64 `json:"used"`    // bytes
		Allowed int64 `json:"allowed"` // bytes
	}

	// Denied says that the sandbox that the task asked for could not be made.
	Denied struct {
		Reason string `json:"reason"`
	}

	// Unkillable lists processes that were killed and do not die. The task is not over
	// before they are gone.
	Unkillable struct {
		Processes []Undead `json:"processes"`
	}

	// OOMKilled says that the kernel killed a process of a live run because of a lack of
	// memory, and that the run continued. OOM covers the time since the run's beginning.
	OOMKilled struct {
		task.RunID
		OOM OOM `json:"oom"`
	}
)

func (ResizeAsked) record() string  { return "resize asked" }
func (PauseAsked) record() string   { return "pause asked" }
func (UnpauseAsked) record() string { return "unpause asked" }
func (OverDisk) record() string     { return "over disk" }
func (Denied) record() string       { return "denied" }
func (Unkillable) record() string   { return "unkillable" }
func (OOMKilled) record() string    { return "thinned" }

// Undead is a process that was killed and still lives.
type Undead struct {
	Pid     int    `json:"pid"`
	Command string `json:"command"`
	State   string `json:"state,omitempty"`   // from /proc/<pid>/stat: "D"
	Channel string `json:"channel,omitempty"` // the kernel function in which it waits, from /proc/<pid>/wchan
}

// OOM describes how the kernel killed processes of a run because of a lack of memory.
type OOM struct {
	Limit Level `json:"limit"`          // whose limit was hit
	Bytes int64 `json:"bytes"`          // the limit; 0: not known
	Peak  int64 `json:"peak,omitempty"` // the highest memory usage of the run's control group; 0: not known
	Kills int   `json:"kills"`          // number of killed processes; 0: the victim belonged to another run, and all of the task was killed with it
}

// Level says whose memory limit was hit.
type Level string

const (
	LevelProcess Level = "process"
	LevelTask    Level = "task"
	LevelMachine Level = "machine" // or a limit above the task's control group, such as the Mesos agent's
)
