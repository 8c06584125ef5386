package task

import "slices"

// Behavior names a rule of the supervisor that earlier releases did not have. A task follows only those in
// its Behaviors, which are recorded when it is deployed, so an upgrade changes no running task or stored job.
type Behavior string

const (
	// FollowRedirects makes HTTP checks follow redirects that stay on the probed server.
	FollowRedirects Behavior = "follow_redirects"

	// PrivateData sets Launch.Private for the tasks of a job.
	PrivateData Behavior = "private_data"

	// RequireFinal turns SUCCESS into FAILED if a final process fails or does not finish, unless that is
	// ephemeral. If all final processes are ephemeral, the task waits for them instead of skipping them.
	RequireFinal Behavior = "require_final"

	// SignalLeftovers applies to a process with StopMain for which RunsImageDirectly is true. What its
	// command leaves behind in a stop gets the stop signal, instead of SIGTERM.
	SignalLeftovers Behavior = "signal_leftovers"

	// IgnoreTrailingSteps lets a task be ready while a process waits for its server to exit, unless that
	// process has a check or uses an announced port.
	IgnoreTrailingSteps Behavior = "ignore_trailing_steps"

	// AwaitSteps keeps a task from being ready, but not from being listed, while a DeclaredStep runs. An
	// update of a service therefore waits for that step.
	AwaitSteps Behavior = "await_steps"
)

// Behaviors lists the valid values of Behavior.
var Behaviors = []Behavior{FollowRedirects, PrivateData, RequireFinal, SignalLeftovers, IgnoreTrailingSteps, AwaitSteps}

// Has reports whether b is one of the task's Behaviors.
func (t *Task) Has(b Behavior) bool { return slices.Contains(t.Behaviors, b) }

// MayHaveTrailingSteps reports whether IgnoreTrailingSteps can make a difference: whether a process waits
// for one whose command uses a named port. The task's ports must not be bound yet.
func (t *Task) MayHaveTrailingSteps() bool {
	return slices.ContainsFunc(t.links(t.indexes()), func(l link) bool {
		return len(Bindings{}.Ports(t.Processes[l.from].Cmdline)) > 0
	})
}

func (v *validator) behaviors() {
	for i, b := range v.Behaviors {
		if !slices.Contains(Behaviors, b) {
			v.add(Path{"behaviors", i}, "behaviors: unknown behavior %s; correct it, or upgrade Dewar", Quote(string(b)))
		}
	}
}
