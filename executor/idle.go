package executor

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/dewarhq/dewar/executor/session"
	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/supervisor/shim/client"
)

// clearing is how long the last processes may take to die.
const clearing = 10 * time.Second

// connectShim connects to the shim while there is no supervisor to do so. The shim then knows that
// this process works, and tells us when everything is to end. If the shim does not answer, the
// executor continues without it.
func (b *executor) connectShim() {
	if b.handle != nil || b.shim != nil || b.alone {
		return
	}
	conn, _, err := client.Dial(b.Supervisor.Dir)
	if err == nil {
		b.shim, err = conn, conn.Hello(b.Supervisor.Version)
	}
	if err != nil {
		b.alone = true
		b.log("the shim does not answer: %v", err)
	}
}

// partFromShim closes our connection to the shim, so that a supervisor can open its own.
func (b *executor) partFromShim() {
	if b.shim == nil {
		return
	}
	if err := b.shim.Close(); err != nil {
		b.log("%v", err)
	}
	b.shim = nil
}

// shimEvents returns the notifications of the shim, or nil if we are not connected.
func (b *executor) shimEvents() <-chan client.Event {
	if b.shim == nil {
		return nil
	}
	return b.shim.Events()
}

func (b *executor) hearShim(ctx context.Context, event client.Event, lives bool) {
	switch {
	case !lives:
		b.partFromShim()
		b.alone = true
		b.step(ctx, session.SupervisorExited{Why: "The first process of the container has died.", Gone: true})
	case event.Kind == shim.EventShutdown:
		if _, err := b.shim.List(); err != nil { // the shim takes a supervisor for hung that does not send a request after this notification
			b.log("the shim does not answer: %v", err)
		}
		b.step(ctx, session.EndRequested{})
	}
}

// leave ends this executor process. If no other one is to follow, it first kills all processes of
// the task that are left, and tells the shim to end.
func (b *executor) leave(a session.Leave) {
	b.left = true
	if a.Fault != "" {
		b.fault = cmp.Or(b.fault, errors.New(a.Fault))
		return
	}
	b.fault = nil
	if a.Why != "" {
		b.log("the executor ends: %s", a.Why)
	}
	if b.connectShim(); b.shim != nil {
		b.fault = errors.Join(b.clear(), b.shim.End())
	}
}

// clear kills all processes that the shim knows.
func (b *executor) clear() error {
	if err := b.shim.Clear(); err != nil {
		return err
	}
	late := time.After(clearing)
	for {
		select {
		case event, ok := <-b.shim.Events():
			if !ok {
				return b.shim.Err()
			}
			if event.Kind == shim.EventCleared {
				return nil
			}
		case <-late:
			return errors.New("some processes of the task cannot be killed")
		}
	}
}
