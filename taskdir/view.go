package taskdir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/supervisor/claim"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
)

// View is a snapshot of a task's state, read from its directory.
type View struct {
	ID  string // the directory name or, for a task in a Mesos container, the task's own ID if known
	Dir task.Dir

	Container *Container // the task's Mesos container, or nil

	Launch *task.Launch  // nil if task.json is unusable; see Quarantine
	State  machine.State // folded from all valid records; State.State is empty if there are none yet

	Health      machine.Health      // see Summary
	FailureRule machine.FailureRule // the rule that failed the task, if any

	Shim       int // PID of the shim, or 0 if it is not running
	Supervisor int // PID of the supervisor, or 0 if it is not running

	// FormerSupervisor is the last supervisor if it has released the task, but is still running. That is
	// normal for a moment.
	FormerSupervisor *proc.Stat

	CrashLoop   *CrashLoop   // why the supervisor keeps failing, or nil
	StopRequest *StopRequest // a stored request to stop the task, or nil
	Rebooted    bool         // the host has rebooted since the launch or since a supervisor last took over
	ReadOnly    bool         // the task is unfinished and has no supervisor, and none can start because its disk is read-only

	Cgroups *sandbox.Cgroups   // the task's cgroups, or why it has none; nil if not yet known
	Disk    *sandbox.DiskUsage // the last measurement of the sandbox, or nil

	// Announced is the ZooKeeper node at which the supervisor has registered the task. It is
	// empty if there is currently no node, and nil if the task is not announced.
	Announced *string

	// DisconnectedAt is the time at which the executor lost its connection to the Mesos agent, or zero if
	// it is connected.
	DisconnectedAt time.Time
	// Forgotten is true if the agent is reachable again, but does not know the task.
	Forgotten bool

	// Orphan is set for a Mesos task that has processes, but no shim or supervisor.
	Orphan *claim.OrphanedTask

	// Quarantine is the reason why an unfinished task can only be killed. It is a
	// *journal.CorruptError for a damaged journal, and ErrNotTask if there is no task to kill.
	Quarantine error
	// Unresumable is the damage that keeps a task from being resumed after a host shutdown has stopped
	// it, or nil. It is also in Problems, and State.EndedByShutdown is then false.
	Unresumable error
	// Problems lists all other errors.
	Problems []error
	// TornBytes is the size in bytes of an incomplete record at the end of the journal, which the
	// next supervisor removes. It is 0 while a supervisor is running.
	TornBytes int64

	machine        *machine.Machine
	holdersUnknown bool // the state of a lock could not be determined
	endSynthesized bool // the task has finished, but its journal does not record that; see foldLost
}

// ErrNotTask indicates a directory that has no task.json and no running shim or supervisor.
var ErrNotTask = errors.New("not a task: no task.json")

// Read reads the task in dir. The error matches fs.ErrNotExist if the directory does not exist
// or is removed during the read. Errors within the directory are reported in the View.
func Read(dir task.Dir) (*View, error) { return readView(dir, true, newTaskReader) }

// ReadLocked is like Read, for a process that holds the task's locks itself. It does not query
// the locks, so Shim and Supervisor are 0.
func ReadLocked(dir task.Dir) (*View, error) { return readView(dir, false, newTaskReader) }

func readView(dir task.Dir, queryLocks bool, open func(task.Dir) *taskReader) (*View, error) {
	if err := checkDir(dir); err != nil {
		return nil, err
	}
	var holders LockHolders
	var holdersErr error
	if queryLocks {
		holders, holdersErr = ReadLockHolders(dir)
	}
	r := open(dir)
	defer r.close()
	if err := r.read(func(machine.Entry) {}); err != nil {
		r.readErr = err
	}
	v := r.view(holders, holdersErr)
	// If a file was missing, the whole directory may have been removed.
	if err := checkDir(dir); err != nil {
		return nil, err
	}
	return v, nil
}

func checkDir(dir task.Dir) error {
	info, err := os.Stat(string(dir))
	if err != nil {
		return fmt.Errorf("read task %s: %w", filepath.Base(string(dir)), err)
	}
	if !info.IsDir() {
		return fmt.Errorf("read task %s: %s is not a directory", filepath.Base(string(dir)), dir)
	}
	return nil
}

// Finished reports whether the task is in a terminal state.
func (v *View) Finished() bool { return v.State.State.IsTerminal() }

// Stopping reports whether a stop of the task has been requested, and is not complete.
func (v *View) Stopping() bool {
	isRequested := v.State.Kill != nil || v.StopRequest != nil
	return isRequested && !v.Finished()
}

// Unsupervised reports whether the task is unfinished and has neither a shim nor a supervisor.
func (v *View) Unsupervised() bool {
	return !v.Finished() && v.locksFree() && !errors.Is(v.Quarantine, ErrNotTask)
}

// Stale reports whether the journal shows only what was last seen, because the task has no supervisor
// and will not get one without help. That is false while a supervisor is merely being replaced.
func (v *View) Stale() bool { return v.Unsupervised() || v.ReadOnly }

func (v *View) locksFree() bool { return v.Shim == 0 && v.Supervisor == 0 && !v.holdersUnknown }

// Summary returns the task's current health.
func (v *View) Summary() health.Summary { return v.Health.At(Now().Boot) }

// health returns the task's health from its journal, marked unavailable if the journal is
// unreliable.
func (v *View) health() machine.Health {
	h := v.machine.Health()
	switch {
	case v.Finished():
		return h
	case v.Quarantine != nil:
		return h.Unavailable(health.TaskUnreadable)
	case v.Rebooted || v.Stale():
		return h.Unavailable(health.NoSupervisor)
	}
	return h
}

// forgetGoodHealth removes from State that a live run is ready or a check is healthy. On a read-only
// disk, the process may have died long ago without a record.
func (v *View) forgetGoodHealth() {
	forget := func(checks []machine.CheckState) {
		for i := range checks {
			if checks[i].Judged.Verdict == judge.Healthy {
				checks[i].Judged.Verdict = judge.Unknown
				checks[i].Since = machine.Instant{}
			}
		}
	}
	forget(v.State.Checks)
	for _, p := range v.State.Processes {
		if run := p.Last(); run != nil && run.Live() {
			run.Ready = machine.Instant{}
			forget(run.Checks)
			forget(p.Checks)
		}
	}
}

// UnmetDependencies returns the conditions that a process is still waiting for. Like
// ReadyDeadline and StopProgress, on a View from Follow it must be called before the callback
// returns.
func (v *View) UnmetDependencies(process string) []machine.UnmetDependency {
	return v.machine.UnmetDependencies(process)
}

// ReadyDeadline returns the boot time at which the ready_timeout of a process expires, or 0.
func (v *View) ReadyDeadline(process string) int64 { return v.machine.ReadyDeadline(process) }

// StopProgress describes what a task that is being stopped is still waiting for.
func (v *View) StopProgress(now machine.Instant) []string {
	if v.Rebooted {
		now = machine.Instant{} // boot times of different boots cannot be compared
	}
	return v.machine.StopProgress(now)
}

// Now returns the current time.
func Now() machine.Instant {
	return machine.Instant{Boot: proc.BootTime(), Wall: proc.WallTime()}
}

// SupervisorFailure describes a supervisor crash loop or a read-only disk, and the effect on the
// task. It returns "" if there is neither.
func (v *View) SupervisorFailure() string {
	switch {
	case v.ReadOnly:
		return "the disk is read-only, so the task has no supervisor, and its processes are not checked or restarted"
	case v.CrashLoop == nil || v.Finished():
		return ""
	case v.Shim == 0:
		return v.CrashLoop.String()
	}
	return v.CrashLoop.String() + "; the task's processes keep running"
}

// Condition describes the task's state in one line, with a remedy if there is a problem.
func (v *View) Condition() string {
	s := &v.State
	switch {
	case s.EndedByShutdown() && v.Container == nil:
		return withReason(string(s.State), s.Reason) + "; " + v.ResumeAdvice()
	case v.Finished():
		return withReason(string(s.State), s.Reason)
	case errors.Is(v.Quarantine, ErrNotTask):
		return v.Quarantine.Error()
	case v.Quarantine != nil:
		return fmt.Sprintf("quarantined: %v; the task can only be killed: run \"dewar kill %s\"", v.Quarantine, v.ID)
	case v.ReadOnly:
		return v.stage() + ", but " + v.SupervisorFailure()
	case v.Unsupervised() && v.Container != nil:
		return v.stage() + ", but " + ContainerExited
	case v.Unsupervised() && v.Rebooted:
		return fmt.Sprintf("%s, but the task has had no supervisor since the host rebooted; run \"dewar resume %s\"", v.stage(), v.ID)
	case v.Unsupervised():
		return fmt.Sprintf("%s, but the task has no supervisor; run \"dewar resume %s\"", v.stage(), v.ID)
	case v.FormerSupervisor != nil:
		problem, fix := v.DescribeFormerSupervisor()
		return fmt.Sprintf("%s, but %s; %s", v.stage(), problem, fix)
	case v.CrashLoop != nil:
		return fmt.Sprintf("%s; %s", v.stage(), v.SupervisorFailure())
	case v.Supervisor == 0 && !v.holdersUnknown:
		return v.stage() + "; the supervisor is starting"
	case v.Shim == 0 && !v.holdersUnknown:
		return v.stage() + "; the shim exited and the supervisor is about to replace it"
	}
	return withReason(v.stage(), s.Reason)
}

// ResumeAdvice says what "dewar resume" does for a task that a host shutdown has stopped.
func (v *View) ResumeAdvice() string {
	if v.hasUndoFile() {
		return fmt.Sprintf(`its deployment was interrupted, so "dewar resume %s" starts the previous version`, v.ID)
	}
	return fmt.Sprintf(`run "dewar resume %s" to restart the task`, v.ID)
}

func (v *View) stage() string {
	s := &v.State
	switch {
	case s.State == "":
		return "not started"
	case s.State == machine.Active && s.Kill != nil:
		return "ACTIVE, kill requested"
	case v.StopRequest != nil:
		return string(s.State) + ", kill requested"
	}
	return string(s.State)
}

func withReason(state, reason string) string {
	if reason == "" {
		return state
	}
	return state + ": " + reason
}

// addProblem appends err to Problems, unless it is nil or matches fs.ErrNotExist.
func (v *View) addProblem(err error) {
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		v.Problems = append(v.Problems, err)
	}
}
