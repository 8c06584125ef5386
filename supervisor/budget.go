package supervisor

import (
	"errors"
	"slices"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/supervisor/evidence"
	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
)

// handleRestartReply handles a reply from the scheduler. A grant is held until the checks have
// been probed again: when a shared cause ends, the first instance to notice frees the budget, and
// the next one would otherwise restart for a verdict that is up to an interval old.
func (s *supervisor) handleRestartReply(reply health.RestartReply) error {
	r, _ := s.machine.HandleRestartReply(now(), reply)
	if change, _ := r.(machine.PermissionChanged); change.Step != machine.PermissionGranted {
		return s.recordRestartReply(reply)
	}
	s.checks.holdGrant(reply)
	return nil
}

// holdGrant stores a grant, and probes each unhealthy check unless that was done for an earlier
// grant. A slow probe therefore cannot make every grant expire.
func (h *healthChecks) holdGrant(grant health.RestartReply) {
	h.grant = &grant
	for _, v := range h.machine.DeferredVerdicts() {
		if c := h.active[v.CheckID]; c != nil && c.reprobedAt <= v.At.Boot {
			c.reprobedAt = proc.BootTime()
			h.watch.ProbeNow(v.Process, v.Check)
		}
	}
}

// grantDue reports whether a grant is held and can be handled: every unhealthy check has a new
// result, and they are not all successes.
func (h *healthChecks) grantDue() bool {
	if h.grant == nil {
		return false
	}
	verdicts := h.machine.DeferredVerdicts()
	failing := len(verdicts) == 0 // then the grant has no effect
	for _, v := range verdicts {
		c := h.active[v.CheckID]
		if c == nil || c.lastResultAt < c.reprobedAt {
			return false
		}
		failing = failing || !c.lastPassed
	}
	return failing
}

// consumeGrant returns the grant that is held, and forgets it.
func (h *healthChecks) consumeGrant() health.RestartReply {
	grant := *h.grant
	h.grant = nil
	return grant
}

// recordRestartReply records a reply from the scheduler if it has an effect. A reply that cannot be
// recorded is dropped, because a grant expires and the scheduler repeats it.
func (s *supervisor) recordRestartReply(reply health.RestartReply) error {
	r, ok := s.machine.HandleRestartReply(now(), reply)
	if !ok {
		return nil
	}
	s.crashPoint("before recording a restart reply")
	err := s.record(r)
	if errors.Is(err, journal.ErrFull) {
		return nil
	}
	s.crashPoint("after recording a restart reply")
	return err
}

// deferredVerdict returns the verdict for which a run waits for permission to restart, or nil.
func deferredVerdict(verdicts []machine.UnhealthyVerdict, id task.RunID) *machine.UnhealthyVerdict {
	for i := range verdicts {
		if verdictApplies(&verdicts[i], id) {
			return &verdicts[i]
		}
	}
	return nil
}

// collectDeferred collects evidence from the first few runs that wait for permission to restart,
// unless it was collected since their checks became unhealthy. The restart does not collect it
// again.
func (e *evidenceCollector) collectDeferred() {
	verdicts := e.machine.DeferredVerdicts()
	if len(verdicts) == 0 {
		return
	}
	affected := slices.DeleteFunc(e.machine.Live(), func(id task.RunID) bool { return deferredVerdict(verdicts, id) == nil })
	for _, id := range affected[:min(len(affected), maxConcurrentBundles)] {
		key := bundleKey{id, evidence.Health}
		verdict := deferredVerdict(verdicts, id)
		run, _ := e.machine.Run(id)
		collected := slices.ContainsFunc(run.Evidence, func(b machine.Evidence) bool {
			return b.For == string(evidence.Health) && b.At.Boot >= verdict.At.Boot
		})
		if collected || e.active[key] != nil {
			continue
		}
		ranAtVerdict := run.Pid != 0 && run.Started.Boot <= verdict.At.Boot
		if ranAtVerdict && len(e.active) < maxConcurrentBundles {
			e.collect(key, verdict.Reason, proc.BootTime()+int64(e.unhealthyTimeout(id)))
		}
	}
}

// defersTaskFailure reports whether a grant would fail the task.
func (e *evidenceCollector) defersTaskFailure() bool {
	return slices.ContainsFunc(e.machine.DeferredVerdicts(), func(v machine.UnhealthyVerdict) bool {
		return e.launch.check(v.CheckID).Action == task.FailTask
	})
}
