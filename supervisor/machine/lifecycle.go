package machine

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/dewarhq/dewar/task"
)

// This file handles what happens before a stop signal: the life-cycle calls of a task and
// the pre_stop of a run. The rules are in the package's comment.

// inPreStop says that the run's pre_stop has begun and that its stop signal has not been
// decided on yet.
func (r *Run) inPreStop() bool {
	return r.PreStop != nil && r.Stop == nil && r.Kill == "" && r.Live()
}

// beingStopped says that the run is being stopped: its pre_stop, its stop signal or its kill has
// been decided on.
func (r *Run) beingStopped() bool { return r.PreStop != nil || r.Stop != nil || r.Kill != "" }

// cutPreStop ends a pre_stop that is not over when the stop signal is sent.
func (r *Run) cutPreStop() {
	if r.PreStop != nil && !r.PreStop.Over {
		r.PreStop.Over, r.PreStop.Failure = true, "it did not end within its time"
	}
}

// preStopDeadline returns the boot time at which a run whose pre_stop has begun gets its stop
// signal.
func (r *Run) preStopDeadline() int64 {
	if r.PreStop.Over {
		return past
	}
	return r.PreStop.By
}

// StoppedFor returns the cause for which the run was first told to stop, "" if it was not.
func (r *Run) StoppedFor() Cause {
	switch {
	case r.PreStop != nil:
		return r.PreStop.Cause
	case r.Stop != nil:
		return r.Stop.Cause
	}
	return ""
}

// cause describes why the run was told to stop, and by whom.
func (r *Run) cause() string {
	switch cause := r.StoppedFor(); {
	case cause == CauseRestart && r.Wanted != "":
		return "restart by " + r.Wanted
	case cause == CauseLost && r.Lost != "":
		return "lost: " + r.Lost
	default:
		return string(cause)
	}
}

// share returns the boot time at which a step of the task's end has to be over. span is how
// long the step may take, and rest how long the steps after it may take; see
// task.StopShare.
func (m *Machine) share(now int64, span, rest task.Duration) int64 {
	if m.Phase() != Active {
		span = task.StopShare(task.Duration(m.Budget-now), span, rest)
	}
	return later(now, span)
}

// afterStop returns how long the processes may take that are stopped after this one has
// ended.
func (p *process) afterStop() task.Duration {
	after := p.stops - p.def.StopTimeout
	if p.def.PreStop != nil {
		after -= p.def.PreStop.Timeout
	}
	return max(0, after)
}

// SpareUntil returns the boot time by which a run must have ended so that the processes
// that are stopped after it have their full time. It is math.MaxInt64 while there is no
// budget.
func (m *Machine) SpareUntil(id task.RunID) int64 {
	p, _ := m.find(id)
	if m.Budget == 0 || p == nil {
		return math.MaxInt64
	}
	return m.Budget - int64(p.afterStop())
}

// lifecycle returns the steps that the task asks for before the stop signals. signals is
// how long the stops after them may take.
func lifecycle(t *task.Task, signals task.Duration) []lifecycleStep {
	var steps []lifecycleStep
	if t.Announce != nil {
		steps = append(steps, lifecycleStep{step: Leave})
	}
	if t.Lifecycle != nil && t.Lifecycle.HTTP != nil {
		h := t.Lifecycle.HTTP
		calls := []lifecycleStep{
			{GracefulShutdown, h.Port, h.GracefulEndpoint, h.GracefulShutdownWait, 0},
			{Shutdown, h.Port, h.ShutdownEndpoint, h.ShutdownWait, 0},
		}
		steps = append(steps, slices.DeleteFunc(calls, func(s lifecycleStep) bool { return s.endpoint == "" })...)
	}
	for i, s := range slices.Backward(steps) {
		steps[i].rest = signals
		signals = task.Duration(later(int64(signals), s.answer()))
	}
	return steps
}

type lifecycleStep struct {
	step     Step
	port     task.Port
	endpoint string
	wait     task.Duration
	rest     task.Duration // how long the steps after this one may take
}

// answer returns how long to wait for the call's answer.
func (s lifecycleStep) answer() task.Duration { return max(task.LeastCall, s.wait) }

// callsFirst says that the stop signals still have to wait for the life-cycle calls.
func (m *Machine) callsFirst() bool {
	return m.Phase() == StateCleaning && !m.Clearing && !m.HooksDone && len(m.steps) > 0
}

// calling makes the next life-cycle call, or ends them.
func (m *Machine) calling(now int64) []Decision {
	n := len(m.Calls)
	switch {
	case !m.callsFirst(), n > 0 && m.Calls[n-1].until() > now:
		return nil
	case n >= len(m.steps):
		return []Decision{{Record: HooksDone{}}}
	}
	s := m.steps[n]
	c := Calling{Step: s.step, By: m.share(now, s.wait, s.rest), AnswerBy: m.share(now, s.answer(), s.rest)}
	return []Decision{{c, m.callOf(c)}}
}

func (m *Machine) callOf(c Calling) Call {
	act := Call{Step: c.Step, By: c.AnswerBy}
	for _, s := range m.steps {
		if s.step == c.Step {
			act.Port, act.Endpoint = s.port, s.endpoint
		}
	}
	return act
}

// callBy returns the boot time at which the next life-cycle call is due without a new
// record, or at which the calls end; 0 if there are none.
func (m *Machine) callBy() int64 {
	if n := len(m.Calls); n > 0 && m.callsFirst() {
		return m.Calls[n-1].until()
	}
	return 0
}

// StillOutstanding says that an act whose execution was delayed still has to be performed. It returns
// false for a Call or a PreStop that is over, or whose time now belongs to the steps after
// it.
func (m *Machine) StillOutstanding(a Act) bool {
	switch a := a.(type) {
	case Call:
		c := m.callUnderWay()
		return c != nil && c.Step == a.Step
	case PreStop:
		_, run := m.find(a.RunID)
		return run != nil && run.inPreStop() && !run.PreStop.Over && !m.Clearing
	}
	return true
}

// callUnderWay returns the call that has not been answered yet, nil if there is none.
func (m *Machine) callUnderWay() *LifecycleCall {
	if n := len(m.Calls); n > 0 && m.callsFirst() && !m.Calls[n-1].Over {
		return &m.Calls[n-1]
	}
	return nil
}

// preStop returns the decision that begins the run's pre_stop. ok is false if there is none
// or it has begun before.
func (m *Machine) preStop(p *process, run *Run, cause Cause, now int64) (d Decision, ok bool) {
	if p.def.PreStop == nil || run.State != Running || run.PreStop != nil {
		return Decision{}, false
	}
	id, by := p.id(run), m.share(now, p.def.PreStop.Timeout, p.def.StopTimeout+p.afterStop())
	return Decision{PreStopping{RunID: id, Cause: cause, By: by}, PreStop{id, by}}, true
}

func (m *Machine) legalHooks(r Record) error {
	switch r := r.(type) {
	case Calling:
		switch {
		case m.Phase() != StateCleaning || m.Clearing || m.HooksDone:
			return fmt.Errorf("the task is %s, is being cleared, or its calls are over", m.Phase())
		case !m.hasStep(r.Step) || m.call(r.Step) != nil:
			return fmt.Errorf("step %s is none of the task, or was made before", task.Quote(string(r.Step)))
		}
	case Called:
		if c := m.call(r.Step); c == nil || c.Over {
			return fmt.Errorf("no call of step %s waits for an answer", task.Quote(string(r.Step)))
		}
	case HooksDone:
		if m.Phase() != StateCleaning || m.HooksDone {
			return errors.New("the task makes no life-cycle calls")
		}
	case PreStopping:
		if err := m.legalIn(r.RunID, Running); err != nil {
			return err
		}
		if _, run := m.find(r.RunID); run.beingStopped() {
			return fmt.Errorf("run %s is being stopped already", r.RunID)
		}
	case PreStopped:
		if err := m.legalLive(r.RunID); err != nil {
			return err
		}
		if _, run := m.find(r.RunID); run.PreStop == nil || run.PreStop.Over {
			return fmt.Errorf("no pre_stop of run %s is being done", r.RunID)
		}
	}
	return nil
}

func (m *Machine) hasStep(step Step) bool {
	return slices.ContainsFunc(m.steps, func(s lifecycleStep) bool { return s.step == step })
}

// call returns the call that was made for a step, nil if there was none.
func (m *Machine) call(step Step) *LifecycleCall {
	for i := range m.Calls {
		if m.Calls[i].Step == step {
			return &m.Calls[i]
		}
	}
	return nil
}

func (m *Machine) foldHooks(r Record) {
	switch r := r.(type) {
	case Calling:
		m.Calls = append(m.Calls, LifecycleCall{Calling: r, At: m.at, Endpoint: m.callOf(r).Endpoint})
	case Called:
		c := m.call(r.Step)
		c.Over, c.Heard, c.Said = true, r.Heard, r.Said
	case HooksDone:
		m.HooksDone = true
		m.reindexAll()
	case PreStopping:
		_, run := m.find(r.RunID)
		run.PreStop = &PreStopState{Cause: r.Cause, By: r.By, At: m.at}
		m.changed(m.index[r.Process])
	case PreStopped:
		_, run := m.find(r.RunID)
		run.PreStop.Over, run.PreStop.Failure = true, r.Failure
		m.changed(m.index[r.Process])
	}
}

// shortenDeadlines shortens the deadlines of what is in progress to their share of the budget, after
// the budget was set or shortened.
func (m *Machine) shortenDeadlines() {
	if m.Phase() == Active {
		return
	}
	shorten := func(by *int64, rest task.Duration) {
		*by = min(*by, m.share(m.at.Boot, task.Duration(*by-m.at.Boot), rest))
	}
	if n := len(m.Calls); n > 0 && m.callsFirst() {
		shorten(&m.Calls[n-1].By, m.steps[n-1].rest)
		shorten(&m.Calls[n-1].AnswerBy, m.steps[n-1].rest)
	}
	for i := m.alive.next(0); i >= 0; i = m.alive.next(i + 1) {
		p := &m.procs[i]
		switch run := p.live(); {
		case run == nil:
			continue
		case run.inPreStop():
			shorten(&run.PreStop.By, p.def.StopTimeout+p.afterStop())
		case run.Stop != nil:
			shorten(&run.Stop.By, p.afterStop())
		}
		m.reindex(i)
	}
}
