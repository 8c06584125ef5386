package v1

import "time"

// Update is a rolling update of a service to a new configuration.
type Update struct {
	Job      string          `json:"job"`      // job key
	Revision int             `json:"revision"` // revision of the target configuration
	Status   string          `json:"status"`   // one of Aurora's update statuses, such as ROLLING_FORWARD or ROLL_FORWARD_PAUSED
	Over     bool            `json:"over"`     // whether the status is terminal
	Touched  int             `json:"touched"`  // number of instances that the update changes
	Done     int             `json:"done"`     // how many of them are updated and healthy or, during a rollback, restored
	Flight   int             `json:"flight"`   // how many of them are being updated now
	Failed   int             `json:"failed"`   // how many of them have failed
	Steps    []UpdateStep    `json:"steps"`    // oldest first
	Failures []UpdateFailure `json:"failures,omitempty"`

	AuroraID string `json:"aurora_id,omitempty"` // ID in the Thrift API, if the update was started there

	AfterCanaries     *bool `json:"after_canaries,omitempty"`     // whether the scheduler has paused the update after its canaries; absent if it is over
	UnhealthyCanaries []int `json:"unhealthy_canaries,omitempty"` // instances that keep a paused update from being resumed without force

	Skipped  []int `json:"skipped,omitempty"`  // instances that could not run; their next task has the target revision
	Unplaced []int `json:"unplaced,omitempty"` // the skipped instances that fit on no host; for the others, a volume was unavailable

	Removed int `json:"removed,omitempty"` // how many of the touched instances are only stopped, because the job shrinks

	Watch float64 `json:"watch,omitempty"` // how long each new task must stay ready, in seconds; absent if the update is over
}

// UpdateStep is a status change of an update.
type UpdateStep struct {
	At      time.Time `json:"at"`
	By      string    `json:"by,omitempty"` // the user who caused the change
	Status  string    `json:"status"`
	Message string    `json:"message,omitempty"`
}

// UpdateFailure describes the failure of an instance during an update.
type UpdateFailure struct {
	At       time.Time `json:"at"`
	Instance int       `json:"instance"`
	Task     string    `json:"task"`             // task ID
	Message  string    `json:"message"`          // includes the last line of stderr, if the executor sent it
	Stderr   string    `json:"stderr,omitempty"` // the last lines of stderr of the failed process
	Host     string    `json:"host,omitempty"`   // the task's host, while the task is retained

	Process string `json:"process,omitempty"` // the process of the task that failed last, if any, while the task is retained
}

// Updates is a list of updates, newest first.
type Updates struct {
	Updates []Update `json:"updates"`
}

// Reason is the body of a request that controls an update, a restart or a cron job.
type Reason struct {
	Reason string `json:"reason,omitempty"`
}
