package supervisor

import (
	"net/http"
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

// askers makes the Askers of health checks, pre_stops and life-cycle calls, and runs
// commands in the place of a process.
type askers struct {
	drivenTask
	tree   func() *cgroup.Tree // nil without control groups
	runner *command.Runner     // nil until it is needed
}

// commands returns the runner of commands that belong to the task's processes: exec
// checks, pre_stop and capture. It is created on first use, so that a task without such
// commands pays nothing.
func (a *askers) commands() *command.Runner {
	if a.runner == nil {
		a.runner = command.New(a.launch.dir, a.tree(), a.config.ContainerBinary)
	}
	return a.runner
}

// cgroups returns the control groups that the targets run in, nil if there are none.
func (a *askers) cgroups() *cgroup.Tree { return a.tree() }

// close ends all commands.
func (a *askers) close() error {
	if a.runner == nil {
		return nil
	}
	return a.runner.Close()
}

// ofCheck returns the Asker of a check of a run, or of the task if the run names no
// process. An error means that no later attempt can succeed.
func (a *askers) ofCheck(id task.RunID, c *task.Check) (healthcheck.Asker, error) {
	switch {
	case c.Shell != "" || len(c.Argv) > 0:
		return a.ofCommand(id, c), nil
	case c.Notify != nil:
		run, _ := a.machine.Run(id)
		return notify.New(a.launch.dir.Run(id), timeOf(max(run.Started.Boot, a.machine.Awake)), time.Duration(c.Notify.MaxAge)), nil
	}
	return socket.New(c, a.socketPlace(id))
}

// ofCommand returns an Asker that runs the command of a check. If the supervisor cannot
// do that, the answer is inconclusive, because neither the target nor the check is at
// fault.
func (a *askers) ofCommand(id task.RunID, c *task.Check) healthcheck.Asker {
	place, err := a.placeOf(id)
	if err != nil {
		return fixedAnswer{healthcheck.Answer{Outcome: judge.Inconclusive, Phase: healthcheck.Exec, Reason: healthcheck.Clean(err.Error())}}
	}
	name := "check " + id.Process + "/" + c.Name
	return a.commands().Asker(command.Command{Place: place, Name: name, Shell: c.Shell, Argv: c.Argv, Env: sandbox.Variables(c.Env)})
}

// ofPreStop returns the Asker that carries out a run's pre_stop.
func (a *askers) ofPreStop(id task.RunID) (healthcheck.Asker, error) {
	def := a.launch.processes[id.Process].PreStop
	if def.HTTP != nil {
		return a.ofCheck(id, &task.Check{Name: def.HTTP.Endpoint, HTTP: def.HTTP})
	}
	place, err := a.placeOf(id)
	if err != nil {
		return nil, err
	}
	return a.commands().Asker(command.Command{
		Place: place, Name: "pre_stop " + id.String(), Shell: def.Cmdline, Argv: def.Argv,
		Env: []string{sandbox.StopReasonEnv + "=" + a.machine.StopReason(id)},
	}), nil
}

// ofCall returns the Asker that makes a life-cycle call.
func (a *askers) ofCall(c machine.Call) (healthcheck.Asker, error) {
	call := &task.HTTPCheck{Port: c.Port, Endpoint: c.Endpoint, Method: http.MethodPost}
	return a.ofCheck(task.RunID{}, &task.Check{Name: c.Endpoint, HTTP: call})
}

// fixedAnswer is the Asker of a check that cannot be asked. It always gives the same
// answer.
type fixedAnswer struct{ answer healthcheck.Answer }

func (h fixedAnswer) Ask(time.Time) healthcheck.Answer { return h.answer }
func (fixedAnswer) Close() error                       { return nil }
