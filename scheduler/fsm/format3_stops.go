package fsm

import (
	"fmt"
	"time"

	"github.com/dewarhq/dewar/scheduler/timing"
)

// Up to format 3, Apply itself decides which tasks may stop. This file and format3_updates.go keep
// those rules so that stored logs replay to the same State. They must not change; see leader/stop_rule.go
// for the current rule.

// checkMoveFormat3 rejects the move of a task before the deadline of its drain.
func (s *State) checkMoveFormat3(t *Task, now time.Time, permitted bool) *RejectedError {
	job := s.Jobs[t.Job]
	if s.Format >= PacedFormat || !s.isProtected(t) {
		return nil
	}
	spare := s.spareInstances(job, now)
	if !t.Ready() {
		spare = s.spareListed(job)
	}
	if spare <= s.drainReserve(job) {
		return reject(Conflict, "too few instances of %s are ready to move task %s", t.Job, t.ID)
	}
	if job.SLAPolicy().Coordinator != "" && !permitted {
		return reject(Conflict, "the coordinator of %s has not allowed task %s to be moved", t.Job, t.ID)
	}
	return nil
}

// mayPreemptFormat3 reports whether the tasks may be preempted together.
func (s *State) mayPreemptFormat3(victims []string, now time.Time) bool {
	taken := map[Key]int{}
	for _, id := range victims {
		t := s.Tasks[id]
		if t.Status == TaskKilling {
			return false
		}
		if t.Ready() && s.Config(t).Job.Service && s.Instances[t.Slot()].Task == t.ID {
			taken[t.Job]++
		}
	}
	for key, n := range taken {
		if job := s.Jobs[key]; job.HasExplicitSLA() && n > s.spareInstances(job, now) {
			return false
		}
	}
	return true
}

// spareListed is spareInstances for listed instances.
func (s *State) spareListed(job *Job) int {
	needed, _ := s.requiredInstances(job)
	spare := -needed
	for i := range job.Size {
		inst := s.Instances[Slot{job.Key, i}]
		if t := s.Tasks[inst.Task]; t.Listed() && t.Number >= inst.First {
			spare++
		}
	}
	return spare
}

// spareInstances returns how many ready instances of a job its sla_policy allows to be stopped
// now. The result is negative while too few are ready.
func (s *State) spareInstances(job *Job, now time.Time) int {
	needed, _ := s.requiredInstances(job)
	spare := -needed
	minAge := time.Duration(job.SLAPolicy().Duration)
	if index := s.jobs[job.Key]; index != nil {
		spare += index.ready
	}
	for i := 0; minAge > 0 && i < job.Size; i++ {
		if t := s.Tasks[s.Instances[Slot{job.Key, i}].Task]; t.Ready() && now.Sub(t.Since()) < minAge {
			spare--
		}
	}
	return spare
}

// nextMaturity returns when the next instance of a job will have been ready for the given
// duration, or zero if all ready instances already have.
func (s *State) nextMaturity(job *Job, now time.Time, after time.Duration) (next time.Time) {
	for i := range job.Size {
		t := s.Tasks[s.Instances[Slot{job.Key, i}].Task]
		if !t.Ready() {
			continue
		}
		if at := t.Since().Add(after); at.After(now) {
			next = timing.FirstDeadline(next, at)
		}
	}
	return next
}

// requiredInstances returns how many instances of a job must be ready, and how many are wanted.
func (s *State) requiredInstances(job *Job) (needed, wanted int) {
	if index := s.jobs[job.Key]; index != nil {
		wanted = index.wanted
	}
	policy := job.SLAPolicy()
	return policy.MinAvailable(wanted), wanted
}

// drainReserve returns how many instances a drain must leave ready in addition to
// requiredInstances, which always allows one instance to be down so that an update can proceed.
// A drain without overlap honors a count that allows none, until its deadline.
func (s *State) drainReserve(job *Job) int {
	needed, wanted := s.requiredInstances(job)
	if s.Format < HealthFormat || job.drainOverlaps() || job.SLAPolicy().Count < wanted {
		return 0
	}
	return wanted - needed
}

// explainShortage explains why no ready instance of a job may be stopped now, or returns "" if
// one may.
func (s *State) explainShortage(job *Job, now time.Time) string {
	spare := s.spareInstances(job, now)
	if spare > 0 {
		return ""
	}
	needed, wanted := s.requiredInstances(job)
	policy := job.SLAPolicy()
	rule := ""
	duration := ""
	switch {
	case job.PolicyConfig().Job.SLA == nil:
		rule = fmt.Sprintf("the default sla_policy (percentage: %v)", policy.Percentage)
	case policy.Percentage > 0:
		rule = fmt.Sprintf("the sla_policy (percentage: %v)", policy.Percentage)
	default:
		rule = fmt.Sprintf("the sla_policy (count: %d)", policy.Count)
	}
	if policy.Duration > 0 {
		duration = fmt.Sprintf(" for %s", policy.Duration)
	}
	return fmt.Sprintf("%s requires %d of %d instances to be ready%s (ready: %d)", rule, needed, wanted, duration, needed+spare)
}

// legacyShortage is explainShortage in the wording that formats 1 and 2 store.
func (s *State) legacyShortage(job *Job, now time.Time) string {
	needed, wanted := s.requiredInstances(job)
	ready := needed + s.spareInstances(job, now)
	policy := job.SLAPolicy()
	rule := fmt.Sprintf("its sla_policy, count: %d,", policy.Count)
	switch {
	case job.PolicyConfig().Job.SLA == nil:
		rule = fmt.Sprintf("the default sla_policy, percentage: %v,", policy.Percentage)
	case policy.Percentage > 0:
		rule = fmt.Sprintf("its sla_policy, percentage: %v,", policy.Percentage)
	}
	duration := ""
	verb := "are"
	if policy.Duration > 0 {
		duration = fmt.Sprintf(" for %s", policy.Duration)
	}
	if ready == 1 {
		verb = "is"
	}
	return fmt.Sprintf("%s wants %d of %d instances RUNNING%s, and %d %s", rule, needed, wanted, duration, ready, verb)
}
