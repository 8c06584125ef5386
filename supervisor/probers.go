package supervisor

import (
	"net/http"
	"sync/atomic"
	"time"

	"github.com/dewarhq/dewar/healthcheck"
	"github.com/dewarhq/dewar/healthcheck/command"
	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/healthcheck/notify"
	"github.com/dewarhq/dewar/healthcheck/socket"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// proberFactory creates the probers for health checks, pre_stop hooks and lifecycle calls, and
// runs commands in the context of a process.
type proberFactory struct {
	taskContext
	tree    func() *cgroup.Tree // returns nil without cgroups
	shimPid func() int
	runner  *command.Runner // created lazily

	exitedSecrets exitedSecrets

	// resized is the machine's Resized, for the goroutines that run check commands.
	resized atomic.Pointer[map[string]task.Resources]
}

// commands returns the runner for exec checks, pre_stop hooks and capture commands. It is
// created on first use, so tasks without such commands do not pay for it.
func (f *proberFactory) commands() *command.Runner {
	if f.runner == nil {
		f.runner = command.New(f.launch.dir, f.tree(), f.config.ContainerBinary)
	}
	return f.runner
}

// cgroups returns the cgroups that the targets run in, or nil.
func (f *proberFactory) cgroups() *cgroup.Tree { return f.tree() }

// close kills all running commands.
func (f *proberFactory) close() error {
	if f.runner == nil {
		return nil
	}
	return f.runner.Close()
}

// forCheck returns the prober for a check of a run, or of the task if id names no process.
// Errors are permanent.
func (f *proberFactory) forCheck(id task.RunID, c *task.Check) (healthcheck.Prober, error) {
	switch {
	case c.Shell != "" || len(c.Argv) > 0:
		return f.forCommand(id, c), nil
	case c.Notify != nil:
		run, _ := f.machine.RunWithoutChecks(id)
		return notify.New(f.launch.dir.Run(id), bootToTime(max(run.Started.Boot, f.machine.UnpausedAt)), time.Duration(c.Notify.MaxAge)), nil
	}
	place := f.socketPlace(id)
	place.SecretsToMask = f.secretsToMask(id)
	place.FollowRedirects = f.launch.Task.Has(task.FollowRedirects)
	return socket.New(c, place)
}

// forHookRequest returns a prober that sends the request of a hook, and follows no redirect.
func (f *proberFactory) forHookRequest(id task.RunID, call *task.HTTPCheck) (healthcheck.Prober, error) {
	place := f.socketPlace(id)
	place.SecretsToMask = f.secretsToMask(id)
	return socket.New(&task.Check{HTTP: call}, place)
}

// forCommand returns a prober that runs a check's command. If the supervisor cannot run it, the
// result is inconclusive, because neither the target nor the check is at fault.
func (f *proberFactory) forCommand(id task.RunID, c *task.Check) healthcheck.Prober {
	place, err := f.commandPlace(id)
	if err != nil {
		return constantProber{healthcheck.Result{Outcome: judge.Inconclusive, Phase: healthcheck.Exec, Reason: healthcheck.Clean(err.Error())}}
	}
	return f.commands().Prober(command.Command{
		ExecContext: place, Name: "check " + id.Process + "/" + c.Name, Shell: c.Shell, Argv: c.Argv,
		Env:    sandbox.FormatEnv(c.Env),
		Budget: func() task.Resources { return sandbox.CheckBudget(&f.launch.Task, *f.resized.Load(), id.Process) },

		SecretsToMask: f.secretsToMask(id),
	})
}

// syncLimits makes later probes use the task's current limits. It must precede the first probe.
func (f *proberFactory) syncLimits() {
	resized := f.machine.Resized // the machine replaces this map, and never modifies it
	f.resized.Store(&resized)
}

// forPreStop returns a prober that executes a run's pre_stop hook.
func (f *proberFactory) forPreStop(id task.RunID) (healthcheck.Prober, error) {
	def := f.launch.processes[id.Process].PreStop
	if def.HTTP != nil {
		return f.forHookRequest(id, def.HTTP)
	}
	place, err := f.commandPlace(id)
	if err != nil {
		return nil, err
	}
	return f.commands().Prober(command.Command{
		ExecContext: place, Name: "pre_stop " + id.String(), Shell: def.Cmdline, Argv: def.Argv,
		Env: []string{sandbox.StopReasonEnv + "=" + f.machine.StopReason(id)},

		CurrentSecretsFirst: true, // a hook often ends with a sleep, which hides that an old value was rejected
	}), nil
}

// forCall returns a prober that makes a lifecycle call.
func (f *proberFactory) forCall(c machine.Call) (healthcheck.Prober, error) {
	call := &task.HTTPCheck{Port: c.Port, Endpoint: c.Endpoint, Method: http.MethodPost}
	return f.forHookRequest(task.RunID{}, call)
}

// constantProber always returns the same result. It stands in for a check that cannot run.
type constantProber struct{ result healthcheck.Result }

func (p constantProber) Probe(time.Time) healthcheck.Result { return p.result }
func (constantProber) Close() error                         { return nil }
