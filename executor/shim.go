package executor

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/dewarhq/dewar/executor/session"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/shim/protocol"
)

// killTimeout is how long the remaining processes may take to exit after they are killed.
const killTimeout = 10 * time.Second

// connectShim connects to the shim while no supervisor is running, so that the shim knows that
// this process is alive and can notify it of a shutdown. If the shim does not respond, the
// executor continues without it.
func (e *executor) connectShim() {
	if e.handle != nil || e.shim != nil || e.shimUnreachable {
		return
	}
	conn, _, err := client.Dial(e.Supervisor.Dir)
	if err == nil {
		e.shim = conn
		err = conn.Hello(e.Supervisor.Version)
	}
	if err != nil {
		e.shimUnreachable = true
		e.log("the shim is not responding: %v", err)
	}
}

// disconnectShim closes the connection to the shim, so that a supervisor can open its own.
func (e *executor) disconnectShim() {
	if e.shim == nil {
		return
	}
	if err := e.shim.Close(); err != nil {
		e.log("%v", err)
	}
	e.shim = nil
}

// shimEvents returns the shim's event channel, or nil if the shim is not connected.
func (e *executor) shimEvents() <-chan client.Event {
	if e.shim == nil {
		return nil
	}
	return e.shim.Events()
}

func (e *executor) handleShimEvent(ctx context.Context, event client.Event, ok bool) {
	switch {
	case !ok:
		e.disconnectShim()
		e.shimUnreachable = true
		e.step(ctx, session.SupervisorExited{Message: "The container's shim process died.", Gone: true})
	case event.Kind == protocol.EventShutdown:
		if _, err := e.shim.List(); err != nil { // the shim considers a supervisor hung unless it sends a request after this event
			e.log("the shim is not responding: %v", err)
		}
		e.step(ctx, session.ShutdownRequested{})
	}
}

// exit ends the executor's loop. Unless another executor process must take over, it first kills
// the task's remaining processes and tells the shim to exit.
func (e *executor) exit(action session.Exit) {
	e.done = true
	if action.Failure != "" {
		e.exitErr = cmp.Or(e.exitErr, errors.New(action.Failure))
		return
	}
	e.exitErr = nil
	if action.Reason != "" {
		e.log("the executor is exiting: %s", action.Reason)
	}
	e.connectShim()
	if e.shim != nil {
		e.exitErr = errors.Join(e.killRemaining(), e.shim.End())
	}
}

// killRemaining kills all processes that the shim tracks.
func (e *executor) killRemaining() error {
	if err := e.shim.Do(client.Clear()); err != nil {
		return err
	}
	timeout := time.After(killTimeout)
	for {
		select {
		case event, ok := <-e.shim.Events():
			if !ok {
				return e.shim.Err()
			}
			if event.Kind == protocol.EventCleared {
				return nil
			}
		case <-timeout:
			return errors.New("timed out killing the task's remaining processes")
		}
	}
}
