package machine

import (
	"math"
	"slices"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
)

// Deployments wait for a task to be ready, and service discovery publishes it while it is listed.
// They differ so that a broken helper stops a deployment, but does not take a working server out
// of its load balancer. A task that is ACTIVE, not paused, and not about to end because of a kill
// or a verdict is:
//
//   - ready if three conditions hold. Its task-level check passes. Every ordinary process is up,
//     unless it is retired as finished or mayBeDown is true for it. And at least one required
//     process is up, even if it is one that may be down.
//   - listed under the same conditions, except that the second covers only processes that serve
//     (healthRole.serves), and that a failing check passes if it has CountsAsHealthy set.
//
// With task.AwaitSteps, a task is also not ready while a step runs; see health_watch.go.
//
// A task that waits for the restart budget is not ready, and is not listed either if the scheduler
// has unlisted it.
//
// A process can become up merely by staying alive, and no record is written for that. So the
// machine does not compute whether the task is ready, but from which boot time on it will be,
// unless another record intervenes. The supervisor and the readers of the journal evaluate that
// with their own clocks, and agree.

// Two boot times that are never reached, for conditions that only a record can fulfill. A process
// that merely waits for another is blocked. That is earlier than never, so the other process is
// reported as the reason.
const (
	never   = math.MaxInt64
	blocked = never - 1
)

// Health is the health of a task from its last record until its next one, as a function of time;
// see At. It shares no data with the machine. The zero value is never ready.
type Health struct {
	// summary holds the fields that do not depend on the time. Its Problem is the one that
	// applies before readyAt.
	summary health.Summary

	// mayBecomeReady is true if the task is ACTIVE, not paused and not about to end. Otherwise it
	// is neither ready nor listed, and the next two fields are unused.
	mayBecomeReady bool

	// readyAt and listedAt are the boot times from which the task is ready and listed. They may be
	// never or blocked.
	//
	// Invariant: listedAt <= readyAt.
	readyAt  int64
	listedAt int64

	crashLoops []crashLoop
}

// crashLoop is a process that is in a crash loop until a boot time.
type crashLoop struct {
	process string
	until   int64
}

// At returns the summary at a boot time that is not before the last record. A crash loop takes
// precedence over any other reason.
func (h Health) At(boot int64) health.Summary {
	s := &h.summary // h is a copy, so the caller's Health is not changed
	s.Ready = h.mayBecomeReady && boot >= h.readyAt
	s.Listed = h.mayBecomeReady && boot >= h.listedAt
	if s.Ready {
		s.Problem = health.Handle[health.Problem]{}
		s.Reason = ""
		s.Cause = health.NoCause
	}
	if i := slices.IndexFunc(h.crashLoops, func(c crashLoop) bool { return boot < c.until }); i >= 0 {
		s.CrashLoop = h.crashLoops[i].process
		h.setProblem(health.Problem{Kind: health.ProcessCrashLoop, Process: s.CrashLoop}, "")
	}
	return *s
}

// InCrashLoop reports whether a process is in a crash loop at a boot time.
func (h Health) InCrashLoop(process string, boot int64) bool {
	return slices.ContainsFunc(h.crashLoops, func(c crashLoop) bool { return c.process == process && boot < c.until })
}

// NextChange returns the first boot time after boot at which the result of At or
// InCrashLoop may change, or 0 if only a record can change them.
func (h Health) NextChange(boot int64) int64 {
	next := int64(blocked)
	consider := func(at int64) {
		if at > boot {
			next = min(next, at)
		}
	}
	if h.mayBecomeReady {
		consider(h.readyAt)
		consider(h.listedAt)
	}
	for _, c := range h.crashLoops {
		consider(c.until)
	}
	if next == blocked {
		return 0
	}
	return next
}

// Unavailable returns the health of a task whose journal no longer describes its processes,
// because it is damaged or the task has no supervisor. The task is neither ready nor listed, and
// the rest of the summary remains.
func (h Health) Unavailable(kind health.ProblemKind) Health {
	h.setProblem(health.Problem{Kind: kind}, "")
	return Health{summary: h.summary}
}

// Health returns the task's health. It visits every process and every check once.
func (m *Machine) Health() Health {
	h := Health{summary: m.failureSummary()}
	request := m.budget().request()
	h.summary.Restart = request.Handle() // the same request, interned
	switch {
	case m.TaskState == "":
		h.summary = health.Starting()
	case m.terminal():
		shutDown := m.TaskState == Killed && m.Kill.forShutdown()
		hostFault := m.TaskState == Lost || shutDown
		h.summary = h.summary.Ended(hostFault)
	case m.ending():
		h.summary = h.summary.BeingStopped()
	case m.Pause != nil:
		h.crashLoops = m.crashLoops()
		h.setProblem(health.Problem{Kind: health.TaskPaused}, "")
	default:
		h.crashLoops = m.crashLoops()
		ready, listedAt := m.readiness(m.processUp)
		if m.task.Has(task.AwaitSteps) {
			ready = ready.and(m.stepsDone())
		}
		h.mayBecomeReady = true
		h.readyAt = ready.at
		h.listedAt = listedAt
		h.setProblem(ready.problem, "")
		if m.StorageWait != "" {
			h.setProblem(health.Problem{Kind: health.StorageWait}, m.StorageWait)
		}
		if request.Waiting() {
			h.readyAt = never // even if the request is about to be withdrawn
			h.setProblem(health.Problem{Kind: health.CheckUnhealthy, Process: request.Process, Check: request.Check}, "")
		}
		if request.Unlisted {
			h.listedAt = never
		}
	}
	return h
}

// setProblem makes p the reason why the task is not ready, and classifies it. detail may be empty.
func (h *Health) setProblem(p health.Problem, detail string) {
	h.summary.SetProblem(p, detail)
	switch failed := h.summary.LastFailure.Value().Process; {
	case p.Check != "":
		h.summary.Cause = health.CauseCheck
	case failed != "" && (failed == p.Process || failed == p.Awaited):
		h.summary.Cause = health.CauseLastFailure
	default:
		h.summary.Cause = health.CauseOther
	}
}

// Problem returns why the task is not ready until it becomes so, regardless of any crash loop.
func (h Health) Problem() health.Problem { return h.summary.Problem.Value() }

// readiness combines the conditions of all processes and of the task-level check. It returns the
// one that is met last, which determines when the task is ready, and the boot time from which the
// task is listed. processUp returns the condition of a required process.
func (m *Machine) readiness(processUp func(*process) upCondition) (ready upCondition, listedAt int64) {
	// anyUp and anyListedAt track the first required process to be up. Without them, a task would
	// be ready or listed with nothing running if all its processes were ignored.
	anyUp := upCondition{at: never, problem: health.Problem{Kind: health.TaskIdle}}
	anyListedAt := int64(never)
	for i := range m.procs {
		p := &m.procs[i]
		var up upCondition
		switch {
		case p.def.Final || p.retired == RetiredFinished:
			continue
		case p.def.Ephemeral:
			up = p.ephemeralUp()
		default:
			up = processUp(p)
			if up.at < anyUp.at {
				anyUp = up
			}
			anyListedAt = min(anyListedAt, up.listedAt())
			if m.mayBeDown(p) {
				continue
			}
		}
		ready = ready.and(up)
		if p.role.serves {
			listedAt = max(listedAt, up.listedAt())
		}
	}
	own := checksPass("", m.checks, m.Checks) // the task-level check
	return ready.and(anyUp.and(own)), max(listedAt, anyListedAt, own.listedAt())
}

// upCondition is one requirement for readiness, such as that a process is up. It holds the time
// from which the requirement is met, and the reason to report until then. The zero value is always
// met.
type upCondition struct {
	at      int64 // boot time, never or blocked
	problem health.Problem

	// listedEarlier is how many nanoseconds before at the requirement is met for the purpose of
	// listing. It is an offset so that most conditions can leave it 0. A failing check with
	// CountsAsHealthy sets both fields to never: it prevents readiness, but allows listing from
	// never - never = 0. Combining that with another condition (see and) can give any offset.
	listedEarlier int64
}

// listedAt returns the boot time from which the condition allows the task to be listed.
func (c upCondition) listedAt() int64 { return c.at - c.listedEarlier }

// and returns the condition that both c and d are met. It has the time and the reason of the one
// that is met last, or of c in a tie, and the later of their times for listing.
func (c upCondition) and(d upCondition) upCondition {
	listedAt := max(c.listedAt(), d.listedAt())
	if d.at > c.at {
		c = d
	}
	c.listedEarlier = c.at - listedAt
	return c
}

// checksPass returns the condition that all checks of a process pass, or the task-level checks if
// process is "". Only a record can change a verdict, so the condition is met either always or
// never. As the reason, an unhealthy check takes precedence over one that has not passed yet.
func checksPass(process string, checks []check, states []CheckState) upCondition {
	problem := func(kind health.ProblemKind, check string) health.Problem {
		return health.Problem{Kind: kind, Process: process, Check: check}
	}
	var failing upCondition
	passed := 0
	for i := range states {
		switch s := &states[i]; {
		case s.Judged.Verdict == judge.Healthy:
			passed++
		case s.CountsAsHealthy:
			passed++
			failing = failing.and(upCondition{at: never, problem: problem(health.CheckUnhealthy, s.Name), listedEarlier: never})
		case s.Judged.Verdict == judge.Unhealthy:
			return upCondition{at: never, problem: problem(health.CheckUnhealthy, s.Name)}
		}
	}
	if passed == len(checks) {
		return failing
	}
	for i := range checks {
		name := checks[i].def.Name
		if s := findCheckState(states, name); s == nil || !s.passes() {
			return failing.and(upCondition{at: never, problem: problem(health.CheckPending, name)})
		}
	}
	return failing
}
