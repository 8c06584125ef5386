package judge

import (
	"fmt"
	"time"

	"github.com/dewarhq/dewar/internal/text"
)

// Outcome is the result of one attempt.
type Outcome string

const (
	OK            Outcome = "ok"
	Fail          Outcome = "fail"
	Inconclusive  Outcome = "inconclusive"  // the probe could not be made, or lacked the resources for a fair attempt
	Misconfigured Outcome = "misconfigured" // the check itself is invalid, and retrying cannot help
	Snoozed       Outcome = "snoozed"       // a user has suspended the check
)

// Verdict is the health of the target, given all outcomes so far.
type Verdict string

const (
	Starting  Verdict = ""
	Healthy   Verdict = "healthy"
	Unhealthy Verdict = "unhealthy"

	// Unknown is never the result of judging. A reader shows it in place of Healthy if the check can
	// no longer run.
	Unknown Verdict = "unknown"
)

// Rule holds the thresholds of a check. The zero value is not useful.
type Rule struct {
	GraceAttempts   int   // number of initial attempts whose failures are ignored
	MaxFailures     int   // max_consecutive_failures: one more makes the target unhealthy
	MinSuccesses    int   // min_consecutive_successes, at least 1
	MaxInconclusive int   // inconclusive results tolerated since the last ok, at least 1
	InconclusiveFor int64 // how long they are tolerated, in nanoseconds since the first
}

// Attempts returns the number of attempts within which a target must become healthy.
func (r Rule) Attempts() int { return r.GraceAttempts + r.MaxFailures + r.MinSuccesses }

// State is carried from one result to the next. The zero value is the state of a target that
// has not been probed.
type State struct {
	Verdict      Verdict `json:"verdict,omitempty"`
	Attempts     int     `json:"attempts,omitempty"`  // capped at Rule.Attempts
	Successes    int     `json:"successes,omitempty"` // consecutive; capped at MinSuccesses
	Failures     int     `json:"failures,omitempty"`  // consecutive, excluding ignored ones; capped at MaxFailures+1
	Inconclusive int     `json:"doubts,omitempty"`    // inconclusive results since the last ok; capped at MaxInconclusive
	Since        int64   `json:"since,omitempty"`     // boot time of the first of these, in nanoseconds
}

// Judge returns the state after another outcome, which occurred at the given boot time in
// nanoseconds. If the outcome made the target unhealthy, the string is the reason, phrased to
// follow "… is unhealthy: ". Otherwise it is empty.
func (r Rule) Judge(s State, o Outcome, at int64) (State, string) {
	switch o {
	case OK:
		return r.recordSuccess(s)
	case Fail:
		return r.recordFailure(s)
	case Inconclusive:
		return r.recordInconclusive(s, at)
	case Misconfigured:
		return r.markUnhealthy(s, "the check is misconfigured")
	}
	return s, ""
}

// CountSuccess returns the state after a success that does not count as an attempt, and so never
// shortens the grace period.
func (r Rule) CountSuccess(s State) State {
	s.Inconclusive, s.Since, s.Failures = 0, 0, 0
	s.Successes = min(s.Successes+1, r.MinSuccesses)
	if s.Successes == r.MinSuccesses {
		s.Verdict = Healthy
	}
	return s
}

func (r Rule) recordSuccess(s State) (State, string) {
	s = r.CountSuccess(s)
	s.Attempts = min(s.Attempts+1, r.Attempts())
	if s.Successes == r.MinSuccesses {
		return s, ""
	}
	return r.checkAttemptsLeft(s)
}

func (r Rule) recordFailure(s State) (State, string) {
	s.Successes = 0
	s.Attempts = min(s.Attempts+1, r.Attempts())
	if s.Attempts <= r.GraceAttempts {
		return s, ""
	}
	s.Failures = min(s.Failures+1, r.MaxFailures+1)
	if s.Failures > r.MaxFailures {
		return r.markUnhealthy(s, failureReason(s.Failures))
	}
	return r.checkAttemptsLeft(s)
}

// checkAttemptsLeft marks the target unhealthy if it can no longer become healthy in time.
func (r Rule) checkAttemptsLeft(s State) (State, string) {
	left := r.Attempts() - s.Attempts
	if s.Verdict != Starting || r.MinSuccesses-s.Successes <= left {
		return s, ""
	}
	if left == 0 {
		return r.markUnhealthy(s, fmt.Sprintf("not healthy in time: %d consecutive successes required within %s", r.MinSuccesses, text.Count(r.Attempts(), "attempt")))
	}
	return r.markUnhealthy(s, fmt.Sprintf("not healthy in time: %d consecutive successes required within %s, %d left", r.MinSuccesses, text.Count(r.Attempts(), "attempt"), left))
}

// recordInconclusive handles an inconclusive result, which counts as a failure once there have
// been too many.
func (r Rule) recordInconclusive(s State, at int64) (State, string) {
	if s.Inconclusive == 0 {
		s.Since = at
	}
	s.Inconclusive = min(s.Inconclusive+1, r.MaxInconclusive)
	if s.Inconclusive < r.MaxInconclusive || at-s.Since < r.InconclusiveFor {
		return s, ""
	}
	span := time.Duration(at - s.Since).Round(time.Second)
	s, reason := r.recordFailure(s)
	if reason != "" {
		reason = fmt.Sprintf("inconclusive for %s, which counts as failure: %s", span, reason)
	}
	return s, reason
}

func (r Rule) markUnhealthy(s State, reason string) (State, string) {
	if s.Verdict == Unhealthy {
		return s, ""
	}
	s.Verdict = Unhealthy
	return s, reason
}

func failureReason(n int) string {
	if n == 1 {
		return "1 failure, none allowed"
	}
	return fmt.Sprintf("%d consecutive failures", n)
}
