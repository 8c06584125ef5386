package observer

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/dewarhq/dewar/internal/taskdir"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/supervisor/shim/client"
	"github.com/dewarhq/dewar/task"
)

// View is all that a task's directory says about the task at one moment.
type View struct {
	ID  string // the directory's name; for a task in a Mesos container the task's own id, if known
	Dir task.Dir

	Container *Container // the Mesos container in which the task runs; nil: none

	Launch *task.Launch  // nil if task.json cannot be used: see Quarantine
	State  machine.State // the result of all valid records; State.State is empty if the journal has no record yet

	Shim       int // pid of the shim; 0 if none lives
	Supervisor int // pid of the task's supervisor; 0 if none lives

	Failing    *taskdir.Failing    // why no supervisor works; nil if no problem is known
	EndRequest *taskdir.EndRequest // a stored request to end the task; nil if there is none
	Rebooted   bool                // the machine was rebooted since a supervisor last took up the task, or since its launch

	Groups *sandbox.Groups    // where the task's control groups are, or why there are none; nil if not yet known
	Disk   *sandbox.DiskUsage // what the sandbox held at the last measurement; nil if there was none

	// Announced is the node in ZooKeeper under which the task can be found, according to its
	// supervisor. Empty: there is no node now. Nil: the task is not announced.
	Announced *string

	// Away is the time since which the executor has no connection to the Mesos agent; zero: it has
	// one.
	Away time.Time

	// Quarantine is the reason why a task that has not ended can only be killed. For a damaged
	// journal it is a *journal.Damaged. ErrNotTask means that there is no task, and nothing to
	// kill.
	Quarantine error
	// Problems are all other errors, as sentences.
	Problems []error
	// Torn is the number of bytes at the journal's end that are no complete record. The next
	// supervisor removes them. It is 0 while a supervisor lives.
	Torn int64

	machine *machine.Machine
	unsure  bool // whether some lock is held could not be determined
}

// ErrNotTask means that a directory has no task.json, and that neither a shim nor a supervisor
// works there.
var ErrNotTask = errors.New("not a task: no task.json")

// Read reads the task in dir. The error is fs.ErrNotExist (errors.Is) if the directory does not
// exist, or is removed while it is being read. Errors inside the directory are in the View.
func Read(dir task.Dir) (*View, error) { return read(dir, true) }

// ReadHeld is Read for a process that holds the task's locks itself. It does not ask who holds
// them, and Shim and Supervisor are 0.
func ReadHeld(dir task.Dir) (*View, error) { return read(dir, false) }

func read(dir task.Dir, ask bool) (*View, error) {
	if err := exists(dir); err != nil {
		return nil, err
	}
	var holders taskdir.Holders
	var unsure error
	if ask {
		holders, unsure = taskdir.ReadHolders(dir)
	}
	f := newFold(dir)
	defer f.close()
	if _, err := f.read(); err != nil {
		f.trouble = err
	}
	v := f.view(holders, unsure)
	// If a file was missing, the whole directory may have been removed.
	if err := exists(dir); err != nil {
		return nil, err
	}
	return v, nil
}

func exists(dir task.Dir) error {
	info, err := os.Stat(string(dir))
	if err != nil {
		return fmt.Errorf("read task %s: %w", filepath.Base(string(dir)), err)
	}
	if !info.IsDir() {
		return fmt.Errorf("read task %s: %s is not a directory", filepath.Base(string(dir)), dir)
	}
	return nil
}

// Over says that the task is in a terminal state.
func (v *View) Over() bool { return v.State.State.Over() }

// Unsupervised says that the task has not ended, and that neither its shim nor its supervisor lives.
func (v *View) Unsupervised() bool {
	return !v.Over() && v.abandoned() && !errors.Is(v.Quarantine, ErrNotTask)
}

func (v *View) abandoned() bool { return v.Shim == 0 && v.Supervisor == 0 && !v.unsure }

// Why returns the chain of causes for a process' state, or with "" for the task's, see machine.Why.
// For a View from Follow it must be called before the callback returns.
func (v *View) Why(now machine.Instant, process string) []string {
	if v.Rebooted {
		now = machine.Instant{} // boot times of different boots cannot be compared
	}
	return v.machine.Why(now, process)
}

// Now returns the present time.
func Now() machine.Instant {
	return machine.Instant{Boot: shim.BootTime(), Wall: shim.WallTime()}
}

// RunStatus is what the shim wrote about a run.
type RunStatus struct {
	task.RunID
	Status shim.Status
	Err    error // why Status is unknown; fs.ErrNotExist if the shim was never asked to start the run
}

// Statuses reads what the shim wrote about the runs that are live according to the journal. It may
// include an end that no supervisor has recorded yet.
func (v *View) Statuses() []RunStatus {
	var all []RunStatus
	for i := range v.State.Processes {
		p := &v.State.Processes[i]
		if last := p.Last(); last != nil && last.Live() {
			r := RunStatus{RunID: task.RunID{Process: p.Name, Run: last.Run}}
			r.Status, r.Err = client.ReadStatus(v.Dir, r.RunID)
			all = append(all, r)
		}
	}
	return all
}

// SupervisorFailure says that no supervisor works, and what happens to the task meanwhile. It is empty if
// no problem is known.
func (v *View) SupervisorFailure() string {
	switch {
	case v.Failing == nil || v.Over():
		return ""
	case v.Shim == 0:
		return v.Failing.String()
	}
	return v.Failing.String() + "; the processes go on"
}

// Condition describes the task's state in one line and, if there is a problem, what to do about it.
func (v *View) Condition() string {
	s := &v.State
	switch {
	case s.EndedByShutdown() && v.Container == nil:
		return fmt.Sprintf("%s; dewar resume %s starts it again", join(string(s.State), s.Reason), v.ID)
	case v.Over():
		return join(string(s.State), s.Reason)
	case errors.Is(v.Quarantine, ErrNotTask):
		return v.Quarantine.Error()
	case v.Quarantine != nil:
		return fmt.Sprintf("in quarantine: %v; nothing but a kill is possible: dewar kill %s", v.Quarantine, v.ID)
	case v.Unsupervised() && v.Container != nil:
		return v.stage() + ", but " + ContainerOver
	case v.Unsupervised() && v.Rebooted:
		return fmt.Sprintf("%s, but the machine was rebooted and the task has no supervisor: dewar resume %s", v.stage(), v.ID)
	case v.Unsupervised():
		return fmt.Sprintf("%s, but the task has no supervisor: dewar resume %s", v.stage(), v.ID)
	case v.Failing != nil:
		return fmt.Sprintf("%s, but %s", v.stage(), v.SupervisorFailure())
	case v.Supervisor == 0 && !v.unsure:
		return v.stage() + "; its supervisor is being started"
	case v.Shim == 0 && !v.unsure:
		return v.stage() + "; its shim has died, and its supervisor is about to replace it"
	}
	return join(v.stage(), s.Reason)
}

func (v *View) stage() string {
	s := &v.State
	switch {
	case s.State == "":
		return "not begun"
	case s.State == machine.Active && s.Kill != nil:
		return "ACTIVE, to be killed"
	case v.EndRequest != nil:
		return string(s.State) + ", to be ended"
	}
	return string(s.State)
}

func join(what, why string) string {
	if why == "" {
		return what
	}
	return what + ": " + why
}

// problem adds err to Problems, unless it means that a file does not exist.
func (v *View) problem(err error) {
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		v.Problems = append(v.Problems, err)
	}
}
