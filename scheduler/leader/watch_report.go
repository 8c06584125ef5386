package leader

import (
	"maps"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/makemap"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
)

const (
	// restoredReportTimeout is for how long a request to a task from a backup is repeated. It is the default
	// time for which an executor survives without its agent.
	restoredReportTimeout = 15 * time.Minute

	// reportRequestInterval is how often a request is repeated. Mesos may drop any framework message.
	reportRequestInterval = 5 * time.Second
)

// reportRequest is the leader's wait for a status update from the executor of one task.
type reportRequest struct {
	since time.Time // when the watch ended, or the master reported a task from a backup
	next  time.Time // when to send the request again; zero means at once
}

// requestReport makes the leader request a report from a task whose watch has ended, unless it does already.
func (l *Leader) requestReport(t *fsm.Task, ended time.Time) {
	if r := l.reportRequests[t.ID]; r == nil || !r.since.Equal(ended) {
		makemap.IfNil(&l.reportRequests)
		l.reportRequests[t.ID] = &reportRequest{since: ended}
	}
}

// requestCurrentHealth makes the leader request a report if the master, and not the executor, has
// reported a task from a backup. Executors report only changes, so its health would stay outdated.
func (l *Leader) requestCurrentHealth(now time.Time, r fsm.Reported) {
	t := l.state.Tasks[r.Task]
	if t != nil && t.FromBackup && !r.IsFromExecutor() && l.reportRequests[t.ID] == nil {
		l.requestReport(t, now)
	}
}

// recordResponse ends the request for a report, if there is one and r comes from the task's
// executor. A paced restart learns of the response through rollout.responded, and Apply from the
// report itself (refreshHealth).
func (l *Leader) recordResponse(now time.Time, r fsm.Reported) {
	t := l.state.Tasks[r.Task]
	if t == nil || l.reportRequests[t.ID] == nil || !r.IsFromExecutor() {
		return
	}
	delete(l.reportRequests, t.ID)
	if rollout := l.rollouts[t.Job]; rollout != nil {
		makemap.IfNil(&rollout.responded)
		rollout.responded[t.ID] = now
		l.reexamineRollout(t.Job)
	}
}

// repeatReportRequests adds the requests that are due, and forgets those that nothing waits for.
func (l *Leader) repeatReportRequests(now time.Time, d *Decision) {
	for _, id := range slices.Sorted(maps.Keys(l.reportRequests)) {
		r, t := l.reportRequests[id], l.state.Tasks[id]
		timeout := fsm.ReportTimeout
		if t != nil && t.FromBackup {
			if l.outdatedTasks[id] != "" { // it may lack its agent until the report is applied
				continue
			}
			timeout = restoredReportTimeout
		}
		if !t.IsLive() || now.Sub(r.since) >= timeout {
			delete(l.reportRequests, id)
			continue
		}
		if !now.Before(r.next) {
			d.ReportRequests = append(d.ReportRequests, t)
			r.next = now.Add(reportRequestInterval)
		}
		d.wakeAt(r.next)
	}
}

// explainSilence adds to causes the tasks of a job whose executors have not responded to a request.
func (l *Leader) explainSilence(now time.Time, job fsm.Key, causes map[string]v1.Cause) {
	for t := range l.state.ActiveTasks(job) {
		r := l.reportRequests[t.ID]
		if r == nil || now.Sub(r.since) < reportRequestInterval || causes[t.ID].Code != "" {
			continue
		}
		if t.FromBackup && !t.AwaitsReport { // no watch has ended
			continue
		}
		causes[t.ID] = Causef(v1.CauseUnconfirmed, "the watch has ended, but the executor has not confirmed this status; %s may be down; unless it is reported lost, the watch passes at %s",
			t.Host, r.since.Add(fsm.ReportTimeout).UTC().Format(time.DateTime+" UTC"))
	}
}
