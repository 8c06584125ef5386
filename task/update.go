package task

import "time"

// UpdateConfig specifies how a scheduler rolls out a new version of a service.
type UpdateConfig struct {
	BatchSize       int   `json:"batch_size"`                // how many instances are updated at a time
	BatchSizes      []int `json:"batch_sizes,omitempty"`     // alternatively, the sizes of successive batches; the last one repeats
	WaitForBatch    bool  `json:"wait_for_batch_completion"` // false: the next instance starts updating as soon as one succeeds
	PauseAfterBatch bool  `json:"autopause_after_batch"`     // pause after each batch until a user resumes the update
	Canary          int   `json:"canary,omitempty"`          // size of an initial batch, after which a user promotes or rolls back
	AutoPromote     bool  `json:"auto_promote,omitempty"`    // promote automatically if all canaries are healthy

	Watch                  Duration `json:"watch"`                       // how long an instance must stay healthy to count as updated
	StartTimeout           Duration `json:"start_timeout" aurora:"keep"` // an instance fails if it is not healthy within this time
	MaxPerInstanceFailures int      `json:"max_per_instance_failures"`   // failures tolerated per instance
	MaxFailures            int      `json:"max_failures"`                // failed instances tolerated per update
	Rollback               bool     `json:"rollback_on_failure"`         // roll back when MaxFailures is exceeded; otherwise the update stops

	SLAAware bool     `json:"sla_aware,omitempty"`             // stop no more instances than the job's SLAPolicy allows
	Overlap  bool     `json:"overlap,omitempty" aurora:"keep"` // stop an instance's old task only after the new one has proven healthy
	Pulse    Duration `json:"pulse_interval,omitempty"`        // the update proceeds only while pulses arrive at least this often; 0: no pulses required
}

// DefaultUpdateConfig returns Aurora's defaults, and a limit for StartTimeout, which Aurora
// does not have.
func DefaultUpdateConfig() UpdateConfig {
	return UpdateConfig{
		BatchSize:    1,
		Watch:        Duration(45 * time.Second),
		StartTimeout: Duration(10 * time.Minute),
		Rollback:     true,
	}
}

// Batch returns the size of the nth batch, counting from 0, and whether the whole batch must
// succeed before the next one starts.
func (u *UpdateConfig) Batch(n int) (size int, whole bool) {
	if u.Canary > 0 {
		if n == 0 {
			return u.Canary, true
		}
		n--
	}
	if last := len(u.BatchSizes) - 1; last >= 0 {
		return u.BatchSizes[min(n, last)], true
	}
	return u.BatchSize, u.WaitForBatch || u.PauseAfterBatch
}

func (v *validator) update(u *UpdateConfig) {
	at := func(field string) Path { return Path{"update_config", field} }
	for _, size := range append([]int{u.BatchSize}, u.BatchSizes...) {
		if size < 1 {
			v.add(at("batch_size"), "batch size must be positive, not %d", size)
		}
	}
	count := func(field string, n int) {
		if n < 0 {
			v.add(at(field), "%s must not be negative (got %d)", field, n)
		}
	}
	count("canary", u.Canary)
	count("max_per_instance_failures", u.MaxPerInstanceFailures)
	count("max_failures", u.MaxFailures)
	v.nonNegativeDuration(at("watch"), u.Watch)
	v.positiveDuration(at("start_timeout"), u.StartTimeout)
	v.nonNegativeDuration(at("pulse_interval"), u.Pulse)
}
