package machine

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
)

// A user's request is recorded as a fact, and Decide derives the stops and starts from it. A
// request that has been acknowledged is thus completed even if the supervisor dies. Only a signal
// has an action of its own.
//
//   - Stop holds a process. Its run is stopped, and the plan waits until a user starts it again. A
//     retired process cannot be held.
//   - Restart stops the live run, if any, and lets the next run start without its delay. It also
//     releases a held process, and gives a retired one all its retries back. Edges,
//     max_concurrency, orphans and a full disk still delay the run.
//   - Start is the same as restart, but is rejected if the process is running, unless it is held
//     or being stopped.
//
// These three apply to the ordinary processes of an ACTIVE task that is not paused. A signal can
// be sent to any live run.

// HandleRequest returns the decision for a user's request, or an error for that user. It does not
// change m. r is one of the records whose names end in Requested, a Snoozed or an Unsnoozed. For a
// SignalRequested, HandleRequest fills in the number of the live run.
func (m *Machine) HandleRequest(r Record) (Decision, error) {
	switch request := r.(type) {
	case SignalRequested:
		return m.handleSignalRequest(request)
	case KillRequested:
		if m.TaskState == "" || m.terminal() {
			return Decision{}, m.notActiveError()
		}
		// Without a kind, the record would pass for an old one, whose reason is interpreted.
		request.Cause.Kind = cmp.Or(request.Cause.Kind, health.KillOnRequest)
		return Decision{Record: request}, nil
	case ResizeRequested, PauseRequested, UnpauseRequested:
		return m.handleSandboxRequest(r)
	case Snoozed, Unsnoozed:
		return m.handleSnoozeRequest(r)
	case RestartRequested, StopRequested, StartRequested:
		if m.TaskState != Active {
			return Decision{}, m.notActiveError()
		}
		if m.Pause != nil {
			return Decision{}, errors.New("the task was paused by " + m.Pause.By + "; unpause it first")
		}
		if err := m.validateRequest(r); err != nil {
			return Decision{}, err
		}
	default:
		return Decision{}, fmt.Errorf("unknown request type %T", r)
	}
	return Decision{Record: r}, nil
}

func (m *Machine) handleSignalRequest(r SignalRequested) (Decision, error) {
	if m.TaskState == "" || m.terminal() {
		return Decision{}, m.notActiveError()
	}
	p, _ := m.find(task.RunID{Process: r.Process})
	if p == nil {
		return Decision{}, m.unknownProcessError(r.Process)
	}
	run := p.live()
	if run == nil {
		return Decision{}, fmt.Errorf("process %s is not running", task.Quote(r.Process))
	}
	r.Run = run.Run
	if err := m.validateRequest(r); err != nil {
		return Decision{}, err
	}
	act := Signal{RunID: r.RunID, Signal: r.Signal, To: p.def.StopTo}
	return Decision{Record: r, Action: act}, nil
}

func (m *Machine) notActiveError() error {
	switch {
	case m.TaskState == "":
		return errors.New("the task has not started")
	case m.terminal():
		return fmt.Errorf("the task has finished (%s)", m.TaskState)
	}
	return fmt.Errorf("the task is stopping (%s)", m.TaskState)
}

func (m *Machine) unknownProcessError(name string) error {
	names := make([]string, 0, len(m.procs))
	for i := range m.procs {
		names = append(names, m.procs[i].def.Name)
	}
	if n := task.Nearest(name, names); n != "" {
		return fmt.Errorf("unknown process %s; did you mean %s?", task.Quote(name), task.Quote(n))
	}
	return fmt.Errorf("unknown process %s", task.Quote(name))
}

// ErrAlready means that a process is already in the requested state: stopped or running.
var ErrAlready = errors.New("already")

// validateRequest returns an error if a request about one process cannot be fulfilled.
func (m *Machine) validateRequest(r Record) error {
	switch r := r.(type) {
	case SignalRequested:
		return m.validateSignal(r)
	case RestartRequested:
		_, err := m.requestTarget(r.Process)
		return err
	case StopRequested:
		p, err := m.requestTarget(r.Process)
		switch {
		case err != nil:
			return err
		case p.retired != "":
			return fmt.Errorf("process %s has %s", task.Quote(r.Process), p.retired.verb())
		case p.heldBy != "":
			return fmt.Errorf("process %s was %w stopped by %s", task.Quote(r.Process), ErrAlready, p.heldBy)
		}
	case StartRequested:
		p, err := m.requestTarget(r.Process)
		if err == nil && p.heldBy == "" && p.live().stoppable() {
			return fmt.Errorf("process %s is %w running", task.Quote(r.Process), ErrAlready)
		}
		return err
	}
	return nil
}

func (m *Machine) validateSignal(r SignalRequested) error {
	p, run := m.find(r.RunID)
	switch {
	case p == nil:
		return m.unknownProcessError(r.Process)
	case run == nil || !run.Live():
		return fmt.Errorf("run %s is not running", r.RunID)
	case r.Signal.Number() == 0:
		return fmt.Errorf("unknown signal %s", task.Quote(string(r.Signal)))
	}
	return nil
}

// requestTarget returns the process that a restart, stop or start names. Only ordinary
// processes can be named, and only while the task is ACTIVE.
func (m *Machine) requestTarget(name string) (*process, error) {
	p, _ := m.find(task.RunID{Process: name})
	switch {
	case p == nil:
		return nil, m.unknownProcessError(name)
	case m.TaskState != Active:
		return nil, m.notActiveError()
	case p.def.Final:
		return nil, fmt.Errorf("process %s is final: it runs only when the task stops", task.Quote(name))
	}
	return p, nil
}

// foldRequest applies the record of a user's request.
func (m *Machine) foldRequest(r Record) {
	var name string
	switch r := r.(type) {
	case SignalRequested:
		name = r.Process
		_, run := m.find(r.RunID)
		run.requestSignal(r.Signal)
	case RestartRequested:
		name = r.Process
		m.procs[m.index[name]].requestRestart(r.By)
	case StartRequested:
		name = r.Process
		if !r.Retry {
			m.procs[m.index[name]].requestRestart(r.By)
		}
	case StopRequested:
		name = r.Process
		p := &m.procs[m.index[name]]
		p.heldBy = r.By
		p.restartAfterEnd = false
		if p.heldBy == "" {
			p.heldBy = "an unknown user"
		}
	}
	m.propagateChange(m.index[name])
}

// requestRestart lets the next run start at once, or as soon as the live run has ended.
func (p *process) requestRestart(by string) {
	p.heldBy = ""
	p.notBefore = 0
	if by == "" {
		by = "an unknown user"
	}
	for _, left := range p.orphaned {
		left.RestartedBy = by
	}
	switch run := p.live(); {
	case run != nil:
		p.restartAfterEnd = true
		run.RestartedBy = by
	case p.retired != "":
		p.revive()
	}
}

func (r Retirement) verb() string {
	if r == RetiredFailed {
		return "failed with no retries left"
	}
	return "finished"
}
