package leader

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/makemap"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/timing"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
)

// A grant reaches the executor in a framework message, which Mesos may drop or delay. If an unused
// grant lasted forever, one unreachable task would block the budget. If it were just given to the
// next task, both might restart. So a grant has a lifetime, which the executor enforces, and it
// counts toward the budget for grantReportTimeout beyond that.
//
// The grant is in the log, but its lifetime is not. A reply expresses it as an age of the request,
// counted from when this leader first saw that. A new leader gives each inherited grant a full
// lifetime. So the clocks of different hosts are never compared.

const (
	// grantLifetime is how long a grant may be used. It doubles, up to maxGrantDoublings times,
	// whenever a grant reaches the executor too late.
	grantLifetime     = 10 * time.Second
	maxGrantDoublings = 5

	// grantReportTimeout is how long an expired grant still counts toward the budget, because the
	// report of its use may be on its way. An agent resends a lost update after 10 s and again after 20 s.
	grantReportTimeout = 50 * time.Second

	urgentReplyInterval = time.Second      // between replies that the executor has yet to act on
	maxReplyInterval    = 10 * time.Second // between other replies
	repliesPerTimeout   = 5                // at least this many are sent within restart_budget.timeout
)

// Reply is a message to the executor of a task that is waiting for permission to restart.
type Reply struct {
	Task *fsm.Task
	health.RestartReply
}

// restartTracker is the leader's state for a job in which tasks are waiting or have unused grants.
// Its times are on the leader's own clock, and start over with each session.
type restartTracker struct {
	job      *fsm.Job  // as it was last examined; nil if it must be examined again
	next     time.Time // when to examine it again
	requests map[string]*openRequest
}

// openRequest is the leader's state for one request.
type openRequest struct {
	id      uint64
	seen    time.Time // when this leader first saw the ID
	expires time.Time // of the grant; zero if there is none
	freeAt  time.Time // when the grant stops counting toward the budget
	sent    time.Time
	reply   health.RestartReply // the last one that was sent, without its note
}

// trackRestartRequests makes the next decision examine the job of a task that has changed, if tasks of
// that job are waiting. t may be nil.
func (l *Leader) trackRestartRequests(t *fsm.Task) {
	switch {
	case t == nil:
	case l.restartTrackers[t.Job] != nil:
		l.restartTrackers[t.Job].job = nil
	case t.WaitsForRestart() || t.RestartState().Wait.Granted || l.mayBlockBudget(t):
		makemap.IfNil(&l.restartTrackers)
		l.restartTrackers[t.Job] = &restartTracker{}
	}
}

// mayBlockBudget reports whether a task has a UsedGrant, has storage and is active but not live. If the
// host of its volumes cannot be used, it cannot recover, and would keep its grant forever.
func (l *Leader) mayBlockBudget(t *fsm.Task) bool {
	hasGrant := !t.RestartState().UsedGrant.Since.IsZero()
	return hasGrant && t.Status.Active() && !t.IsLive() && l.state.Config(t).HasStorage()
}

// resetRestartTrackers restarts the lifetime of all grants, because status updates may have been
// missed or the clock has changed.
func (l *Leader) resetRestartTrackers() {
	for key := range l.restartTrackers {
		l.restartTrackers[key] = &restartTracker{}
	}
}

// answerRestarts adds the reviews and the replies that are due.
func (l *Leader) answerRestarts(now time.Time, d *Decision) {
	if len(l.restartTrackers) == 0 {
		return
	}
	for _, key := range slices.Sorted(maps.Keys(l.restartTrackers)) {
		tracker, job := l.restartTrackers[key], l.state.Jobs[key]
		if job != nil && tracker.job == job && now.Before(tracker.next) {
			d.wakeAt(tracker.next)
		} else if job == nil || !tracker.examine(now, l, job, d) {
			delete(l.restartTrackers, key)
		}
	}
}

// examine adds a review of the job if one is needed, and otherwise the replies that are due. It
// reports whether the job must be examined again.
func (tracker *restartTracker) examine(now time.Time, l *Leader, job *fsm.Job, d *Decision) bool {
	s := l.state
	q := s.RestartQueue(job)
	tasks := slices.Concat(q.Granted, q.Waiting)
	previous := tracker.requests
	tracker.job = nil
	tracker.next = time.Time{}
	tracker.requests = make(map[string]*openRequest, len(tasks))
	review := fsm.RestartsReviewed{Job: job.Key}
	for _, t := range tasks {
		r := previous[t.ID]
		if id := t.RestartRequest().ID; r == nil || r.id != id {
			r = &openRequest{id: id, seen: now}
		}
		tracker.requests[t.ID] = r
		if r.trackGrant(now, t.Restart.Wait) {
			review.Expired = append(review.Expired, t.ID)
		}
	}
	for _, t := range q.Grantees {
		if !l.mayBlockBudget(t) {
			continue
		}
		tracker.next = now.Add(maxReplyInterval)
		if host, _ := l.unusableVolumeHost(now, t.Slot(), s.Config(t)); host != "" {
			review.CannotRun = append(review.CannotRun, t.ID)
		}
	}
	if len(review.Expired)+len(review.CannotRun)+len(q.Grantable())+len(q.Mislisted()) > 0 {
		for _, id := range review.Expired {
			tracker.requests[id].expires = time.Time{} // the review may grant the request again
		}
		d.Events = append(d.Events, fsm.Event{At: now, RestartsReviewed: &review})
		return true
	}
	note := replyNote(&q)
	for _, t := range tasks {
		next := tracker.requests[t.ID].addReply(now, t, s.Config(t).Job.RestartBudget, note, d)
		tracker.next = timing.FirstDeadline(tracker.next, next)
	}
	tracker.job = job
	d.wakeAt(tracker.next)
	return !tracker.next.IsZero()
}

// replyNote tells a waiting executor who has a grant, and about a shared cause.
func replyNote(q *fsm.RestartQueue) string {
	if len(q.Grantees) == 0 {
		return q.SharedCause
	}
	note := fmt.Sprintf("instance %d holds the restart budget", q.Grantees[0].Instance)
	if more := len(q.Grantees) - 1; more > 0 {
		note = fmt.Sprintf("instance %d and %d more hold the restart budget", q.Grantees[0].Instance, more)
	}
	return strings.TrimSuffix(note+"; "+q.SharedCause, "; ")
}

// trackGrant starts or ends the lifetime of the request's grant, and reports whether the grant may
// be given to another task. A grant that an earlier leader sent expires no later than this
// leader's.
func (r *openRequest) trackGrant(now time.Time, w fsm.RestartWait) (expired bool) {
	switch {
	case !w.Granted:
		r.expires = time.Time{}
	case r.expires.IsZero():
		r.expires = now.Add(grantLifetime << min(w.Renewals, maxGrantDoublings))
		r.freeAt = r.expires.Add(grantReportTimeout)
	case now.Sub(r.freeAt) > fsm.ReconcileTimeout: // this process was suspended, so updates may be queued
		r.freeAt = now.Add(fsm.ReconcileTimeout)
	default:
		return !now.Before(r.freeAt)
	}
	return false
}

// addReply adds a reply if the last one is outdated or old, and returns when to call it again. An
// expired grant is repeated too, which makes the executor renew its request.
func (r *openRequest) addReply(now time.Time, t *fsm.Task, budget *task.RestartBudget, note string, d *Decision) (next time.Time) {
	w := t.Restart.Wait
	interval := maxReplyInterval
	reply := health.RestartReply{Task: t.ID, Request: r.id, Unlisted: w.Unlisted}
	if w.Granted {
		reply.GrantUntilAge = health.GrantUntilAge(r.seen, r.expires)
	}
	if w.Granted || w.Unlisted != t.RestartRequest().Unlisted {
		interval = urgentReplyInterval
	}
	if budget != nil {
		interval = min(interval, time.Duration(budget.Timeout)/repliesPerTimeout)
	}
	if reply != r.reply || now.Sub(r.sent) >= interval/2 { // early, so that the replies of a job are sent together
		r.reply = reply
		r.sent = now
		if !w.Granted {
			reply.Note = note // a new note alone is not worth a message to every waiting task
		}
		if t.WaitsForRestart() {
			d.Replies = append(d.Replies, Reply{t, reply})
		}
	}
	next = r.sent.Add(interval)
	if w.Granted && r.freeAt.Before(next) {
		next = r.freeAt
	}
	return next
}
