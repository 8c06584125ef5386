package clusterdeploy

import (
	"strings"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// printUnconfirmed names the processes that no check has confirmed, in the services that the command has
// started or updated. It changes no result.
func (d *deployment) printUnconfirmed() {
	const advice = "add a check, so that --atomic can undo a release that runs but does not serve"
	for _, s := range d.steps {
		if s.Kind != kindService || s.Action == actionNone {
			continue
		}
		if s.State != stateReady && s.State != statePaused {
			continue
		}
		var watched task.Duration
		if s.rollout != nil || s.explicitWatch {
			watched = updateConfig(s.spec).Watch
		}
		if names := unconfirmedProcesses(&s.spec.Task, watched); len(names) > 0 {
			d.IO.Logf("note: nothing has confirmed these processes of job %s: %s; %s", s.Job, strings.Join(names, ", "), advice)
		}
	}
}

// unconfirmedProcesses describes the service processes of a task that may not work, although the task has
// stayed ready for the time watched. A check of the task as a whole counts for all of them.
func unconfirmedProcesses(t *task.Task, watched task.Duration) []string {
	if t.Check != nil {
		return nil
	}
	services := machine.Services(t)
	if len(services) == 0 { // the file leaves restarts to the scheduler
		services = machine.MainProcesses(t)
	}
	var names []string
	for _, i := range services {
		switch p := &t.Processes[i]; {
		case len(p.Checks) == 0:
			names = append(names, p.Name)
		case toleratesSilence(p.Checks, watched):
			names = append(names, p.Name+" (its watchdog may have received no message yet)")
		}
	}
	return names
}

// toleratesSilence reports whether all checks are watchdogs that could pass for a period without any
// message. The scheduler learns only that a check passes, and not whether a message has arrived.
func toleratesSilence(checks []task.Check, period task.Duration) bool {
	for _, c := range checks {
		if c.Notify == nil {
			return false
		}
		failedAttempts := task.Duration(c.MaxConsecutiveFailures+1) * c.Interval
		if max(c.Notify.MaxAge, c.InitialInterval)+failedAttempts < period {
			return false
		}
	}
	return true
}
