package v1

import (
	"slices"
	"time"
)

// Stale explains why the status of a job's active tasks is only the last one known. No event
// announces its start or end.
type Stale struct {
	Code      string    `json:"code"`                // "disconnected" (this node receives or records no status updates) or "unconfirmed"
	Message   string    `json:"message"`             // the reason, for display
	Since     time.Time `json:"since"`               // when the scheduler noticed the outage
	Instances []int     `json:"instances,omitempty"` // the affected instances in ascending order; absent if all are
}

// Affects reports whether the status of an instance's active tasks is stale. s may be nil.
func (s *Stale) Affects(instance int) bool {
	return s != nil && (len(s.Instances) == 0 || slices.Contains(s.Instances, instance))
}

// String returns the time and the reason in one line: "stale since …: …".
func (s *Stale) String() string {
	return "stale since " + s.Since.UTC().Format(time.DateTime) + " UTC: " + s.Message
}
