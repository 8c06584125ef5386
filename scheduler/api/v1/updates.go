package v1

import "time"

// Update is the way of a service to another configuration, a few instances at a time.
type Update struct {
	Job      string          `json:"job"`      // its key
	Revision int             `json:"revision"` // of the configuration that it leads to
	Status   string          `json:"status"`   // in Aurora's words: ROLLING_FORWARD, ROLL_FORWARD_PAUSED, …
	Over     bool            `json:"over"`     // nothing follows any more
	Touched  int             `json:"touched"`  // instances that it changes
	Done     int             `json:"done"`     // of them, those that are good; on the way back, those that are as they were
	Flight   int             `json:"flight"`   // of them, those that it works on
	Failed   int             `json:"failed"`   // of them, those that have failed
	Steps    []UpdateStep    `json:"steps"`    // the oldest first
	Failures []UpdateFailure `json:"failures,omitempty"`
}

// UpdateStep is a change of an update's status.
type UpdateStep struct {
	At      time.Time `json:"at"`
	By      string    `json:"by,omitempty"` // the user who has caused it
	Status  string    `json:"status"`
	Message string    `json:"message,omitempty"`
}

// UpdateFailure says how an instance has failed.
type UpdateFailure struct {
	At       time.Time `json:"at"`
	Instance int       `json:"instance"`
	Task     string    `json:"task"`             // its id
	Message  string    `json:"message"`          // with the last line of stderr, if the executor has sent it
	Stderr   string    `json:"stderr,omitempty"` // the last lines of the process that has failed
}

// Updates answers a list: the newest first.
type Updates struct {
	Updates []Update `json:"updates"`
}

// Reason goes with a decision on an update or a schedule.
type Reason struct {
	Reason string `json:"reason,omitempty"`
}
