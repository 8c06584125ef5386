package supervisor

import (
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dewarhq/dewar/healthcheck"
	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/sandbox/cgroup"
)

// fairProber wraps a prober. It skips probes while the check is snoozed, and does not count a
// failure against a target that was starved of memory or throttled by a CPU quota.
//
// Starvation excuses only a failure that took at least half of the timeout, and so not an
// immediate status 500. A passive check, which is a file or notify check, does not wait for its
// target, so any of its failures is excused.
type fairProber struct {
	healthcheck.Prober
	snoozed    *atomic.Bool // set by a control request
	snoozeFile string       // snoozes the check while it exists
	pressure   *pressureMonitor

	passive     bool            // the check fails if the target sent or wrote nothing since the last probe
	lastReading pressureReading // reading at the last probe
}

func (f *fairProber) Probe(deadline time.Time) healthcheck.Result {
	if f.snoozed.Load() {
		return healthcheck.Result{Outcome: judge.Snoozed}
	}
	if _, err := os.Lstat(f.snoozeFile); err == nil {
		return healthcheck.Result{Outcome: judge.Snoozed, Reason: snoozeFileName + " exists in the sandbox"}
	}
	baseline := f.pressure.read(maxReadingAge)
	start := time.Now()
	result := f.Prober.Probe(deadline)
	slow := 2*time.Since(start) >= deadline.Sub(start) // starvation does not explain a faster failure
	if f.passive {
		baseline, f.lastReading = f.lastReading, baseline
		slow = true
	}
	if result.Outcome != judge.Fail {
		return result
	}
	// A server that cannot accept connections often spins, and then appears to be starved of CPU.
	for _, g := range f.pressure.groups {
		if files := g.OpenFiles(); files.Exhausted() {
			result.Reason += fmt.Sprintf(" (out of file descriptors: process %d had %d of %d open files)", files.Pid, files.Open, files.Limit)
			return result
		}
	}
	if !slow {
		return result
	}
	if reason := f.pressure.read(0).starvation(baseline); reason != "" {
		return healthcheck.Inconclusive(result, reason)
	}
	return result
}

// startAllowance extends the time in which a check must first pass by the time that its target
// has waited for a CPU. A server that is still starting refuses connections at once, so the
// duration of a probe reveals nothing about starvation.
type startAllowance struct {
	pressure *pressureMonitor
	baseline pressureReading // from the start of the check
	interval time.Duration
	spent    time.Duration // the intervals that excused attempts have covered
}

// minStartDelay is the least waiting time that excuses anything. A process waits a little even on
// an idle host.
const minStartDelay = 500 * time.Millisecond

// excuse returns the result of a regular attempt, made inconclusive if it is a failure and
// more than a quarter of an interval of waiting time is left. missed is the number of attempts
// that were skipped before this one.
func (a *startAllowance) excuse(result healthcheck.Result, missed int) healthcheck.Result {
	if result.Outcome != judge.Fail {
		return result
	}
	waited := a.pressure.read(maxReadingAge).displacedSince(a.baseline)
	if waited < minStartDelay || waited-a.spent <= a.interval/4 {
		return result
	}
	a.spent += time.Duration(1+missed) * a.interval
	return healthcheck.Inconclusive(result, fmt.Sprintf("the process waited %s for a CPU while starting", waited.Round(time.Millisecond)))
}

// snoozeFileName is the sandbox file that snoozes all checks while it exists, as in Thermos.
const snoozeFileName = ".healthchecksnooze"

// maxReadingAge is the maximum age of a pressure reading at the start of a probe: one CPU quota
// period. It lets many checks share a reading.
const maxReadingAge = 100 * time.Millisecond

// pressureMonitor reads resource contention for a set of cgroups. It is shared by all checks
// that depend on them and is safe for concurrent use.
type pressureMonitor struct {
	groups []cgroup.Group // the target's cgroups

	mu   sync.Mutex
	last pressureReading
}

// pressureReading is the cumulative contention of each cgroup at a point in time.
type pressureReading struct {
	at         time.Time
	contention []cgroup.Contention
	err        error // set if the reading failed
}

// read returns a reading that is no older than maxAge.
func (m *pressureMonitor) read(maxAge time.Duration) pressureReading {
	m.mu.Lock()
	defer m.mu.Unlock()
	recent := maxAge > 0 && time.Since(m.last.at) < maxAge
	if len(m.groups) == 0 || recent {
		return m.last
	}
	reading := pressureReading{at: time.Now(), contention: make([]cgroup.Contention, len(m.groups))}
	for i, g := range m.groups {
		var err error
		if reading.contention[i], err = g.Contention(); err != nil {
			reading.err = err
		}
	}
	m.last = reading
	return reading
}

// starvation describes the resource that the target lacked since an earlier reading. It returns
// "" if nothing excuses a failure.
func (r pressureReading) starvation(earlier pressureReading) string {
	for _, change := range r.since(earlier) {
		if reason := change.Starvation(r.at.Sub(earlier.at)); reason != "" {
			return reason
		}
	}
	return ""
}

// displacedSince returns the longest time that one of the cgroups has waited for busy CPUs since
// an earlier reading.
func (r pressureReading) displacedSince(earlier pressureReading) (longest time.Duration) {
	for _, change := range r.since(earlier) {
		longest = max(longest, change.Displaced())
	}
	return longest
}

// since returns the change of each cgroup since an earlier reading, or nil if either has failed.
func (r pressureReading) since(earlier pressureReading) []cgroup.Contention {
	if r.err != nil || earlier.err != nil || len(r.contention) != len(earlier.contention) {
		return nil
	}
	changes := make([]cgroup.Contention, len(r.contention))
	for i := range changes {
		changes[i] = r.contention[i].Since(earlier.contention[i])
	}
	return changes
}
