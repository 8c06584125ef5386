package task

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// RestartBudget limits how many instances of a job may restart at a time because a liveness
// check fails. Their executors ask the scheduler for permission first.
type RestartBudget struct {
	MaxUnavailable InstanceLimit `json:"max_unavailable,omitzero" since:"3" replace:"no"`
	Timeout        Duration      `json:"timeout,omitempty" since:"3"` // an executor that hears nothing from the scheduler for this long acts alone
}

const (
	// DefaultRestartTimeout is the default Timeout of a RestartBudget.
	DefaultRestartTimeout = Duration(5 * time.Minute)

	minRestartTimeout = Duration(time.Second)
	maxSelfHealDelay  = Duration(7 * 24 * time.Hour) // of restart_budget.timeout and reschedule_after
)

// DefaultRestartBudget returns a budget with every default set.
func DefaultRestartBudget() RestartBudget {
	return RestartBudget{MaxUnavailable: InstanceLimit{Value: 1}, Timeout: DefaultRestartTimeout}
}

// InstanceLimit is a number of instances, or a percentage of a job's instances. In JSON it is a
// number or a string such as "25%".
type InstanceLimit struct {
	Value   int  `json:"value,omitempty" since:"3"`
	Percent bool `json:"percent,omitempty" since:"3"`
}

// ParseInstanceLimit parses an integer such as 2, or a percentage such as 25%.
func ParseInstanceLimit(text string) (InstanceLimit, error) {
	digits, percent := strings.CutSuffix(text, "%")
	value, err := strconv.ParseInt(digits, 10, 32)
	if err != nil {
		return InstanceLimit{}, fmt.Errorf("invalid number of instances %s: expected an integer or a whole percentage (examples: 2, 25%%)", Quote(text))
	}
	return InstanceLimit{Value: int(value), Percent: percent}, nil
}

// Of returns the limit for a job with the given number of instances. A percentage is rounded
// down. The result is at least 1.
func (l InstanceLimit) Of(instances int) int {
	if l.Percent {
		return max(1, instances*l.Value/100)
	}
	return max(1, l.Value)
}

// String returns the limit as it is written in a file.
func (l InstanceLimit) String() string {
	if l.Percent {
		return strconv.Itoa(l.Value) + "%"
	}
	return strconv.Itoa(l.Value)
}

// MarshalJSON encodes a percentage as a string, and any other limit as a number.
func (l InstanceLimit) MarshalJSON() ([]byte, error) {
	if l.Percent {
		return json.Marshal(l.String())
	}
	return json.Marshal(l.Value)
}

// UnmarshalJSON decodes the output of MarshalJSON.
func (l *InstanceLimit) UnmarshalJSON(data []byte) (err error) {
	*l, err = ParseInstanceLimit(strings.Trim(string(data), `"`))
	return err
}

// PinnedBy returns the setting that ties each instance of the job to its host, or "" if an
// instance can run on another host just as well.
func (j *Job) PinnedBy() string {
	writable := func(v Volume) bool { return !v.ReadOnly }
	switch {
	case j.Everywhere:
		return "instances: all"
	case j.Task.Isolation != nil && slices.ContainsFunc(j.Task.Isolation.Volumes, writable):
		return "a writable host volume"
	case len(j.Task.Storage) > 0:
		return "persistent storage"
	}
	return ""
}

// selfHealing checks restart_budget and reschedule_after.
func (v *validator) selfHealing(j *Job) {
	v.nonNegativeDuration(Path{"reschedule_after"}, j.RescheduleAfter)
	if j.RescheduleAfter > maxSelfHealDelay {
		v.add(Path{"reschedule_after"}, "reschedule_after must be at most %s, not %s", maxSelfHealDelay, j.RescheduleAfter)
	}
	b := j.RestartBudget
	if b == nil {
		return
	}
	switch limit := b.MaxUnavailable; {
	case limit.Value < 1:
		v.add(Path{"restart_budget", "max_unavailable"}, "max_unavailable must be positive, not %s", limit)
	case limit.Percent && limit.Value > 100:
		v.add(Path{"restart_budget", "max_unavailable"}, "max_unavailable must be at most 100%%, not %s", limit)
	}
	if b.Timeout < minRestartTimeout || b.Timeout > maxSelfHealDelay {
		v.add(Path{"restart_budget", "timeout"}, "timeout must be between %s and %s, not %s", minRestartTimeout, maxSelfHealDelay, b.Timeout)
	}
}
