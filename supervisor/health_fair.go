package supervisor

import (
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dewarhq/dewar/healthcheck"
	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/sandbox/cgroup"
)

// fairAsker is an Asker that does not ask while its check is snoozed. It also does not blame
// the target for a failure if the target lacked processor time, because of a quota, or
// memory.
type fairAsker struct {
	healthcheck.Asker
	snoozed    *atomic.Bool // by a control request
	snoozeFile string       // by a user who has made this file
	pressure   *pressure

	silence bool            // the check fails when nothing was said or written since the last attempt
	before  pressureReading // the reading at that attempt
}

func (f *fairAsker) Ask(deadline time.Time) healthcheck.Answer {
	if f.snoozed.Load() {
		return healthcheck.Answer{Outcome: judge.Snoozed}
	}
	if _, err := os.Lstat(f.snoozeFile); err == nil {
		return healthcheck.Answer{Outcome: judge.Snoozed, Reason: "there is a " + snoozeName + " in the sandbox"}
	}
	begun, start := f.pressure.take(freshEnough), time.Now()
	answer := f.Asker.Ask(deadline)
	wanted := 2*time.Since(start) >= deadline.Sub(start) // a faster failure is not for want of time
	if f.silence {
		begun, f.before, wanted = f.before, begun, true
	}
	if answer.Outcome != judge.Fail || !wanted {
		return answer
	}
	if why := f.pressure.take(0).starvation(begun); why != "" {
		return healthcheck.Inconclusive(answer, why)
	}
	return answer
}

// snoozeName is the file in the sandbox that snoozes every check while it exists, as in
// Thermos.
const snoozeName = ".healthchecksnooze"

// freshEnough is how old a reading of the pressure may be when an attempt begins: no
// older than the period of a quota. That way many checks share a reading.
const freshEnough = 100 * time.Millisecond

// pressure reads what keeps some control groups from running. All checks that depend on
// these groups share it; the goroutines of their attempts call it.
type pressure struct {
	groups []cgroup.Group // the target's

	mu   sync.Mutex
	last pressureReading
}

// pressureReading is a reading: what the groups have suffered until a moment.
type pressureReading struct {
	at  time.Time
	of  []cgroup.Contention
	err error // why the reading failed
}

// take returns a reading that is at most this old.
func (s *pressure) take(age time.Duration) pressureReading {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.groups) == 0 || age > 0 && time.Since(s.last.at) < age {
		return s.last
	}
	now := pressureReading{at: time.Now(), of: make([]cgroup.Contention, len(s.groups))}
	for i, g := range s.groups {
		var err error
		if now.of[i], err = g.Contention(); err != nil {
			now.err = err
		}
	}
	s.last = now
	return now
}

// starvation says what the target has lacked since an earlier reading. It is empty if
// nothing excuses a failure.
func (s pressureReading) starvation(was pressureReading) string {
	if s.err != nil || was.err != nil || len(s.of) != len(was.of) {
		return ""
	}
	for i := range s.of {
		if why := s.of[i].Since(was.of[i]).Starvation(s.at.Sub(was.at)); why != "" {
			return why
		}
	}
	return ""
}
