package fsm

import (
	"fmt"
	"slices"

	"github.com/dewarhq/dewar/scheduler/wording"
)

// Canaries are the first batch of an update. The update pauses after them until a user promotes
// them by resuming it, unless they all pass and auto_promote is set. That pause can last for hours,
// so a promotion checks their health again. The position "after the canaries" is Batch == 1 with
// Begun == 0.

// UnhealthyCanaries returns the canaries that keep a paused update from being resumed without
// force: those that are not ready, are being watched again after a failure, or have failed the
// update. It returns nil unless the update of the job waits for its canaries to be promoted.
func (s *State) UnhealthyCanaries(job *Job) []int {
	u := job.Update
	if s.Format < HealthFormat || u == nil || u.Status != ForwardPaused {
		return nil
	}
	c := job.UpdateConfig()
	if c.Canary == 0 || u.Batch != 1 || u.Begun > 0 {
		return nil
	}
	var unhealthy []int
	for _, i := range u.Started() {
		inst := s.Instances[Slot{job.Key, i}]
		canary := s.Tasks[inst.Task]
		if t := s.ServingTask(Slot{job.Key, i}); s.Format >= PacedFormat && t.Listed() && SameTasks(s.Config(t), job.Configs[u.Revision]) { // a drain may be moving it
			canary = t
		}
		failed := job.HasFailed(inst) && u.TooManyFailed(c.MaxFailures)
		if inst.Wanted != Runs {
			continue
		}
		hasPassed := !inst.IsInFlight() && s.MeetsWatchCondition(canary)
		unconfirmed := hasPassed && canary.Unconfirmed && s.Format >= UnknownFormat
		if failed || u.LosesHosts() || !hasPassed || unconfirmed {
			unhealthy = append(unhealthy, i)
		}
	}
	slices.Sort(unhealthy)
	return unhealthy
}

// TooManyFailed reports whether more instances have failed than max_failures and users allow.
func (u *Update) TooManyFailed(maxFailures int) bool { return u.Failed-u.Accepted > maxFailures }

// checkCanaries rejects the promotion of canaries that are not healthy.
func (s *State) checkCanaries(job *Job) *RejectedError {
	unhealthy := s.UnhealthyCanaries(job)
	if len(unhealthy) == 0 {
		return nil
	}
	subject := fmt.Sprintf("canary %s is", Slot{job.Key, unhealthy[0]})
	if more := len(unhealthy) - 1; more > 0 {
		subject = fmt.Sprintf("canary %s and %d more are", Slot{job.Key, unhealthy[0]}, more)
	}
	return reject(Conflict, `%s not healthy; run "dewar job rollback %s", or "dewar job promote --force %[2]s" to continue anyway`, subject, job.Key)
}

// acceptFailures lets the caller's copy of a paused update continue although instances have
// failed. Canaries that are being watched again count as failed, so that nothing waits for them.
func (ap *applier) acceptFailures(job *Job, u *Update) {
	for _, i := range ap.UnhealthyCanaries(job) {
		slot := Slot{job.Key, i}
		inst := *ap.Instances[slot]
		if !inst.IsInFlight() {
			continue
		}
		inst.Failures = job.UpdateConfig().MaxPerInstanceFailures + 1
		ap.Instances[slot] = &inst
		ap.clearUpdating(slot)
		u.InFlight--
		u.Failed++
	}
	if ap.Format >= FloorFormat {
		ap.failUnserving(job, u)
	}
	u.Accepted = u.Failed
	u.LostHosts = nil
}

// IsPausedAfterCanaries reports whether the scheduler, and not a user, has paused the job's update
// between its canaries and the next batch.
func (j *Job) IsPausedAfterCanaries() bool {
	u := j.Update
	if u == nil || u.Status != ForwardPaused || j.UpdateConfig().Canary == 0 {
		return false
	}
	return u.Batch == 1 && u.Begun == 0 && u.Steps[len(u.Steps)-1].By == ""
}

// canaryMessage returns why an update pauses after its canaries.
func (s *State) canaryMessage(key Key, failed bool) string {
	switch {
	case s.Format < WordingFormat && failed:
		return wording.CanaryFailed.Legacy
	case s.Format < WordingFormat:
		return wording.CanariesHealthy.Legacy
	case failed:
		return fmt.Sprintf(`a canary has failed; run "dewar update rollback %s" or "dewar update promote --force %[1]s"`, key)
	}
	return fmt.Sprintf(`canaries are healthy; run "dewar update promote %s" or "dewar update rollback %[1]s"`, key)
}

// onlyCanaries reports whether an update with no instance left has had nothing but its batch of canaries, and
// replaces at least one task. It must then still pause for their promotion before it ends.
func (u *Update) onlyCanaries(canaries int) bool {
	return u.Batch == 0 && u.Begun <= canaries && slices.ContainsFunc(u.Order, u.replaces)
}

// replaces reports whether an instance in Order runs both before and after the update.
func (u *Update) replaces(instance int) bool {
	return !u.Removes(instance) && u.PreviousRevision(instance) > 0
}
