package supervisor

import (
	"cmp"
	"context"
	"os"
	"slices"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
)

// launchedTask is the content of task.json, with the task's directory and resolved users. Only
// the users change while the task runs.
type launchedTask struct {
	task.Launch
	dir                task.Dir
	processes          map[string]*task.Process
	users              *hostUsers
	private            *privateUsers // nil if unused or not yet resolved
	sandboxPending     bool          // the sandbox has not been created yet
	containerInstalled bool          // dewar-container was installed when this supervisor started
	secretsDir         string        // contains the secrets of all roles
	shortTmpPath       string        // see sandbox.ShortTmpDir; empty until it is needed
	tmpLock            *os.File      // see sandbox.LinkTmpDir; nil without a link
}

// taskContext is the read-only state shared by all components: the configuration, the launched
// task, and the state machine, which only the loop modifies. machine is nil in quarantine.
type taskContext struct {
	config   *Config
	launch   *launchedTask
	machine  *machine.Machine
	lifetime context.Context // canceled when the supervisor closes
}

func newLaunchedTask(dir task.Dir, launch task.Launch, secretsDir string) launchedTask {
	l := launchedTask{Launch: launch, dir: dir, secretsDir: secretsDir, processes: make(map[string]*task.Process), users: newHostUsers()}
	for i := range l.Task.Processes {
		p := &l.Task.Processes[i]
		l.processes[p.Name] = p
	}
	return l
}

// user returns the user that a process runs as, with host IDs.
func (l *launchedTask) user(p *task.Process) (sandbox.User, error) {
	if !l.Task.Isolation.Enabled() || !l.Task.PrivateUsers() {
		return l.users.lookup(cmp.Or(p.User, l.User))
	}
	u, err := l.privateUsers()
	if err != nil {
		return sandbox.User{}, err
	}
	user, ok := u.outside[p.Name]
	if !ok {
		user = u.outside[""]
	}
	return user, nil
}

// innerUser is like user, but returns the IDs that the process itself sees.
func (l *launchedTask) innerUser(p *task.Process) (sandbox.User, error) {
	if !l.Task.PrivateUsers() {
		return l.user(p)
	}
	u, err := l.privateUsers()
	if err != nil {
		return sandbox.User{}, err
	}
	return u.inside[p.Name], nil
}

// shellVariable returns a process's SHELL, or "". Without it, bash looks up its user before it runs a
// cmdline or a check, and hangs if the directory does.
func (l *launchedTask) shellVariable(p *task.Process) string {
	if !l.users.hasDirectory || l.hasOwnRoot(p) {
		return ""
	}
	return sandbox.Shell
}

// hasOwnRoot reports whether a process runs in an image or a rootfs.
func (l *launchedTask) hasOwnRoot(p *task.Process) bool {
	return l.Task.ImageOf(*p) != "" || (l.Task.Isolation.Enabled() && l.Task.Isolation.RootFS != "")
}

// cwd returns the working directory of a process.
func (l *launchedTask) cwd(p *task.Process) string {
	return cmp.Or(l.Task.CwdOf(*p), l.dir.Sandbox())
}

// rlimits returns a process's setrlimit(2) limits and the names of those that are Dewar's
// defaults.
func (l *launchedTask) rlimits(p *task.Process) (limits map[string]task.Rlimit, defaults []string) {
	limits = l.Task.RlimitsOf(*p)
	for name := range limits {
		_, onProcess := p.Rlimits[name]
		_, onTask := l.Task.Rlimits[name]
		if !onProcess && !onTask {
			defaults = append(defaults, name)
		}
	}
	slices.Sort(defaults)
	return limits, defaults
}

// check returns the definition of a check.
func (l *launchedTask) check(id machine.CheckID) *task.Check {
	for process, c := range l.Task.AllChecks() {
		if process == id.Process && c.Name == id.Check {
			return c
		}
	}
	return nil
}

// oomKillsTask reports whether an OOM kill must kill the whole task. On cgroup v2 the kernel
// kills the victim's run, and the supervisor the other runs; on v1 the supervisor kills all.
func (l *launchedTask) oomKillsTask() bool {
	return l.Task.OOM == task.OOMGroup || l.Task.OOM == task.OOMTask
}

// isInMesosLeaf reports whether the task has no separate cgroups because its Mesos container allows none.
func (l *launchedTask) isInMesosLeaf() bool {
	return health.WhyNoCgroups(&l.Launch) == task.NoCgroupsInMesosLeaf
}
