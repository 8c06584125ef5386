package judge

import (
	"fmt"
	"time"
)

// Outcome is the result of one attempt.
type Outcome string

const (
	OK            Outcome = "ok"
	Fail          Outcome = "fail"
	Inconclusive  Outcome = "inconclusive"  // we could not ask, or lacked the resources for a fair attempt
	Misconfigured Outcome = "misconfigured" // the check itself is wrong, and another attempt cannot help
	Snoozed       Outcome = "snoozed"       // a user has suspended the check
)

// Verdict is the judgement of the target after all answers so far.
type Verdict string

const (
	Starting  Verdict = ""
	Healthy   Verdict = "healthy"
	Unhealthy Verdict = "unhealthy"
)

// Rule has the settings for judging a check. The zero value is not useful.
type Rule struct {
	Forgiving    int   // first attempts, of which failures are ignored
	MaxFailures  int   // max_consecutive_failures: one more in a row makes the target unhealthy
	MinSuccesses int   // min_consecutive_successes, at least 1
	MaxDoubts    int   // inconclusive answers without an ok between them that are tolerated, at least 1 …
	DoubtsFor    int64 // … for so many nanoseconds since the first of them
}

// Attempts returns the number of attempts within which a target must become healthy.
func (r Rule) Attempts() int { return r.Forgiving + r.MaxFailures + r.MinSuccesses }

// State is what must be kept from one answer to the next. The zero value is for a target that was
// never asked.
type State struct {
	Verdict   Verdict `json:"verdict,omitempty"`
	Attempts  int     `json:"attempts,omitempty"`  // so far; counted up to Rule.Attempts
	Successes int     `json:"successes,omitempty"` // in a row; counted up to MinSuccesses
	Failures  int     `json:"failures,omitempty"`  // in a row, without ignored ones; counted up to MaxFailures+1
	Doubts    int     `json:"doubts,omitempty"`    // inconclusive answers since the last ok; counted up to MaxDoubts
	Since     int64   `json:"since,omitempty"`     // boot time of the first of these, in nanoseconds
}

// Judge returns the state after one more answer. at is the answer's boot time in nanoseconds. If
// that answer made the target unhealthy, the string says why, as the end of the sentence "… is
// unhealthy: "; else it is empty.
func (r Rule) Judge(s State, o Outcome, at int64) (State, string) {
	switch o {
	case OK:
		return r.ok(s)
	case Fail:
		return r.fail(s)
	case Inconclusive:
		return r.inconclusive(s, at)
	case Misconfigured:
		return r.markUnhealthy(s, "it cannot be asked, and trying again does not help")
	}
	return s, ""
}

func (r Rule) ok(s State) (State, string) {
	s.Doubts, s.Since, s.Failures = 0, 0, 0
	s.Successes = min(s.Successes+1, r.MinSuccesses)
	s.Attempts = min(s.Attempts+1, r.Attempts())
	if s.Successes == r.MinSuccesses {
		s.Verdict = Healthy
		return s, ""
	}
	return r.checkTimeLeft(s)
}

func (r Rule) fail(s State) (State, string) {
	s.Successes = 0
	s.Attempts = min(s.Attempts+1, r.Attempts())
	if s.Attempts <= r.Forgiving {
		return s, ""
	}
	if s.Failures = min(s.Failures+1, r.MaxFailures+1); s.Failures > r.MaxFailures {
		return r.markUnhealthy(s, failed(s.Failures))
	}
	return r.checkTimeLeft(s)
}

// checkTimeLeft makes a target unhealthy that can no longer become healthy in time.
func (r Rule) checkTimeLeft(s State) (State, string) {
	left := r.Attempts() - s.Attempts
	if s.Verdict != Starting || r.MinSuccesses-s.Successes <= left {
		return s, ""
	}
	if left == 0 {
		return r.markUnhealthy(s, fmt.Sprintf("not enough successful checks in time: %d in a row were needed within %s", r.MinSuccesses, tries(r.Attempts())))
	}
	return r.markUnhealthy(s, fmt.Sprintf("not enough successful checks in time: %d in a row are needed, and of %s %d remain", r.MinSuccesses, tries(r.Attempts()), left))
}

// inconclusive handles an inconclusive answer, which counts as a failure once there have been too many.
func (r Rule) inconclusive(s State, at int64) (State, string) {
	if s.Doubts == 0 {
		s.Since = at
	}
	s.Doubts = min(s.Doubts+1, r.MaxDoubts)
	if s.Doubts < r.MaxDoubts || at-s.Since < r.DoubtsFor {
		return s, ""
	}
	span := time.Duration(at - s.Since).Round(time.Second)
	s, why := r.fail(s)
	if why != "" {
		why = fmt.Sprintf("it was inconclusive for %s, which counts as failing: %s", span, why)
	}
	return s, why
}

func (r Rule) markUnhealthy(s State, why string) (State, string) {
	if s.Verdict == Unhealthy {
		return s, ""
	}
	s.Verdict = Unhealthy
	return s, why
}

func failed(n int) string {
	if n == 1 {
		return "it failed, and no failure is allowed"
	}
	return fmt.Sprintf("it failed %d times in a row", n)
}

func tries(n int) string {
	if n == 1 {
		return "1 attempt"
	}
	return fmt.Sprintf("%d attempts", n)
}
