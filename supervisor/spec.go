package supervisor

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// spec returns the shim's instructions for a run. An error means that the run can never be
// started.
func (l *launchedTask) spec(m *machine.Machine, id task.RunID) (protocol.Spec, error) {
	p := l.processes[id.Process]
	args, err := sandbox.Command(*p, l.Task.Isolation.Enabled())
	if err != nil {
		return protocol.Spec{}, err
	}
	spec, err := l.specWithoutCommand(m, p, id)
	spec.Args = args
	spec.Server = m.IsServer(id.Process)
	spec.Daemon = p.Daemon
	spec.Ephemeral = p.Ephemeral
	return spec, err
}

// specWithoutCommand returns a run's spec without its command: the user, directory, environment
// and limits. m supplies the stop reason for a final process.
func (l *launchedTask) specWithoutCommand(m *machine.Machine, p *task.Process, id task.RunID) (protocol.Spec, error) {
	u, err := l.user(p)
	if err != nil {
		return protocol.Spec{}, fmt.Errorf("run %s: %w", p.Name, err)
	}
	stopped := ""
	if p.Final {
		stopped = m.StopReason(task.RunID{})
	}
	notifyVariable, hasNotifyVariable := p.Env["NOTIFY_SOCKET"] // an empty value removes it
	spec := protocol.Spec{
		Env: sandbox.Environ(sandbox.EnvConfig{
			TaskID:     l.ID,
			Run:        id,
			Sandbox:    l.dir.Sandbox(),
			TmpDir:     l.tmpDir(),
			User:       u.Name,
			Path:       l.Path,
			Lang:       l.Lang,
			TZ:         l.TZ,
			Shell:      l.shellVariable(p),
			Base:       l.BaseEnv,
			Env:        envWithWatchdog(p),
			Storage:    sandbox.StoragePaths(l.dir, &l.Task, sandbox.VolumePath),
			Profile:    sandbox.HasProfile(l.dir),
			StopReason: stopped,
		}),
		Cwd:         l.cwd(p),
		CwdExplicit: l.cwd(p) != l.dir.Sandbox(),
		UID:         u.UID,
		GID:         u.GID,
		Groups:      u.Groups,
		User:        u.Name,
		Umask:       int(l.Task.UmaskOf(*p)),
		NoNewPrivs:  l.Task.NoNewPrivs,
		NewKeyring:  l.needsNewKeyring(u),
		LogDir:      id.LogDir(),
		Dest:        protocol.LogDest(p.Logger.Destination),
		Mode:        protocol.LogMode(p.Logger.Mode),
		LogSize:     int64(p.Logger.Rotate.LogSize),
		Backups:     p.Logger.Rotate.Backups,
		Merged:      p.Stderr == task.StderrToStdout,
		Notify:      !hasNotifyVariable || notifyVariable != "",
		Watchdog:    slices.ContainsFunc(p.Checks, func(c task.Check) bool { return c.Notify != nil }),
	}
	l.setAttributes(&spec, p)
	return spec, sandbox.AddSecrets(&spec, l.secretsDir, &l.Launch, p)
}

// needsNewKeyring reports whether a process of user u must not share the session keyring of the shim
// and the supervisor. In a job, that is the Mesos agent's. In a detached task, it is already a new one;
// see launch.Start.
func (l *launchedTask) needsNewKeyring(u sandbox.User) bool {
	isJob := l.Job != task.JobKey{}
	return l.Private && (isJob || u.UID != os.Geteuid() || l.Task.PrivateUsers())
}

// envWithWatchdog returns a process's environment from the task file. For a process with a
// notify check, it adds WATCHDOG_USEC, the expected interval of WATCHDOG=1 messages, as systemd
// does.
func envWithWatchdog(p *task.Process) map[string]string {
	const name = "WATCHDOG_USEC"
	for _, c := range p.Checks {
		if _, overridden := p.Env[name]; c.Notify != nil && !overridden {
			env := maps.Clone(p.Env)
			if env == nil {
				env = make(map[string]string)
			}
			env[name] = strconv.FormatInt(time.Duration(c.Notify.MaxAge).Microseconds(), 10)
			return env
		}
	}
	return p.Env
}

// setAttributes sets the resource limits and priorities in spec. None of them is inherited.
func (l *launchedTask) setAttributes(spec *protocol.Spec, p *task.Process) {
	t := &l.Task
	limits, defaults := l.rlimits(p)
	for _, name := range slices.Sorted(maps.Keys(limits)) {
		r := limits[name]
		spec.Rlimits = append(spec.Rlimits, protocol.Rlimit{Resource: task.RlimitNumber(name), Soft: int(r.Soft), Hard: int(r.Hard)})
	}
	for _, name := range defaults {
		spec.Capped = append(spec.Capped, task.RlimitNumber(name))
	}
	spec.Nice = t.NiceOf(*p)
	spec.NiceExplicit = p.Nice != nil || t.Nice != nil
	spec.OOMAdj = t.OOMScoreAdjOf(*p)
	spec.OOMAdjExplicit = p.OOMScoreAdj != nil || t.OOMScoreAdj != nil
}
