package fsm

import (
	"maps"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/cron"
	"github.com/dewarhq/dewar/internal/makemap"
	"github.com/dewarhq/dewar/scheduler/timing"
)

// A broken host fails tasks quickly, so it always has free resources and attracts more of them. The
// scheduler must learn to avoid it, without blaming a good host for a job that fails everywhere.
// Apply records failures in this file, and the leader draws conclusions in leader/avoided.go. There are
// four records:
//
//	Instance.Avoid            the agent of the instance's last failure
//	JobFailures.Task, Until   the job's latest failure on an agent, and its expiry
//	JobFailures.Count, Last   how often the job has recently failed there
//	Agent.Failures, Avoided   how many jobs the agent itself has recently failed
//
// Only the last one affects other jobs. It counts agent faults, which are exits with
// Reported.HostFault.
//
// A trial is a task that runs on an agent after its job's failure there has expired.

const (
	AvoidThreshold     = 3               // jobs with an agent fault before all avoid the agent; see also shunnedAgents
	AvoidDuration      = 5 * time.Minute // from the last such failure
	longAvoidDuration  = 24 * time.Hour  // replaces it if another failure would cost a run or an update
	maxAvoidDoublings  = 3
	FailureDedupWindow = 10 * time.Second // failures within this time count as one
	FailureRetention   = 10 * time.Minute
	maxFailedOn        = 8 // length of Instance.FailedOn
)

// JobFailures are the recent failures of one job on one agent.
type JobFailures struct {
	// Count is the number of failures that point to this agent, each within FailureRetention of the
	// one before; see recordFailure. The success of a batch task resets it.
	Count int `json:"count,omitempty"`

	Last       time.Time `json:"last,omitzero"`        // time of the last of them
	AgentFault time.Time `json:"agent_fault,omitzero"` // when the agent last lost, or could not start, a task of the job

	// Task is the ID of the job's last task that failed on the agent. Once that task has left the
	// history, Until and Repeats no longer apply.
	Task string `json:"task,omitempty" since:"7"`

	Until   time.Time `json:"until,omitzero" since:"7"`    // when that failure expires
	Repeats int       `json:"repeats,omitempty" since:"7"` // failures that have confirmed an earlier one; see rememberFailure
}

// FailuresOn returns the record of a job on an agent, and the task that it names, or nil.
func (s *State) FailuresOn(agent string, job Key) (JobFailures, *Task) {
	f := s.CopyAgent(agent).Jobs[job]
	return f, s.Tasks[f.Task]
}

// recordFailure records that t has failed on its agent. inst is the caller's copy of its instance.
//
// Every failure of a job that can change hosts sets Instance.Avoid and is remembered. For a
// service, it raises JobFailures.Count only if there is evidence against the agent, and at most
// once per FailureDedupWindow, because one incident can fail many tasks. For a batch job, each task
// counts that fails within FailureDedupWindow of its start.
//
// A job that is pinned by instances: all, a writable host mount or storage cannot move, so it
// ignores its own failures.
func (ap *applier) recordFailure(inst *Instance, t *Task, agentFault bool) {
	if ap.Format < JobFailuresFormat {
		ap.recordFailureFormat2(inst, t, agentFault)
		return
	}
	if t.Agent == "" {
		return
	}
	movable := ap.Config(t).Job.PinnedBy() == ""
	if movable {
		inst.Avoid = t.Agent
		ap.addFailedOn(inst, t.Agent)
	}
	ap.rememberFailure(t, t.Agent, AvoidDuration)
	a := ap.CopyAgent(t.Agent)
	failures := a.Jobs[t.Job]
	// A job that runs nowhere else probably fails everywhere.
	pointsToAgent := movable && (agentFault || ap.wasRejected(t) || ap.runsElsewhere(t))
	forJob := pointsToAgent && ap.now.Sub(failures.Last) >= FailureDedupWindow
	if ap.Format >= FailureExpiryFormat && !ap.Config(t).Job.Service { // a sick host fails a backlog within seconds
		forJob = t.Status == TaskFailed && (t.Ran.IsZero() || ap.now.Sub(t.Ran) < FailureDedupWindow)
	}
	forAll := agentFault && ap.now.Sub(a.Last) >= FailureDedupWindow
	if !forJob && !forAll {
		return
	}
	if forJob {
		if !ap.isRecent(failures.Last) {
			failures.Count = 0
		}
		failures.Count++
		failures.Last = ap.now
	}
	if forAll {
		failures.AgentFault = ap.now
	}
	ap.saveJobFailures(t.Agent, t.Job, failures)
	if forAll {
		ap.countAgentFault(t)
	}
}

// rememberFailure makes t the last failure of its job on an agent, and counts it in Repeats if it
// confirms the previous one.
//
// For a service, the failure expires after period. It confirms an unexpired failure of another
// instance. For a batch job, batchAvoidDuration replaces period, and a failure confirms an expired
// one: the trial has failed.
func (ap *applier) rememberFailure(t *Task, agent string, period time.Duration) {
	job := &ap.Config(t).Job
	if ap.Format < FailureExpiryFormat || ap.Agents[agent] == nil || job.PinnedBy() != "" {
		return
	}
	f, last := ap.FailuresOn(agent, t.Job)
	switch expired := !ap.now.Before(f.Until); {
	case last == nil, job.Service && expired:
		f = JobFailures{Count: f.Count, Last: f.Last, AgentFault: f.AgentFault}
	case expired, job.Service && last.Instance != t.Instance:
		f.Repeats++
	}
	if !job.Service {
		period = batchAvoidDuration(job.CronSchedule, f.Repeats, ap.now)
	}
	f.Task = t.ID
	f.Until = timing.Later(f.Until, ap.now.Add(period))
	ap.saveJobFailures(agent, t.Job, f)
}

// batchAvoidDuration returns how long a batch job avoids an agent after a failure: a day, or long
// enough to cover the next two scheduled runs if that is longer. Both double with each repeat, up
// to maxAvoidDoublings times. It reads the schedule in UTC, because nodes may have different time
// zone rules.
func batchAvoidDuration(cronSchedule string, repeats int, now time.Time) time.Duration {
	days := 1 << min(repeats, maxAvoidDoublings)
	trial := now
	if schedule, err := cron.Parse(cronSchedule, ""); err == nil { // otherwise the job has none
		for range 2*days + 1 {
			trial = schedule.Next(trial)
		}
	}
	return max(time.Duration(days)*longAvoidDuration, trial.Sub(now))
}

// recordSuccess records that a batch task has succeeded. That resets the job's Count on its agent.
// It also deletes the remembered failure, unless the task was already running when that occurred.
func (ap *applier) recordSuccess(t *Task) {
	f, failed := ap.FailuresOn(t.Agent, t.Job)
	if ap.Format < FailureExpiryFormat || (failed == nil && f.Count == 0) {
		return
	}
	f.Count = 0
	if failed == nil || !t.Ran.Before(failed.Since()) {
		f = JobFailures{AgentFault: f.AgentFault}
	}
	ap.saveJobFailures(t.Agent, t.Job, f)
}

// isRememberedFailure reports whether the history must retain a batch task because JobFailures.Task
// names it. It is retained for twice the time from its exit to JobFailures.Until, so that a failed
// trial can still count as a repeat.
func (ap *applier) isRememberedFailure(t *Task) bool {
	f, _ := ap.FailuresOn(t.Agent, t.Job)
	return f.Task == t.ID && !ap.Config(t).Job.Service && ap.now.Sub(f.Until) < f.Until.Sub(t.Since())
}

// saveJobFailures stores the record of a job on an agent, and deletes the agent's records that no
// longer have any effect.
func (ap *applier) saveJobFailures(agent string, job Key, f JobFailures) {
	a := ap.CopyAgent(agent)
	a.Jobs = maps.Clone(a.Jobs)
	makemap.IfNil(&a.Jobs)
	maps.DeleteFunc(a.Jobs, func(_ Key, j JobFailures) bool {
		return !ap.isRecent(j.Last) && !ap.isRecent(j.AgentFault) && ap.Tasks[j.Task] == nil
	})
	a.Jobs[job] = f
	ap.saveFailures(&a)
}

// keepsFailedOn reports whether Instance.FailedOn lasts until the instance succeeds on that agent.
// That is so only for batch jobs in format 6.
func (s *State) keepsFailedOn(c *Config) bool { return s.Format == HostFaultFormat && !c.Job.Service }

// addFailedOn makes an agent the latest entry of FailedOn in a copy of an instance, if the format has that.
func (ap *applier) addFailedOn(inst *Instance, agent string) {
	if ap.Format < FailureExpiryFormat {
		inst.removeFailedOn(agent)
		inst.FailedOn = append(inst.FailedOn[max(0, len(inst.FailedOn)-maxFailedOn+1):], agent)
	}
}

func (inst *Instance) removeFailedOn(agent string) {
	inst.FailedOn = slices.DeleteFunc(slices.Clone(inst.FailedOn), func(id string) bool { return id == agent })
}

func (ap *applier) isRecent(failure time.Time) bool { return ap.now.Sub(failure) < FailureRetention }

// countAgentFault makes all jobs avoid an agent that has failed tasks of enough different jobs.
// One job is never enough, because an invalid image or user looks the same as a broken agent.
func (ap *applier) countAgentFault(t *Task) {
	a := ap.CopyAgent(t.Agent)
	a.Failures = 0
	a.Last = ap.now
	a.Why = describeFailure(t)
	for _, j := range a.Jobs {
		if ap.isRecent(j.AgentFault) {
			a.Failures++
		}
	}
	if a.Failures >= AvoidThreshold {
		a.Avoided = ap.now.Add(AvoidDuration)
	}
	ap.saveFailures(&a)
}

// recordFailureFormat2 is recordFailure for formats 1 and 2, in which the failures of any job
// count against the agent for all jobs.
func (ap *applier) recordFailureFormat2(inst *Instance, t *Task, agentFault bool) {
	if t.Agent == "" {
		return
	}
	if !agentFault && !ap.runsElsewhere(t) {
		return
	}
	inst.Avoid = t.Agent
	a := ap.CopyAgent(t.Agent)
	if a.Failures > 0 && ap.now.Sub(a.Last) < FailureDedupWindow {
		return
	}
	if !ap.isRecent(a.Last) {
		a.Failures = 0
	}
	a.Failures++
	a.Last = ap.now
	a.Why = describeFailure(t)
	if a.Failures >= AvoidThreshold {
		a.Avoided = ap.now.Add(min(InitialBackoff<<min(a.Failures-AvoidThreshold, 8), MaxBackoff))
	}
	ap.saveFailures(&a)
}

func describeFailure(t *Task) string {
	return t.ID + ": " + string(t.Status) + " " + t.Events[len(t.Events)-1].Message
}

// saveFailures stores an agent whose failures have changed.
func (ap *applier) saveFailures(a *Agent) {
	ap.Agents[a.ID] = a
	ap.delta.Failures = append(ap.delta.Failures, a)
}

// resetAgentFailures discards the failures that were counted by the rules of formats 1 and 2.
func (ap *applier) resetAgentFailures() {
	for id, old := range ap.Agents {
		if old.Failures > 0 {
			a := *old
			a.Failures = 0
			a.Last = time.Time{}
			a.Avoided = time.Time{}
			a.Why = ""
			ap.Agents[id] = &a
		}
	}
}

// shiftFailures returns a copy of jobs with all times moved by d.
func shiftFailures(jobs map[Key]JobFailures, d time.Duration) map[Key]JobFailures {
	jobs = maps.Clone(jobs)
	for key, j := range jobs {
		j.Last = shiftTime(j.Last, d)
		j.AgentFault = shiftTime(j.AgentFault, d)
		j.Until = shiftTime(j.Until, d)
		jobs[key] = j
	}
	return jobs
}
