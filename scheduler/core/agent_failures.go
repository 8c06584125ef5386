package core

import (
	"maps"
	"slices"
	"time"
)

// Failures are recorded at three levels, each of which only changes the order in which agents
// are tried (avoided.go):
//
//	instance   the agents on which its last tasks failed (Instance.FailedOn)
//	job        an agent that could not run it, or on which it failed while it ran elsewhere (Agent.Jobs)
//	all jobs   an agent that lost, or could not start, tasks of several jobs (Agent.Avoided)

// hostFaultFormat is the first format in which an instance remembers its failures beyond a run or an
// update, and in which a host that is lost or cannot start a task does not fail an update.
const hostFaultFormat = 6

const (
	avoidThreshold     = 3                // jobs with an agent fault before all avoid the agent; see also shunnedAgents
	avoidDuration      = 5 * time.Minute  // from the last such failure
	failureDedupWindow = 10 * time.Second // failures within this time count as one
	failureRetention   = 10 * time.Minute
	maxFailedOn        = 8 // length of Instance.FailedOn
)

// JobFailures are the recent failures of one job on one agent.
type JobFailures struct {
	Count      int       `json:"count,omitempty"`      // each within failureRetention of the one before
	Last       time.Time `json:"last,omitzero"`        // time of the last of them
	AgentFault time.Time `json:"agent_fault,omitzero"` // when the agent last lost, or could not start, a task of the job
}

// avoidedUntil returns until when the job avoids the agent; zero if it does not.
func (j JobFailures) avoidedUntil() time.Time {
	if j.Count == 0 {
		return time.Time{}
	}
	return j.Last.Add(avoidDuration)
}

// recordFailure records that t failed after a short run, or because of its agent.
func (ap *applier) recordFailure(inst *Instance, t *Task, agentFault bool) {
	if ap.Format < 3 {
		ap.recordFailureFormat2(inst, t, agentFault)
		return
	}
	if t.Agent == "" {
		return
	}
	movable := ap.Config(t).Job.PinnedBy() == ""
	if movable {
		inst.Avoid = t.Agent
		inst.addFailedOn(t.Agent)
	}
	a := ap.copyAgent(t.Agent)
	failures := a.Jobs[t.Job]
	// A job that runs nowhere else probably fails everywhere.
	forJob := movable && (agentFault || ap.wasRejected(t) || ap.runsElsewhere(t)) && ap.now.Sub(failures.Last) >= failureDedupWindow
	forAll := agentFault && ap.now.Sub(a.Last) >= failureDedupWindow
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
	a.Jobs = maps.Clone(a.Jobs)
	initMap(&a.Jobs)
	maps.DeleteFunc(a.Jobs, func(_ Key, j JobFailures) bool { return !ap.isRecent(j.Last) && !ap.isRecent(j.AgentFault) })
	a.Jobs[t.Job] = failures
	if forAll {
		ap.countAgentFault(&a, t)
	}
	ap.saveFailures(&a)
}

// keepsFailedOn reports whether an instance remembers a failure until it succeeds on that agent, because
// forgetting could cost a run. A service forgets after a long run or a restart, so that it spreads again.
func (s *State) keepsFailedOn(c *Config) bool { return s.Format >= hostFaultFormat && !c.Job.Service }

// addFailedOn makes an agent the latest entry of FailedOn in a copy of an instance.
func (inst *Instance) addFailedOn(agent string) {
	inst.removeFailedOn(agent)
	inst.FailedOn = append(inst.FailedOn[max(0, len(inst.FailedOn)-maxFailedOn+1):], agent)
}

func (inst *Instance) removeFailedOn(agent string) {
	inst.FailedOn = slices.DeleteFunc(slices.Clone(inst.FailedOn), func(id string) bool { return id == agent })
}

func (ap *applier) isRecent(failure time.Time) bool { return ap.now.Sub(failure) < failureRetention }

// countAgentFault makes all jobs avoid an agent that has failed tasks of enough different jobs.
// One job is never enough, because an invalid image or user looks the same as a broken agent.
func (ap *applier) countAgentFault(a *Agent, t *Task) {
	a.Failures, a.Last, a.Why = 0, ap.now, describeFailure(t)
	for _, j := range a.Jobs {
		if ap.isRecent(j.AgentFault) {
			a.Failures++
		}
	}
	if a.Failures >= avoidThreshold {
		a.Avoided = ap.now.Add(avoidDuration)
	}
}

// recordFailureFormat2 is recordFailure for formats 1 and 2, in which the failures of any job
// count against the agent for all jobs.
func (ap *applier) recordFailureFormat2(inst *Instance, t *Task, agentFault bool) {
	if t.Agent == "" || !agentFault && !ap.runsElsewhere(t) {
		return
	}
	inst.Avoid = t.Agent
	a := ap.copyAgent(t.Agent)
	if a.Failures > 0 && ap.now.Sub(a.Last) < failureDedupWindow {
		return
	}
	if !ap.isRecent(a.Last) {
		a.Failures = 0
	}
	a.Failures++
	a.Last, a.Why = ap.now, describeFailure(t)
	if a.Failures >= avoidThreshold {
		a.Avoided = ap.now.Add(min(initialBackoff<<min(a.Failures-avoidThreshold, 8), maxBackoff))
	}
	ap.saveFailures(&a)
}

func describeFailure(t *Task) string {
	return t.ID + ": " + string(t.Status) + " " + t.Events[len(t.Events)-1].Message
}

// saveFailures stores an agent whose failures have changed, and tells the leader.
func (ap *applier) saveFailures(a *Agent) {
	ap.Agents[a.ID] = a
	if ap.leader != nil {
		ap.leader.avoided.add(a)
	}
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
		j.Last, j.AgentFault = shiftTime(j.Last, d), shiftTime(j.AgentFault, d)
		jobs[key] = j
	}
	return jobs
}
