package supervisor

import (
	"context"
	"errors"
	"net/http"

	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// handleRequest handles a control request. The request is recorded before the response is sent
// and executed afterward, except that resize, pause and unpause take effect before the
// response.
func (s *supervisor) handleRequest(ctx context.Context, req controlRequest) error {
	return req.route.handle(s, ctx, req)
}

// commitRequest records a request if the machine currently allows it, and dispatches the
// resulting action. Rejections go to the client; a returned error stops the loop.
func (s *supervisor) commitRequest(ctx context.Context, req controlRequest, record machine.Record) error {
	if !s.attached && !s.machine.TaskState.IsTerminal() {
		req.reject(http.StatusInsufficientStorage, errors.New("the disk is full, so the supervisor has not attached to the task yet"))
		return nil
	}
	d, err := s.machine.HandleRequest(record)
	if errors.Is(err, machine.ErrAlready) {
		req.respond <- controlResponse{}
		return nil
	}
	if err != nil {
		req.reject(http.StatusConflict, err)
		return nil
	}
	undo, err := s.applyTentatively(ctx, d.Record)
	if err != nil {
		req.reject(http.StatusConflict, err)
		return nil
	}
	err = s.record(d.Record)
	if err != nil {
		undo()
	}
	switch {
	case errors.Is(err, journal.ErrFull):
		req.reject(http.StatusInsufficientStorage, err)
		return nil
	case err != nil:
		req.reject(http.StatusInternalServerError, err)
		return err
	}
	if d.Action != nil {
		s.dispatch(d.Action)
	}
	s.disk.sync()
	if _, resized := d.Record.(machine.ResizeRequested); resized {
		s.cgroups.reportUnenforced()
		s.reportState()
	}
	if _, unpause := d.Record.(machine.UnpauseRequested); unpause { // thaw the task before responding
		if err := s.cgroups.syncFreezer(ctx); err != nil {
			req.reject(http.StatusInternalServerError, err)
			return err
		}
	}
	req.respond <- controlResponse{}
	return nil
}

// applyTentatively applies requests that the kernel may reject (resize and pause) before they
// are recorded. If the supervisor crashes before writing the record, the next one restores the
// state in the journal. An error rejects the request; undo reverts the change.
func (s *supervisor) applyTentatively(ctx context.Context, record machine.Record) (undo func(), err error) {
	undo = func() {}
	switch r := record.(type) {
	case machine.ResizeRequested:
		undoDisk, err := s.disk.resize(ctx, r.Limits.Disk)
		onlyDisk := r.Limits == task.Resources{Disk: r.Limits.Disk}
		if err != nil || onlyDisk {
			return undoDisk, err
		}
		undoCgroups, err := s.cgroups.resize(r)
		if err != nil {
			undoDisk()
		}
		return func() { undoCgroups(); undoDisk() }, err
	case machine.PauseRequested:
		return undo, s.cgroups.freeze(ctx)
	}
	return undo, nil
}

// killRecord converts a kill request to its journal record.
func killRecord(r control.Kill, by string, defaultGrace task.Duration) (machine.KillRequested, error) {
	k := machine.KillRequested{Grace: defaultGrace, Lose: r.Lose, By: machine.SanitizeLine(by), Reason: machine.SanitizeLine(r.Reason), Shutdown: r.Shutdown}
	k.Cause = machine.SanitizeCause(r.Cause)
	if r.Grace != nil {
		k.Grace = *r.Grace
	}
	if k.Grace < 0 {
		return k, errors.New("the grace period must not be negative")
	}
	return k, nil
}
