package machine

import (
	"hash/fnv"
	"slices"
	"strconv"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
)

// If something that all instances of a job depend on fails, such as a database, their liveness
// checks fail together. Restarting them all would turn a partial outage into a complete one. Under
// a restart budget, a task therefore asks the scheduler for permission before it acts on an
// unhealthy verdict. Until then, the verdict is deferred: the process keeps running and is still
// probed.
//
// A task has at most one request (head.Permission) for all its checks. The scheduler sees it in
// the task's Health, and its replies arrive at HandleRestartReply. Each arrow is a
// PermissionChanged record; the step "deferred" is a reply that the task must keep waiting:
//
//	none ─ requested ─▶ waiting ─ granted ───▶ granted ─── released ─▶ none
//	                    │ │ └──── timed_out ─▶ timed out ─ released ─▶ none
//	                    │ └ deferred, renewed ─▶ waiting    └ requested ─▶ waiting
//	                    └ withdrawn ─▶ none
//
//   - The request is withdrawn when no verdict is deferred anymore, because the checks have
//     recovered or are snoozed, their runs are ending, or the task is paused. Once the task ends,
//     a waiting request is merely no longer reported.
//   - One record both uses a grant and makes the deferred verdicts take effect, so a crash can
//     neither repeat nor lose the restart. Until the task releases the grant, further verdicts
//     take effect at once. A used grant has no time limit, here or in the scheduler, so an
//     instance that does not recover keeps its part of the budget.
//   - If the scheduler is silent for too long, the task acts without a grant, so that a scheduler
//     outage does not leave hung processes running. The next verdict requires a new request.
//   - A check that was healthy stays so for edges while it waits, and for service discovery unless
//     the scheduler unlists the task. Otherwise the shared cause would still take every instance
//     out of service. See CheckState.CountsAsHealthy.

// restartBudget groups the methods of a Machine that implement the restart budget. It has no state
// of its own.
type restartBudget struct{ m *Machine }

func (m *Machine) budget() restartBudget { return restartBudget{m} }

// defers reports whether an unhealthy verdict of the check must wait for permission. A startup
// check never waits, because a process that has not passed it is not serving yet.
func (b restartBudget) defers(c *task.Check) bool {
	granted := b.m.Permission != nil && b.m.Permission.State == health.RestartGranted
	if b.m.budgetTimeout <= 0 || granted {
		return false
	}
	return c.Role != task.Startup && c.Action != task.NoAction
}

// DeferredVerdicts returns the unhealthy verdicts whose actions wait for permission, in file
// order, with the task-level check last. It omits snoozed checks, and runs that are stopped for
// another reason anyway.
func (m *Machine) DeferredVerdicts() []UnhealthyVerdict {
	if m.budgetTimeout <= 0 || m.checksSuspended() {
		return nil
	}
	var verdicts []UnhealthyVerdict
	collect := func(process string, run int, checks []check, states []CheckState) {
		for i := range checks {
			def := &checks[i].def
			id := CheckID{process, def.Name}
			s := findCheckState(states, def.Name)
			if s == nil || s.Judged.Verdict != judge.Unhealthy {
				continue
			}
			snoozed := m.snoozed(id) || s.LastSnoozed()
			if snoozed || !m.budget().defers(def) {
				continue
			}
			verdicts = append(verdicts, UnhealthyVerdict{CheckID: id, Run: run, Reason: s.unhealthyReason(id), At: s.Since})
		}
	}
	for _, i := range m.checkedProcs {
		p := &m.procs[i]
		if run := p.live(); p.shouldProbe(run) && p.heldBy == "" && !p.restartAfterEnd {
			collect(p.def.Name, run.Run, p.checks, run.Checks)
		}
	}
	collect("", 0, m.checks, m.Checks)
	return verdicts
}

// unhealthyReason returns the reason of the check's verdict with its latest failure.
func (s *CheckState) unhealthyReason(id CheckID) string {
	var last ProbeResult
	for _, r := range s.Results {
		if r.Outcome == judge.Fail || r.Outcome == judge.Inconclusive {
			last = r
		}
	}
	return unhealthyReason(Probed{CheckID: id, Why: s.Why}, last)
}

// decide returns the next step of the task's request that does not depend on a reply. ok is true
// if that step is due now.
func (b restartBudget) decide(now int64) (r PermissionChanged, ok bool) {
	p := b.m.Permission
	deferred := b.m.DeferredVerdicts()
	switch {
	case p.waiting() && len(deferred) == 0:
		return PermissionChanged{Step: PermissionWithdrawn, CheckID: p.CheckID}, true
	case p.waiting():
		return PermissionChanged{Step: PermissionTimedOut, CheckID: preferCheck(deferred, p.CheckID)}, now >= b.actAloneAt()
	case len(deferred) > 0:
		return PermissionChanged{Step: PermissionRequested, CheckID: deferred[0].CheckID}, true
	case p != nil:
		return PermissionChanged{Step: PermissionReleased, CheckID: p.CheckID}, now >= b.releaseAt()
	}
	return PermissionChanged{}, false
}

// PermissionDue reports whether a step of the task's request is due, so that the loop can postpone
// a status update until that step is recorded.
func (m *Machine) PermissionDue(now Instant) bool {
	_, due := m.budget().decide(now.Boot)
	return due && m.TaskState == Active
}

// preferCheck returns the check that the request should name. That is id, the check that it has
// named so far, unless only other checks are deferred now; then it is the first of those.
func preferCheck(verdicts []UnhealthyVerdict, id CheckID) CheckID {
	if len(verdicts) == 0 || slices.ContainsFunc(verdicts, func(v UnhealthyVerdict) bool { return v.CheckID == id }) {
		return id
	}
	return verdicts[0].CheckID
}

// deadline returns the boot time at which the request times out or is released without another
// record, or 0 if there is no such time.
func (b restartBudget) deadline() int64 {
	if b.m.Permission == nil {
		return 0
	}
	if b.m.Permission.waiting() {
		return b.actAloneAt()
	}
	if at := b.releaseAt(); at < blocked {
		return at
	}
	return 0
}

// replyRecordInterval is the minimum time between two records of replies that change nothing. The
// scheduler repeats its reply for as long as the task waits, and recording every one would fill
// the journal.
func (b restartBudget) replyRecordInterval() task.Duration { return b.m.budgetTimeout / 10 }

// actAloneAt returns the boot time at which a waiting task acts without a grant. That is
// budgetTimeout after the latest time at which a reply can have arrived, which is one
// replyRecordInterval after the last recorded reply or the start of the wait. A new supervisor
// allows at least half a budgetTimeout.
//
// The jitter keeps the instances of a job from restarting at the same moment. It is a hash and not
// a random number, so that every replay computes the same time.
func (b restartBudget) actAloneAt() int64 {
	m := b.m
	hash := fnv.New64a()
	hash.Write([]byte(strconv.FormatUint(m.Permission.ID, 10) + " " + m.ID))
	jitter := m.budgetTimeout / 1000 * task.Duration(hash.Sum64()%100) // up to a tenth
	lastReply := addDuration(max(m.Permission.Since.Boot, m.Permission.RepliedAt.Boot), b.replyRecordInterval())
	at := addDuration(lastReply, m.budgetTimeout)
	if m.Supervisor != nil { // replies are lost while no supervisor runs
		at = max(at, addDuration(m.Supervisor.At.Boot, m.budgetTimeout/2))
	}
	return addDuration(at, jitter)
}

// releaseAt returns the boot time at which the restart is complete and the request is released:
// when the task is listed again, which requires its checks to pass, or at once if a user has
// stopped the process that the request names. The result is never or blocked if that takes another
// record.
//
// Waiting until the task is ready would let a task that is degraded for another reason keep the
// budget from the other instances.
func (b restartBudget) releaseAt() int64 {
	if p, _ := b.m.find(task.RunID{Process: b.m.Permission.Process}); p != nil && p.heldBy != "" {
		return past
	}
	if h := b.m.Health(); h.mayBecomeReady {
		return max(past, h.listedAt)
	}
	return never
}

// HandleRestartReply returns the record to write for a reply from the scheduler. ok is false if
// the reply has no effect, for example because it is for an earlier request. The record must be
// written at once or dropped, because a grant expires.
//
// A grant is valid until the request's ID has reached the age that the reply gives. After that,
// the scheduler may have given the budget to another task. A grant that arrives too late therefore
// only renews the request, with a new ID.
func (m *Machine) HandleRestartReply(now Instant, reply health.RestartReply) (r Record, ok bool) {
	p := m.Permission
	if !p.waiting() || reply.Request != p.ID {
		return nil, false
	}
	deferred := m.DeferredVerdicts()
	if len(deferred) == 0 {
		return nil, false // Decide withdraws the request
	}
	change := PermissionChanged{CheckID: preferCheck(deferred, p.CheckID)}
	note := SanitizeLine(reply.Note)
	changed := p.RepliedAt == (Instant{}) || reply.Unlisted != p.Unlisted || note != p.Note
	switch {
	case reply.GrantUntilAge > 0 && now.Boot <= addDuration(p.Issued.Boot, task.Duration(reply.GrantUntilAge)):
		change.Step = PermissionGranted
	case reply.GrantUntilAge > 0:
		change.Step = PermissionRenewed
	case changed || now.Boot >= addDuration(p.RepliedAt.Boot, m.budget().replyRecordInterval()):
		change.Step = PermissionDeferred
		change.Unlisted = reply.Unlisted
		change.Note = note
	default:
		return nil, false
	}
	return change, true
}

// view returns a copy of the task's request for State, with its current check and timeout. It
// returns nil if there is no request, or if the task was still waiting when it began to end.
func (b restartBudget) view() *Permission {
	m := b.m
	p := clone(b.m.Permission)
	if !p.waiting() {
		return p
	}
	if m.ending() {
		return nil
	}
	p.CheckID = preferCheck(m.DeferredVerdicts(), p.CheckID)
	p.ActAloneAt = b.actAloneAt()
	return p
}

// request returns the task's request for its health summary.
func (b restartBudget) request() health.RestartRequest {
	p := b.view()
	if p == nil {
		return health.RestartRequest{}
	}
	return health.RestartRequest{ID: p.ID, State: p.State, Process: p.Process, Check: p.Check, Since: p.Since.Wall, Unlisted: p.Unlisted}
}
