package supervisor

import (
	"cmp"
	"context"
	"slices"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// launched is a task as its task.json has it, with its directory and the users that
// this machine knows. It stays the same until the task is over.
type launched struct {
	task.Launch
	dir       task.Dir
	processes map[string]*task.Process
	users     map[string]sandbox.User // that were found
	private   *privateUsers           // nil: it has none, or they are not known yet
	noSandbox bool                    // it could not be made yet
	installed bool                    // dewar-container was there when this supervisor started
	secrets   string                  // directory of the secrets of all roles
}

// drivenTask is what each part of the supervisor may read: the settings, the task as it
// was launched, and its state, which only the loop changes. In quarantine there is no
// machine.
type drivenTask struct {
	config  *Config
	launch  *launched
	machine *machine.Machine
	until   context.Context // ends with the supervisor
}

func newLaunched(dir task.Dir, launch task.Launch) launched {
	l := launched{Launch: launch, dir: dir, processes: make(map[string]*task.Process), users: make(map[string]sandbox.User)}
	for i := range l.Task.Processes {
		p := &l.Task.Processes[i]
		l.processes[p.Name] = p
	}
	return l
}

// user returns the user that a process runs as, with the ids that the machine sees.
func (l *launched) user(p *task.Process) (sandbox.User, error) {
	if !l.Task.Isolation.Walled() || !l.Task.PrivateUsers() {
		return l.machineUser(cmp.Or(p.User, l.User))
	}
	u, err := l.privateUsers()
	if err != nil {
		return sandbox.User{}, err
	}
	who, ok := u.outside[p.Name]
	if !ok {
		who = u.outside[""]
	}
	return who, nil
}

// machineUser finds a user of the machine. One that was found is not looked up again.
func (l *launched) machineUser(name string) (sandbox.User, error) {
	if u, ok := l.users[name]; ok {
		return u, nil
	}
	u, err := sandbox.LookUp(name)
	if err == nil {
		l.users[name] = u
	}
	return u, err
}

// cwd returns the working directory of a process.
func (l *launched) cwd(p *task.Process) string {
	return cmp.Or(l.Task.CwdOf(*p), l.dir.Sandbox())
}

// rlimits returns the limits of setrlimit(2) for a process, and the names of those that
// are our defaults.
func (l *launched) rlimits(p *task.Process) (limits map[string]task.Rlimit, defaults []string) {
	limits = l.Task.RlimitsOf(*p)
	for name := range limits {
		_, own := p.Rlimits[name]
		_, whole := l.Task.Rlimits[name]
		if !own && !whole {
			defaults = append(defaults, name)
		}
	}
	slices.Sort(defaults)
	return limits, defaults
}

// check returns the definition of a check.
func (l *launched) check(id machine.CheckID) *task.Check {
	for process, c := range l.Task.AllChecks() {
		if process == id.Process && c.Name == id.Check {
			return c
		}
	}
	return nil
}

// sharesOOM reports whether the whole task is to die with an OOM victim. The kernel
// does that only on v2, and only when the task's own limit was hit. In all other cases
// the supervisor does it.
func (l *launched) sharesOOM() bool {
	return l.Task.OOM == task.OOMGroup || l.Task.OOM == task.OOMTask
}
