package leader

import (
	"time"

	"github.com/dewarhq/dewar/internal/makemap"
	"github.com/dewarhq/dewar/scheduler/fsm"
)

// Some services know better than a count whether an instance may stop, for example while data is
// being replicated. Their sla_policy names a coordinator, an HTTP service that drains and sla_aware
// updates must ask first. The package does no I/O, so a Decision lists the requests, and the caller
// passes the responses back.

// CoordinatorRequest asks a job's coordinator whether a task may be stopped; see
// task.SLAPolicy.
type CoordinatorRequest struct {
	Task     *fsm.Task
	Config   *fsm.Config // the configuration that names the coordinator; the task's own may be older
	Deadline time.Time   // when the task is stopped regardless of the response; zero means never
}

const (
	coordinatorRetryInterval = time.Minute // before a denied or failed request is retried

	// permissionLifetime is short, because a permission refers to the job as it was at that moment.
	permissionLifetime = 10 * time.Second
)

// coordinators caches the responses of coordinators. A new leader repeats the requests.
type coordinators struct {
	inFlight map[fsm.Key]string   // by job, the ID of the task with an outstanding request
	allowed  map[string]time.Time // by task, when its permission expires
	denied   map[string]denial    // by task
}

func (c *coordinators) permits(now time.Time, t *fsm.Task) bool { return now.Before(c.allowed[t.ID]) }

type denial struct {
	reason  string
	retryAt time.Time
}

// queryCoordinator adds a CoordinatorRequest for one of the given tasks of a job. Each job has
// at most one outstanding request. It returns when a denied request is due again, or zero.
func (l *Leader) queryCoordinator(now time.Time, tasks []*fsm.Task, d *Decision) (retry time.Time) {
	for _, t := range tasks {
		if retryAt := l.coordinators.denied[t.ID].retryAt; now.Before(retryAt) {
			d.wakeAt(retryAt)
			retry = retryAt
		} else if l.coordinators.inFlight[t.Job] == "" {
			makemap.IfNil(&l.coordinators.inFlight)
			l.coordinators.inFlight[t.Job] = t.ID
			request := CoordinatorRequest{Task: t, Config: l.state.Jobs[t.Job].PolicyConfig()}
			if drain := l.state.Drains[t.Host]; drain != nil {
				request.Deadline = drain.Deadline
			}
			d.CoordinatorRequests = append(d.CoordinatorRequests, request)
		}
	}
	return retry
}

// needsCoordinator reports whether the job's coordinator must allow a task to be stopped. A task that
// is not ready may be a standby or a replica that is catching up, so only the coordinator can tell.
func needsCoordinator(s *fsm.State, t *fsm.Task) bool {
	return t != nil && t.Status == fsm.TaskRunning && s.Config(t).Job.Service && s.Jobs[t.Job].SLAPolicy().Coordinator != ""
}

// HandleCoordinatorResponse records the response to q. reason explains why the task may not be
// stopped, and is empty if it may.
func (l *Leader) HandleCoordinatorResponse(now time.Time, q CoordinatorRequest, reason string) {
	delete(l.coordinators.inFlight, q.Task.Job)
	l.reexamineRollouts()
	makemap.IfNil(&l.coordinators.allowed)
	makemap.IfNil(&l.coordinators.denied)
	delete(l.coordinators.denied, q.Task.ID)
	if reason == "" {
		l.coordinators.allowed[q.Task.ID] = now.Add(permissionLifetime)
	} else {
		l.coordinators.denied[q.Task.ID] = denial{reason, now.Add(coordinatorRetryInterval)}
	}
}
