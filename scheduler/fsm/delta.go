package fsm

// Delta lists what one call of Apply has changed, so that a leader need not scan the State. It is the only way from
// Apply to a leader, and nothing comes back, so Apply does the same on a node without one. A Delta is never stored,
// and its contents do not affect replay.
//
// A list may have duplicates, and may name something that the same event has deleted afterward.
type Delta struct {
	// Rewound is true if the State's time was set back, which has replaced most values in the State. The
	// other fields omit those changes. This also happens for a duplicate or rejected event.
	Rewound bool

	// Resumed is true if the deadlines have started over; see Woken.Resumed.
	Resumed bool

	// Tasks has every version of a task that was stored, in order. Unlike Outcome.Tasks, it includes the
	// changes that users do not see, and deletions.
	Tasks []TaskChange

	// Unconfirmed has the IDs of the tasks that have got Task.Unconfirmed.
	Unconfirmed []string

	// Unwanted is set if the event reports a running task that is terminal in the State, or not in it.
	Unwanted UnwantedTask

	// Settled has the instances that settle has reconciled, even if none of their tasks has changed.
	Settled []Slot

	// LeftFlight has the instances for which an update has stopped waiting, other than by their passing or failing.
	LeftFlight []Slot

	UpdatesBegun    []Key // jobs with a new update, which may have ended already
	UpdateStatuses  []Key // jobs whose update has a new step in its history
	UpdatesAwaiting []Key // jobs whose update is paced, and may be waiting for its next step
	RestartsBegun   []Key // jobs with a new paced restart
	Crons           []Key // jobs whose Cron was replaced

	// HostLossControlled is true if a user has acted on an update that LosesHosts. Its pending tasks may then be
	// placed again.
	HostLossControlled bool

	// Drains is true if a drain has begun, changed or ended.
	Drains bool

	Failures    []*Agent // each new version of an agent whose failures have changed
	Preemptions []string // IDs of the agents that have got an Agent.EarmarkedFor

	// Volumes is true if a volume was added, changed or deleted, or a user has confirmed the creation of new ones.
	// It ignores changes of Volume.Identity and Volume.Vanished.
	Volumes bool

	// VolumeEvent is true if the event itself was about volumes, and not about a task that uses them.
	VolumeEvent bool
}

// TaskChange is one change of a stored task.
type TaskChange struct {
	Old *Task // nil if the task was created
	New *Task // nil if the task was deleted
}

// UnwantedTask is a task that runs although the State has no use for it. The leader kills it.
type UnwantedTask struct {
	Task  string
	Agent string // may be empty
}
