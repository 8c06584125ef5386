package machine

import (
	"errors"
	"fmt"
	"time"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
)

// PermissionStep is a transition of a request under a restart budget; see the diagram in
// budget.go.
type PermissionStep string

const (
	PermissionRequested PermissionStep = "requested" // the task begins to wait
	PermissionDeferred  PermissionStep = "deferred"  // the scheduler replied that the task must keep waiting
	PermissionRenewed   PermissionStep = "renewed"   // a grant arrived after it had expired; the request gets a new ID
	PermissionWithdrawn PermissionStep = "withdrawn" // no verdict is deferred anymore
	PermissionGranted   PermissionStep = "granted"   // the deferred verdicts take effect
	PermissionTimedOut  PermissionStep = "timed_out" // likewise, because the scheduler was silent
	PermissionReleased  PermissionStep = "released"  // the restart is complete
)

// PermissionChanged records a step of the task's request to act on an unhealthy check. CheckID is
// the check that the request names.
type PermissionChanged struct {
	Step PermissionStep `json:"step"`
	CheckID
	Unlisted bool   `json:"unlisted,omitempty"` // with PermissionDeferred: the task must leave service discovery
	Note     string `json:"note,omitempty"`     // with PermissionDeferred: the scheduler's explanation
}

func (PermissionChanged) record() string { return "permission" }

// Permission is the state of the task's request under a restart budget. The scheduler sees it as a
// health.RestartRequest.
type Permission struct {
	// ID is the sequence number of the record that made or last renewed the request, so it is
	// never reused. Replies to another ID are ignored.
	ID uint64 `json:"id"`

	State      health.RestartState `json:"state"`
	CheckID                        // one of the unhealthy checks; the request covers them all
	Since      Instant             `json:"since"`                  // when the task began to wait; a renewal does not change it
	Issued     Instant             `json:"issued"`                 // when the request got its ID; a grant's expiry counts from here
	RepliedAt  Instant             `json:"replied_at,omitzero"`    // when the last recorded reply arrived; zero: none has, or the wait is over
	ActedAt    Instant             `json:"acted_at,omitzero"`      // when the wait ended; zero: it has not
	Unlisted   bool                `json:"unlisted,omitempty"`     // the last reply took the waiting task out of service discovery
	Note       string              `json:"note,omitempty"`         // from the last reply
	ActAloneAt int64               `json:"act_alone_at,omitempty"` // boot time at which the wait times out; set only in a State
}

func (p *Permission) waiting() bool { return p != nil && p.State == health.RestartWaiting }

func (b restartBudget) validate(r PermissionChanged) error {
	p := b.m.Permission
	switch r.Step {
	case PermissionRequested:
		if p.waiting() {
			return errors.New("the task is already waiting for permission to restart")
		}
	case PermissionDeferred, PermissionRenewed, PermissionWithdrawn, PermissionGranted, PermissionTimedOut:
		if !p.waiting() {
			return errors.New("the task is not waiting for permission to restart")
		}
	case PermissionReleased:
		if p == nil || p.waiting() {
			return errors.New("the task has no permission to release")
		}
	default:
		return fmt.Errorf("invalid step %s", task.Quote(string(r.Step)))
	}
	return nil
}

func (b restartBudget) fold(r PermissionChanged) {
	m := b.m
	p := b.m.Permission
	switch r.Step {
	case PermissionRequested:
		m.Permission = &Permission{ID: m.Records, State: health.RestartWaiting, CheckID: r.CheckID, Since: m.at, Issued: m.at}
	case PermissionDeferred:
		p.RepliedAt = m.at
		p.Unlisted = r.Unlisted
		p.Note = r.Note
	case PermissionRenewed:
		p.ID = m.Records
		p.Issued = m.at
		p.RepliedAt = m.at
	case PermissionGranted:
		b.endWait(r.CheckID, health.RestartGranted)
	case PermissionTimedOut:
		b.endWait(r.CheckID, health.RestartTimedOut)
	case PermissionWithdrawn, PermissionReleased:
		m.Permission = nil
	}
}

// endWait lets all deferred verdicts take effect, and moves the request to the given state. The
// state must change last, because no verdict is deferred once the request is granted.
func (b restartBudget) endWait(id CheckID, state health.RestartState) {
	m := b.m
	p := b.m.Permission
	for _, verdict := range m.DeferredVerdicts() {
		verdict.At = m.at
		_, run := m.find(task.RunID{Process: verdict.Process, Run: verdict.Run})
		m.applyVerdict(&verdict, m.checkDef(verdict.CheckID).Action, run)
		if run != nil {
			m.propagateChange(m.index[verdict.Process])
		}
	}
	*p = Permission{ID: p.ID, State: state, CheckID: id, Since: p.Since, Issued: p.Issued, ActedAt: m.at}
}

// Describe returns a sentence about a request at the boot time now. p must come from a State,
// where ActAloneAt is set.
func (p *Permission) Describe(now int64) string {
	since := func(at Instant) string { return formatDuration(max(0, time.Duration(now-at.Boot))) }
	switch p.State {
	case health.RestartGranted:
		return fmt.Sprintf("the scheduler permitted a restart for check %s %s ago; the task holds its share of the restart budget until it is listed and the check passes", p.CheckID, since(p.ActedAt))
	case health.RestartTimedOut:
		return fmt.Sprintf("acted on check %s without permission %s ago, because the scheduler did not reply within restart_budget.timeout", p.CheckID, since(p.ActedAt))
	}
	waiting := fmt.Sprintf("waiting %s for permission to restart, because check %s is unhealthy", since(p.Since), p.CheckID)
	left := formatDuration(max(0, time.Duration(p.ActAloneAt-now)))
	switch {
	case p.RepliedAt == (Instant{}):
		return fmt.Sprintf("%s; no reply from the scheduler yet (timeout in %s)", waiting, left)
	case now-p.RepliedAt.Boot > (p.ActAloneAt-now)/2: // a third of the time has passed, in which several replies were due
		return fmt.Sprintf("%s; no reply from the scheduler for %s (timeout in %s)", waiting, since(p.RepliedAt), left)
	case p.Note != "":
		return waiting + "; " + p.Note
	}
	return waiting + "; the job's restart budget is in use"
}
