package fsm

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/task"
)

// When a shared dependency fails, the liveness checks of all instances fail together, and
// restarting them all turns a partial outage into a full one. In a job with a restart_budget, an
// executor therefore asks for permission before it restarts a process or fails its task because of
// a liveness check:
//
//	report: waiting ──▶ Wait ──▶ RestartsReviewed ──▶ Wait.Granted ──▶ replies
//	report: granted ──▶ UsedGrant, until the instance has recovered
//
// An instance has a grant while one of its tasks has Wait.Granted or a UsedGrant. No more than
// max_unavailable instances are given one. A review also decides whether the waiting
// tasks stay listed: they are unlisted only if at least half of the instances are listed without
// them.
//
// The leader proposes a review whenever that would change something, and repeats the replies
// (leader/restart_budget.go). Only reviews and views examine a whole job.

// RestartsReviewed grants the requests of a job that its budget allows, and decides whether the
// waiting tasks are listed.
type RestartsReviewed struct {
	Job     Key      `json:"job"`
	Expired []string `json:"expired,omitempty"` // IDs of tasks whose grants can no longer be used

	// CannotRun lists the IDs of tasks that give up their UsedGrant, because their instances cannot run.
	CannotRun []string `json:"stranded,omitempty" since:"4"`
}

// RestartQueue describes the use of a job's restart budget.
type RestartQueue struct {
	MaxUnavailable int     // math.MaxInt if the job has no budget
	Grantees       []*Task // one task for each instance that has a grant, by instance
	Waiting        []*Task // tasks without a grant, in the order in which they get one

	// SharedCause points out that most instances fail the same check; otherwise it is empty.
	SharedCause string

	Granted []*Task // tasks with a grant that is not known to be used
	unlist  bool    // at least half of the instances are listed without the waiting tasks
}

// checkName identifies a check within a task.
type checkName struct{ process, check string }

// RestartQueue returns the use of a job's restart budget. Its cost is linear in the size of the job.
func (s *State) RestartQueue(job *Job) RestartQueue {
	var q RestartQueue
	wanted := 0
	listed := 0
	failing := map[checkName]int{}
	for i := range job.Size {
		inst := s.Instances[Slot{job.Key, i}]
		if inst.Wanted != Runs {
			continue
		}
		wanted++
		tasks := s.currentTasks(Slot{job.Key, i}, inst)
		if slices.ContainsFunc(tasks, func(t *Task) bool { return t.Listed() && !t.WaitsForRestart() }) {
			listed++
		}
		if check := q.addInstance(tasks); check != (checkName{}) {
			failing[check]++
		}
	}
	slices.SortFunc(q.Waiting, func(a, b *Task) int {
		return cmp.Or(a.Restart.Wait.Queued.Compare(b.Restart.Wait.Queued), a.Restart.Wait.Since.Compare(b.Restart.Wait.Since), cmp.Compare(a.Number, b.Number))
	})
	q.MaxUnavailable = job.maxUnavailable(wanted)
	q.unlist = 2*listed >= wanted
	for name, n := range failing {
		if n > 1 && 2*n > wanted { // true for at most one check
			q.SharedCause = fmt.Sprintf("%d of %d instances fail check %s; a shared dependency is the likely cause", n, wanted, name.check)
		}
	}
	return q
}

// currentTasks returns the tasks that stand for a wanted instance, as opposed to duplicates and
// those that a user or an update has replaced. Its newest task does until it has a replacement,
// even if it has exited.
func (s *State) currentTasks(slot Slot, inst *Instance) []*Task {
	tasks := slices.DeleteFunc(s.ActiveTasksOf(slot), func(t *Task) bool { return t.KillReason != "" })
	if t := s.Tasks[inst.Task]; t != nil && t.Number >= inst.First && !slices.Contains(tasks, t) {
		tasks = append(tasks, t)
	}
	return tasks
}

// addInstance adds the tasks of one instance, and returns the check that it fails, if any.
func (q *RestartQueue) addInstance(tasks []*Task) (failing checkName) {
	var grantee *Task
	for _, t := range tasks {
		h := t.RestartState()
		request := t.RestartRequest()
		if !h.UsedGrant.Since.IsZero() {
			grantee = t
			if t.IsLive() && t.Health != nil && t.Health.Fails(h.UsedGrant.Process, h.UsedGrant.Check) {
				failing = checkName{h.UsedGrant.Process, h.UsedGrant.Check}
			}
		}
		switch {
		case h.Wait.Granted:
			grantee = cmp.Or(grantee, t)
			q.Granted = append(q.Granted, t)
		case t.WaitsForRestart():
			q.Waiting = append(q.Waiting, t)
		default:
			continue
		}
		failing = checkName{request.Process, request.Check}
	}
	if grantee != nil {
		q.Grantees = append(q.Grantees, grantee)
	}
	return failing
}

// maxUnavailable returns how many of a job's instances may have a grant. If the job
// has no budget, the newest revision that has one governs the tasks that still ask.
func (j *Job) maxUnavailable(wanted int) int {
	budget := j.PolicyConfig().Job.RestartBudget
	newest := 0
	if budget != nil {
		return budget.MaxUnavailable.Of(wanted)
	}
	for revision, c := range j.Configs {
		if c.Job.RestartBudget != nil && revision > newest {
			budget = c.Job.RestartBudget
			newest = revision
		}
	}
	if budget == nil {
		return math.MaxInt
	}
	return budget.MaxUnavailable.Of(wanted)
}

// Grantable returns the waiting tasks that get a grant now. An instance that has a grant
// may restart again.
func (q *RestartQueue) Grantable() (tasks []*Task) {
	hasGrant := map[int]bool{}
	for _, t := range q.Grantees {
		hasGrant[t.Instance] = true
	}
	for _, t := range q.Waiting {
		if hasGrant[t.Instance] || len(hasGrant) < q.MaxUnavailable {
			hasGrant[t.Instance] = true
			tasks = append(tasks, t)
		}
	}
	return tasks
}

// Mislisted returns the waiting tasks whose listing is undecided or outdated.
func (q *RestartQueue) Mislisted() []*Task {
	return slices.DeleteFunc(slices.Concat(q.Granted, q.Waiting), func(t *Task) bool {
		return t.Restart.Wait.Reviewed && t.Restart.Wait.Unlisted == q.unlist
	})
}

func (ap *applier) reviewRestarts(r *RestartsReviewed) *RejectedError {
	job := ap.Jobs[r.Job]
	if job == nil {
		return reject(Missing, "job %s not found", task.Quote(string(r.Job)))
	}
	for _, id := range r.Expired {
		if t := ap.Tasks[id]; t.RestartState().Wait.Granted && t.Job == r.Job {
			// It goes to the back of the queue, so that an executor that gets no messages does not block the others.
			ap.changeWait(t, func(w *RestartWait) {
				w.Granted = false
				w.Queued = ap.now
			})
			ap.recordRestartChange(t, RestartExpired, "did not use its permission to restart in time")
		}
	}
	for _, id := range r.CannotRun {
		if old := ap.Tasks[id]; !old.RestartState().UsedGrant.Since.IsZero() && old.Job == r.Job {
			t := *old
			h := old.RestartState()
			h.UsedGrant = UsedGrant{}
			t.setRestartState(h)
			ap.putTask(id, &t)
			ap.recordRestartChange(&t, RestartWithdrawn, "has released the restart budget, because the host of its volume is drained or unreachable")
		}
	}
	q := ap.RestartQueue(job)
	for _, t := range q.Mislisted() {
		ap.changeWait(t, func(w *RestartWait) {
			w.Reviewed = true
			w.Unlisted = q.unlist
		})
		ap.recordRestartChange(t, RestartWaiting, "fails check %s and is waiting for permission to restart; %s", t.RestartRequest().Check, q.describeListing(t))
	}
	for _, t := range q.Grantable() {
		ap.changeWait(t, func(w *RestartWait) { w.Granted = true })
		ap.recordRestartChange(t, RestartGranted, "may restart after waiting for %v", ap.now.Sub(t.Restart.Wait.Since).Round(time.Second))
	}
	return nil
}

// describeListing returns what the review means for a waiting task in service discovery, followed
// by the shared cause, if any.
func (q *RestartQueue) describeListing(t *Task) string {
	listing := "it stays listed, because fewer than half of the instances would be listed otherwise"
	switch {
	case !t.Health.Listed && !t.RestartRequest().Unlisted: // for example, it has never been ready
		listing = "it is not listed"
	case q.unlist:
		listing = "it is no longer listed"
	}
	return strings.TrimSuffix(listing+"; "+q.SharedCause, "; ")
}

// changeWait stores a task with a changed Wait.
func (ap *applier) changeWait(of *Task, change func(*RestartWait)) {
	old := ap.Tasks[of.ID]
	t := *old
	h := old.RestartState()
	change(&h.Wait)
	t.setRestartState(h)
	if t.Listed() != old.Listed() {
		ap.saveTask(&t)
	} else {
		ap.putTask(t.ID, &t)
	}
}

// waitingFirst reorders the instances of a rolling restart so that those that are waiting for
// permission to restart come first.
func (s *State) waitingFirst(key Key, instances []int) {
	rank := func(i int) int {
		if s.Tasks[s.Instances[Slot{key, i}].Task].WaitsForRestart() {
			return 0
		}
		return 1
	}
	slices.SortStableFunc(instances, func(a, b int) int { return rank(a) - rank(b) })
}
