package leader

import (
	"maps"
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
)

// Decision lists the actions that the caller must take, in order. Call Decide again after any
// event has been applied, including the Events of a Decision. If the log did not accept them,
// call it again after a delay.
type Decision struct {
	Events              []fsm.Event // to be proposed to the log together
	Revive              bool        // request all offers again, including declined ones
	Launches            []Launch    // they depend on Events: see Granted
	Suppress            bool        // suppress offers until the next Revive
	Declines            []place.Return
	Kills               []Kill
	Replies             []Reply
	ReportRequests      []*fsm.Task          // send health.ReportRequest to their executors
	Reconcile           *Reconcile           // nil means none
	CoordinatorRequests []CoordinatorRequest // pass each response to Leader.HandleCoordinatorResponse
	ReadInventory       bool                 // pass the result to Leader.HandleInventory
	Maintain            []fsm.Event          // to be proposed first; the rest of the Decision holds even if that fails
	Wake                time.Time            // when to call Decide if nothing happens before; zero means never

	now      time.Time      // the argument of Decide
	launches map[string]int // index in Launches by the id of the first offer

	// stops is shared by all steps of the Decision, so that a drain and a preemption cannot both
	// use the last instance that an sla_policy can spare.
	stops *stopRule
}

// Launch is a single ACCEPT call on the offers of one agent: it applies the operations in order,
// and then launches the tasks.
type Launch struct {
	Agent      string
	Offers     []string
	Operations []Operation
	Tasks      []Launched
}

// Launched is a task of a Launch.
type Launched struct {
	Task     *fsm.Task
	Config   *fsm.Config
	Volumes  []place.Owner // by storage entry
	Reserved bool          // it uses the reservation of its instance, for all but its dynamic ports
	event    int           // index in Decision.Events of the event that assigns the task

	Identities map[string]string // by volume ID; see Volume.Identity
}

// Granted returns the launch with only those tasks whose assignment was applied, in their
// new state. outcomes are the results of Decision.Events; there are none if the log did
// not accept them. If no task or operation is left, decline the offers.
func (l Launch) Granted(outcomes []fsm.Outcome) Launch {
	var granted []Launched
	for _, t := range l.Tasks {
		if t.event >= len(outcomes) {
			break
		}
		if o := outcomes[t.event]; o.Rejection == nil && !o.Duplicate {
			t.Task = o.Tasks[0]
			granted = append(granted, t)
		}
	}
	l.Tasks = granted
	l.Operations = slices.DeleteFunc(slices.Clone(l.Operations), func(op Operation) bool {
		return op.planned && (op.event >= len(outcomes) || outcomes[op.event].Rejection != nil)
	})
	return l
}

// Reconcile requests the state of the given tasks from the master (explicit reconciliation).
// The master reports tasks unknown to it only if they are named.
type Reconcile struct {
	Tasks []*fsm.Task
	All   bool // also request all tasks known to the master (implicit reconciliation)
}

func (d *Decision) wakeAt(at time.Time) { d.Wake = nextDeadline(d.now, d.Wake, at) }

// assign adds a task to the decision. Tasks that use the same offers share a Launch.
func (d *Decision) assign(now time.Time, s *fsm.State, t *fsm.Task, fit place.Fit) {
	a := &fsm.Assigned{Task: t.ID, Agent: fit.Agent.ID, Ports: fit.Ports}
	due := len(d.Events) > 0 && d.Events[0].Woken != nil // a timer may delete the agent with its last task before this event is applied
	agent := fit.Agent
	if known := s.Agents[a.Agent]; due || known == nil || !matchesAgent(known, agent) {
		a.Host, a.IP, a.Attributes = agent.Host, agent.IP, agent.Attributes
	}
	launch := d.launchFor(fit)
	launch.Tasks = append(launch.Tasks, Launched{Task: t, Config: s.Config(t), event: len(d.Events)})
	d.Events = append(d.Events, fsm.Event{At: now, Assigned: a})
}

// assigns reports whether the decision assigns a task, which the State still shows as pending.
func (d *Decision) assigns(t *fsm.Task) bool {
	return slices.ContainsFunc(d.Events, func(e fsm.Event) bool { return e.Assigned != nil && e.Assigned.Task == t.ID })
}

// launchFor returns the Launch that accepts the offers of fit. It is valid until the next call.
func (d *Decision) launchFor(fit place.Fit) *Launch {
	index, found := d.launches[fit.Offers[0]]
	if !found {
		index = len(d.Launches)
		d.launches[fit.Offers[0]] = index
		d.Launches = append(d.Launches, Launch{Agent: fit.Agent.ID, Offers: fit.Offers})
	}
	return &d.Launches[index]
}

// matchesAgent reports whether the stored details of an agent match its offer.
func matchesAgent(a *fsm.Agent, offered place.Agent) bool {
	return a.Host == offered.Host && a.IP == offered.IP && maps.EqualFunc(a.Attributes, offered.Attributes, slices.Equal)
}
