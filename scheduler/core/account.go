package core

import (
	"slices"
	"strings"
	"time"
)

const (
	shortRun     = 5 * time.Minute  // a run of at least this length counts as successful
	firstPause   = 30 * time.Second // back-off after the second short run in a row
	longestPause = 5 * time.Minute

	avoidAfter    = 3                // an agent is avoided after this many failures in a row
	sameFailure   = 10 * time.Second // failures within this time count as one
	failureMemory = 10 * time.Minute
)

// notLaunched lists the reasons that Mesos gives for the loss of a task that was never
// launched: its offers were no longer valid, or the call never reached the master.
var notLaunched = []string{"REASON_INVALID_OFFERS", "REASON_RECONCILIATION"}

// taskEnded updates an instance after its task t has ended: its back-off, the agent that it
// avoids, and whether it is done. was is the previous status of t. An end that we
// requested is no failure, and the end of a task that has been replaced changes nothing.
// One exception: when any task of a job that is no service has succeeded, its instance is
// done.
func (f *fold) taskEnded(t *Task, was Status, r Reported) {
	old := f.Instances[t.Slot()]
	if old == nil {
		return
	}
	inst := *old
	service := f.Config(t).Job.Service
	switch {
	case t.Status == TaskFinished && !service && t.Number >= inst.First && inst.Wanted == Runs:
		inst.Wanted, inst.Task = Done, t.ID
	case t.ID != inst.Task || !was.Active():
		return
	default:
		inst.After, inst.Avoid = time.Time{}, ""
		if t.Doomed == "" || t.Doomed == silent {
			failures := inst.Failures
			if own := f.attributeEnd(&inst, t, was, r); own && !inst.Updating.IsZero() {
				inst.Failures, inst.Updating = failures+1, f.now
				f.noteFailure(t, strings.TrimSuffix(string(t.Status)+": "+r.Message, ": "), r.Stderr)
			}
		}
		if most := f.Config(t).Job.MaxTaskFailures; !service && most > 0 && inst.Failures >= most && inst.Wanted == Runs {
			inst.Wanted = Done
		}
	}
	f.Instances[t.Slot()] = &inst
}

// attributeEnd reports whether an end that nobody requested was caused by the task, not by its
// agent, or by an executor that could not be started. The instance has to wait after a short
// run, unless its agent was the cause.
func (f *fold) attributeEnd(inst *Instance, t *Task, was Status, r Reported) (own bool) {
	well := !t.Ran.IsZero() && f.now.Sub(t.Ran) >= shortRun
	if well {
		inst.Short = 0
	}
	switch {
	case t.Status == TaskKilled || was == TaskPartitioned && r.Machine: // caused by an operator or by the network
		return false
	case was == TaskAssigned && slices.Contains(notLaunched, r.Reason):
		return false
	case r.Machine:
		inst.Avoid = t.Agent
		if t.Status == TaskFailed && t.Ran.IsZero() { // the executor is missing, perhaps on every agent
			f.backOff(inst, t)
		}
	case !well:
		f.backOff(inst, t)
		if t.Status == TaskFailed && f.runsElsewhere(t) {
			inst.Avoid = t.Agent
		}
	}
	if t.Status == TaskFailed && !r.Machine {
		inst.Failures++
	}
	if inst.Avoid != "" {
		f.countFailure(t)
	}
	return !r.Machine || t.Status == TaskFailed && t.Ran.IsZero()
}

// backOff counts a short run and sets the back-off.
func (f *fold) backOff(inst *Instance, t *Task) {
	inst.Short++
	inst.After = f.now.Add(pause(inst.Short, t.Number))
}

// pause returns the back-off after this many short runs in a row: 0, 30 s, and then twice
// as long each time, up to 5 minutes. Up to a quarter is taken off, depending on the
// task's number, so that tasks that ended together do not start together.
func pause(short int, number uint64) time.Duration {
	if short < 2 {
		return 0
	}
	d := min(firstPause<<min(short-2, 8), longestPause)
	return d - time.Duration(scatter(number)%uint64(d/4))
}

// runsElsewhere reports whether the job of t runs on an agent other than that of t. If
// so, the agent of t may be the cause of its failure.
func (f *fold) runsElsewhere(t *Task) bool {
	if f.Jobs[t.Job].Update != nil {
		return f.versionRunsElsewhere(t)
	}
	running := f.jobs[t.Job].running
	_, here := running[t.Agent]
	return len(running) > 1 || len(running) == 1 && !here
}

// countFailure counts a failure against the agent of t, and avoids the agent after avoidAfter
// of them.
func (f *fold) countFailure(t *Task) {
	a := f.agent(t.Agent)
	since := f.now.Sub(a.Last)
	if a.Failures > 0 && since < sameFailure {
		return
	}
	if since >= failureMemory {
		a.Failures = 0
	}
	a.Failures, a.Last = a.Failures+1, f.now
	a.Why = t.ID + ": " + string(t.Status) + " " + t.Events[len(t.Events)-1].Message
	f.Agents[a.ID] = &a
	if a.Failures < avoidAfter {
		return
	}
	a.Avoided = f.now.Add(min(firstPause<<min(a.Failures-avoidAfter, 8), longestPause))
	if f.leader != nil {
		f.leader.avoided.add(&a)
	}
}

// agent returns a copy of the agent with this id, or a new one.
func (f *fold) agent(id string) Agent {
	if a := f.Agents[id]; a != nil {
		return *a
	}
	return Agent{ID: id}
}
