package machine

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/dewarhq/dewar/task"
)

// Some programs need notice before a signal, so that they can leave a load balancer or finish
// their work. There are two mechanisms for that.
//
// Lifecycle calls belong to the task. They are made in CLEANING, whatever has ended the ordinary
// plan, as long as a process is alive:
//
//	Cleaning ─▶ withdraw the ─▶ POST graceful ─▶ POST shutdown ─▶ CallsDone ─▶ stops
//	            announcement    shutdown
//
// The announcement is the task's entry in ZooKeeper. If the calls are skipped, the executor
// removes it when the task has ended. Error messages say "lifecycle request" for a call.
//
// Each call is optional. A POST is Delivered, so that a process may act on it, unless it could not
// be sent or the status was 404, 405 or 501. Any other status counts, and so does a missing
// response. After such a call, the machine waits until the configured time has passed since the
// call began, or until no process is alive. After any other, it continues at once. No stop begins
// before CallsDone, although one that began earlier takes its course. A run that exits during the
// calls has not been stopped, so its exit status counts.
//
// A pre_stop hook belongs to a process. It precedes the stop signal of a RUNNING run, whatever the
// cause of the stop; a run that is killed without that signal gets no hook. From the hook's
// beginning, the run counts as being stopped, and the signal follows even if the cause goes away.
// stop_timeout begins with the signal.
//
// All of this must fit before the stop deadline. task.Validate compares finalization_wait with the
// calls and the longest process.stopTime, but a kill of the task can have a shorter grace period.
// Each part then gets only a share of the remaining time, so that a slow hook cannot use up the
// time for the signals; see shareDeadline.

// inPreStop reports whether the run's pre_stop has begun and its stop signal has not been
// decided on yet.
func (r *Run) inPreStop() bool {
	signaled := r.Stop != nil || r.Kill != ""
	return r.Live() && r.PreStop != nil && !signaled
}

// beingStopped reports whether the run's pre_stop, stop signal or kill has been decided on.
func (r *Run) beingStopped() bool { return r.PreStop != nil || r.Stop != nil || r.Kill != "" }

// abortPreStop fails a pre_stop that is still running when the stop signal is sent.
func (r *Run) abortPreStop() {
	if r.PreStop != nil && !r.PreStop.Completed {
		r.PreStop.Completed = true
		r.PreStop.Failure = "timed out"
	}
}

// preStopDeadline returns the boot time at which a run whose pre_stop has begun gets its stop
// signal.
func (r *Run) preStopDeadline() int64 {
	if r.PreStop.Completed {
		return past
	}
	return r.PreStop.Deadline
}

// StoppedFor returns the cause of the run's first stop, or "" if it was not stopped.
func (r *Run) StoppedFor() Cause {
	switch {
	case r.PreStop != nil:
		return r.PreStop.Cause
	case r.Stop != nil:
		return r.Stop.Cause
	}
	return ""
}

// describeStopCause describes why the run was stopped, and by whom.
func (r *Run) describeStopCause() string {
	switch cause := r.StoppedFor(); {
	case cause == CauseRestart && r.RestartedBy != "":
		return "restart by " + r.RestartedBy
	case cause == CauseDependency && r.DependencyNote != "":
		return "lost: " + r.DependencyNote
	default:
		return string(cause)
	}
}

// shareDeadline returns the deadline for one part of a stop that begins now: a call, a pre_stop or
// a stop_timeout. span is its configured length, and rest is that of all the parts that must
// follow it. While the task is ACTIVE, the part gets all of span. Afterward, it still does if span
// and rest both fit into left, the time until the stop deadline, which is at least 0. Otherwise it
// gets a proportional share, but leaves the later parts all of rest or half of left, whichever is
// less (task.StopShare):
//
//	min(left × span / (span + rest), max(left / 2, left - rest))
func (m *Machine) shareDeadline(now int64, span, rest task.Duration) int64 {
	if m.TaskState != Active {
		span = task.StopShare(task.Duration(m.StopDeadline-now), span, rest)
	}
	return addDuration(now, span)
}

// stopReserve is the time that a stop leaves for the processes behind a step, such as db in a chain
// of db, migrate and web. Their whole stop_timeout could halve the time in which web drains, and
// task.Validate does not require finalization_wait to cover both.
const stopReserve = task.Duration(2 * time.Second)

// laterStopTime returns the time to reserve for stopping the predecessors of a process, which are
// stopped after it. That is stopTime without the process's own part, but at least stopReserve if
// stopTime omits a predecessor that is alive.
func (m *Machine) laterStopTime(p *process) task.Duration {
	later := p.stopTime - p.def.StopTimeout
	if p.def.PreStop != nil {
		later -= p.def.PreStop.Timeout
	}
	if later < stopReserve && m.aliveBehindStep(p) {
		return stopReserve
	}
	return max(0, later)
}

// aliveBehindStep reports whether a direct or indirect predecessor of p is alive, and p depends on
// it only through edges that await a completion. That can also be a step that has left orphans.
func (m *Machine) aliveBehindStep(p *process) bool {
	if len(p.in) == 0 || p.def.Final { // final processes are not stopped in order
		return false
	}
	all := m.predecessors(p, func(task.When) bool { return true })
	counted := m.predecessors(p, func(when task.When) bool { return !awaitsCompletion(when) })
	for i := all.next(0); i >= 0; i = all.next(i + 1) {
		if m.procs[i].alive() && !counted.has(i) {
			return true
		}
	}
	return false
}

// LatestExit returns the boot time by which a run must have ended so that the processes that are
// stopped after it have their full time. It is math.MaxInt64 while there is no stop deadline.
func (m *Machine) LatestExit(id task.RunID) int64 {
	p, _ := m.find(id)
	if m.StopDeadline == 0 || p == nil {
		return math.MaxInt64
	}
	return m.StopDeadline - int64(m.laterStopTime(p))
}

// planCalls returns the lifecycle calls of a task, in order. stopTime is how long it can take to
// stop all processes after the last call.
func planCalls(t *task.Task, stopTime task.Duration) []plannedCall {
	var steps []plannedCall
	if t.Announce != nil {
		steps = append(steps, plannedCall{step: WithdrawAnnouncement})
	}
	if t.Lifecycle != nil && t.Lifecycle.HTTP != nil {
		h := t.Lifecycle.HTTP
		calls := []plannedCall{
			{step: GracefulShutdown, port: h.Port, endpoint: h.GracefulEndpoint, wait: h.GracefulShutdownWait},
			{step: Shutdown, port: h.Port, endpoint: h.ShutdownEndpoint, wait: h.ShutdownWait},
		}
		steps = append(steps, slices.DeleteFunc(calls, func(s plannedCall) bool { return s.endpoint == "" })...)
	}
	for i, s := range slices.Backward(steps) {
		steps[i].rest = stopTime
		stopTime = task.Duration(addDuration(int64(stopTime), s.responseTimeout()))
	}
	return steps
}

// plannedCall is the configuration of one lifecycle call.
type plannedCall struct {
	step     LifecycleStep
	port     task.Port
	endpoint string
	wait     task.Duration // how long the processes have to act on it, counted from its beginning
	rest     task.Duration // how long the later calls and the stops can take
}

// responseTimeout returns how long to wait for the call's response. It is at least a second, so
// that a call with no wait is still sent.
func (s plannedCall) responseTimeout() task.Duration { return max(task.MinCallTimeout, s.wait) }

// callsPending reports whether the stop signals still have to wait for the lifecycle calls.
func (m *Machine) callsPending() bool {
	if m.TaskState != StateCleaning || m.Clearing {
		return false
	}
	return len(m.plannedCalls) > 0 && !m.CallsDone
}

// decideCall begins the next lifecycle call, or ends the calls, once the previous call is over.
func (m *Machine) decideCall(now int64) []Decision {
	n := len(m.Calls)
	switch {
	case !m.callsPending():
		return nil
	case n > 0 && m.Calls[n-1].nextDue() > now:
		return nil
	case n >= len(m.plannedCalls):
		return []Decision{{Record: CallsDone{}}}
	}
	s := m.plannedCalls[n]
	c := Calling{Step: s.step, Deadline: m.shareDeadline(now, s.wait, s.rest), ResponseDeadline: m.shareDeadline(now, s.responseTimeout(), s.rest)}
	return []Decision{{c, m.newCall(c)}}
}

func (m *Machine) newCall(c Calling) Call {
	act := Call{Step: c.Step, Deadline: c.ResponseDeadline}
	for _, s := range m.plannedCalls {
		if s.step == c.Step {
			act.Port = s.port
			act.Endpoint = s.endpoint
		}
	}
	return act
}

// nextCallDeadline returns the boot time at which the next lifecycle call is due without a new
// record, or at which the calls end; 0 if there are none.
func (m *Machine) nextCallDeadline() int64 {
	if n := len(m.Calls); n > 0 && m.callsPending() {
		return m.Calls[n-1].nextDue()
	}
	return 0
}

// StillOutstanding reports whether an action that the loop has postponed must still be performed.
// It returns false only for a Call or PreStop that has completed, or that the stop has moved past.
func (m *Machine) StillOutstanding(a Action) bool {
	switch a := a.(type) {
	case Call:
		c := m.callInFlight()
		return c != nil && c.Step == a.Step
	case PreStop:
		_, run := m.find(a.RunID)
		if run == nil || m.Clearing {
			return false
		}
		return run.inPreStop() && !run.PreStop.Completed
	}
	return true
}

// callInFlight returns the call that has no response yet, or nil.
func (m *Machine) callInFlight() *LifecycleCall {
	if n := len(m.Calls); n > 0 && m.callsPending() && !m.Calls[n-1].Completed {
		return &m.Calls[n-1]
	}
	return nil
}

// decidePreStop returns the decision that begins the run's pre_stop. ok is false if there is none
// or it has begun before.
func (m *Machine) decidePreStop(p *process, run *Run, cause Cause, now int64) (d Decision, ok bool) {
	if p.def.PreStop == nil || run.State != Running || run.PreStop != nil {
		return Decision{}, false
	}
	id := p.id(run)
	by := m.shareDeadline(now, p.def.PreStop.Timeout, p.def.StopTimeout+m.laterStopTime(p))
	return Decision{PreStopping{RunID: id, Cause: cause, Deadline: by}, PreStop{id, by}}, true
}

func (m *Machine) validateLifecycle(r Record) error {
	switch r := r.(type) {
	case Calling:
		switch {
		case m.TaskState != StateCleaning || m.Clearing || m.CallsDone:
			return fmt.Errorf("the task is %s, is being cleared, or has completed its lifecycle requests", m.TaskState)
		case !m.hasPlannedCall(r.Step) || m.findCall(r.Step) != nil:
			return fmt.Errorf("lifecycle step %s is unknown or already done", task.Quote(string(r.Step)))
		}
	case Called:
		if c := m.findCall(r.Step); c == nil || c.Completed {
			return fmt.Errorf("lifecycle step %s has no pending request", task.Quote(string(r.Step)))
		}
	case CallsDone:
		if m.TaskState != StateCleaning || m.CallsDone {
			return errors.New("the task has no lifecycle requests")
		}
	case PreStopping:
		if err := m.requireRunState(r.RunID, Running); err != nil {
			return err
		}
		if _, run := m.find(r.RunID); run.beingStopped() {
			return fmt.Errorf("run %s is already being stopped", r.RunID)
		}
	case PreStopped:
		if err := m.requireLive(r.RunID); err != nil {
			return err
		}
		if _, run := m.find(r.RunID); run.PreStop == nil || run.PreStop.Completed {
			return fmt.Errorf("run %s has no pre_stop in progress", r.RunID)
		}
	}
	return nil
}

func (m *Machine) hasPlannedCall(step LifecycleStep) bool {
	return slices.ContainsFunc(m.plannedCalls, func(s plannedCall) bool { return s.step == step })
}

// findCall returns the call that was made for a step, nil if there was none.
func (m *Machine) findCall(step LifecycleStep) *LifecycleCall {
	for i := range m.Calls {
		if m.Calls[i].Step == step {
			return &m.Calls[i]
		}
	}
	return nil
}

func (m *Machine) foldLifecycle(r Record) {
	switch r := r.(type) {
	case Calling:
		m.Calls = append(m.Calls, LifecycleCall{Calling: r, At: m.at, Endpoint: m.newCall(r).Endpoint})
	case Called:
		c := m.findCall(r.Step)
		c.Completed = true
		c.Delivered = r.Delivered
		c.Result = r.Result
	case CallsDone:
		m.CallsDone = true
		m.reindexAll()
	case PreStopping:
		_, run := m.find(r.RunID)
		run.PreStop = &PreStopState{Cause: r.Cause, Deadline: r.Deadline, At: m.at}
		m.propagateChange(m.index[r.Process])
	case PreStopped:
		_, run := m.find(r.RunID)
		run.PreStop.Completed = true
		run.PreStop.Failure = r.Failure
		m.propagateChange(m.index[r.Process])
	}
}

// shortenDeadlines applies a new stop deadline to the call, pre_stops and stop_timeouts that are
// in progress, by giving the remainder of each its share. The stops of orphans give up no more than
// stopReserve. It does nothing while the task is ACTIVE, because the Cleaning record follows and
// calls it again.
func (m *Machine) shortenDeadlines() {
	if m.TaskState == Active {
		return
	}
	shorten := func(by *int64, rest task.Duration) {
		*by = min(*by, m.shareDeadline(m.at.Boot, task.Duration(*by-m.at.Boot), rest))
	}
	if n := len(m.Calls); n > 0 && m.callsPending() {
		shorten(&m.Calls[n-1].Deadline, m.plannedCalls[n-1].rest)
		shorten(&m.Calls[n-1].ResponseDeadline, m.plannedCalls[n-1].rest)
	}
	for i := m.alive.next(0); i >= 0; i = m.alive.next(i + 1) {
		p := &m.procs[i]
		for _, orphaned := range p.orphaned {
			if orphaned.OrphanStop != nil {
				shorten(&orphaned.OrphanStop.Deadline, min(stopReserve, m.laterStopTime(p)))
			}
		}
		switch run := p.live(); {
		case run == nil:
		case run.inPreStop():
			shorten(&run.PreStop.Deadline, p.def.StopTimeout+m.laterStopTime(p))
		case run.Stop != nil:
			shorten(&run.Stop.Deadline, m.laterStopTime(p))
		}
		m.reindex(i)
	}
}
