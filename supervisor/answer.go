package supervisor

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"

	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// answer answers a control request. The request is recorded before the answer goes out,
// and carried out after it. New limits, a pause and the end of a pause are in force
// before the answer.
func (s *supervisor) answer(ctx context.Context, a controlRequest) error {
	if _, ok := a.request.(control.Status); ok {
		state := s.machine.State()
		a.answer <- answer{value: control.Status{Pid: os.Getpid(), Version: s.Version, State: &state}}
		return nil
	}
	if _, ok := a.request.(control.Metrics); ok {
		a.answer <- answer{value: s.measure()}
		return nil
	}
	if r, ok := a.request.(control.Evidence); ok {
		s.evidence.gatherFor(a, r.Process)
		return nil
	}
	if _, ok := a.request.(control.Upgrade); ok {
		s.upgrade.ask(a, s.machine.Phase())
		return nil
	}
	requested, err := s.recordOf(a)
	if err == nil {
		return s.grant(ctx, a, requested)
	}
	a.answer <- answer{refused: http.StatusBadRequest, why: err}
	return nil
}

// grant records a request, if the machine allows it now, and queues the act that follows.
// A refusal goes to the client; an error ends the loop.
func (s *supervisor) grant(ctx context.Context, a controlRequest, requested machine.Record) error {
	if !s.taken && !s.machine.Phase().Over() {
		a.answer <- answer{refused: http.StatusInsufficientStorage, why: errors.New("the disk is full, and the task is not yet taken up")}
		return nil
	}
	d, err := s.machine.Ask(requested)
	if errors.Is(err, machine.ErrAlready) {
		a.answer <- answer{}
		return nil
	}
	if err != nil {
		a.answer <- answer{refused: http.StatusConflict, why: err}
		return nil
	}
	undo, err := s.attempt(ctx, d.Record)
	if err != nil {
		a.answer <- answer{refused: http.StatusConflict, why: err}
		return nil
	}
	err = s.record(journal.Reserve, d.Record)
	if err != nil {
		undo()
	}
	switch {
	case errors.Is(err, journal.ErrFull):
		a.answer <- answer{refused: http.StatusInsufficientStorage, why: err}
		s.starts.becomeFull(err)
		return nil
	case err != nil:
		a.answer <- answer{refused: http.StatusInternalServerError, why: err}
		return err
	}
	if d.Act != nil {
		s.queue(d.Act)
	}
	s.disk.follow()
	if _, unpause := d.Record.(machine.UnpauseAsked); unpause { // thaw the task before the answer goes out
		if err := s.groups.settleFreezer(ctx); err != nil {
			a.answer <- answer{refused: http.StatusInternalServerError, why: err}
			return err
		}
	}
	a.answer <- answer{}
	return nil
}

// attempt carries out requests that only the kernel can grant, new limits and a pause,
// before they are recorded. If the supervisor dies before the record is written, the
// next one restores what the journal says. The error is the refusal; undo takes the
// change back.
func (s *supervisor) attempt(ctx context.Context, requested machine.Record) (undo func(), err error) {
	undo = func() {}
	switch r := requested.(type) {
	case machine.ResizeAsked:
		disk, err := s.disk.resize(ctx, r.Limits.Disk)
		if (err != nil || r.Limits == task.Resources{Disk: r.Limits.Disk}) {
			return disk, err
		}
		groups, err := s.groups.resize(r)
		if err != nil {
			disk()
		}
		return func() { groups(); disk() }, err
	case machine.PauseAsked:
		return undo, s.groups.freeze(ctx)
	}
	return undo, nil
}

// recordOf translates a request into the record that it asks for. Text that users wrote
// is made safe for terminals and environment variables.
func (s *supervisor) recordOf(a controlRequest) (machine.Record, error) {
	a.by = machine.Line(a.by)
	switch r := a.request.(type) {
	case control.Kill:
		return killAsked(r, a.by)
	case process:
		switch r.verb {
		case "restart":
			return machine.RestartAsked{Process: r.Process.Process, By: a.by}, nil
		case "stop":
			return machine.StopAsked{Process: r.Process.Process, By: a.by}, nil
		case "start":
			return machine.StartAsked{Process: r.Process.Process, By: a.by}, nil
		}
	case control.Resize:
		return machine.ResizeAsked{Process: r.Process, Limits: r.Limits, By: a.by}, nil
	case control.Pause:
		return machine.PauseAsked{By: a.by}, nil
	case control.Unpause:
		return machine.UnpauseAsked{By: a.by}, nil
	case control.Snooze:
		r.Reason = machine.Line(r.Reason)
		return s.checks.snooze(r, a.by)
	case control.Unsnooze:
		id, err := s.launch.checkNamed(r.Check)
		return machine.Unsnoozed{Process: id.Process, Check: id.Check, By: a.by}, err
	case control.Signal:
		if r.Signal.Number() == 0 {
			return nil, fmt.Errorf("there is no signal %q", string(r.Signal))
		}
		return machine.SignalAsked{RunID: task.RunID{Process: r.Process}, Signal: r.Signal, By: a.by}, nil
	}
	return nil, fmt.Errorf("there is no request %T", a.request)
}

// killAsked returns the record of a requested kill.
func killAsked(r control.Kill, by string) (machine.KillAsked, error) {
	k := machine.KillAsked{Grace: control.DefaultGrace, Lose: r.Lose, By: machine.Line(by), Reason: machine.Line(r.Reason), Shutdown: r.Shutdown}
	if r.Grace != nil {
		k.Grace = *r.Grace
	}
	if k.Grace < 0 {
		return k, errors.New("a kill's grace cannot be negative")
	}
	return k, nil
}
