package agent

import (
	"errors"
	"time"

	"github.com/dewarhq/dewar/internal/minimesos/agent/container"
)

// live runs the loop. When it ends, all connections are closed.
func (a *Agent) live() {
	a.loop()
	a.quit()
	if a.line != nil {
		a.line.Close()
	}
	close(a.gone) // before the server stops, because it waits for handlers, which wait for the loop
	if a.server.Stop(); a.c.Server == nil {
		a.server.Close()
	}
}

// loop owns the machine: it passes events to it, stores what has changed, and then
// carries out the decisions.
func (a *Agent) loop() {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		a.m.now = time.Now()
		a.m.checkMasterSilence()
		a.listen() // before tick, so that a Register lists the tasks that came while the agent was frozen
		a.m.tick()
		if !a.settle() {
			return
		}
		timer.Stop()
		if due := a.m.due(); !due.IsZero() {
			timer.Reset(time.Until(due))
		}
		var wakeup <-chan struct{}
		if a.line != nil {
			wakeup = a.line.Ready()
		}
		select {
		case call := <-a.calls:
			a.m.now = time.Now()
			call()
		case <-wakeup:
		case <-timer.C:
		case <-a.ctx.Done():
			return
		}
	}
}

// listen passes messages from the master to the machine.
func (a *Agent) listen() {
	if a.line == nil {
		return
	}
	messages, ok := a.line.Take()
	for _, message := range messages {
		a.m.hear(message)
	}
	if !ok {
		a.line = nil
		a.m.connected(false)
	}
}

// settle carries out the machine's decisions. It returns false if the agent must end.
func (a *Agent) settle() bool {
	for {
		stale, acts := a.m.take()
		if err := a.write(stale); err != nil {
			a.c.Log("The agent ends, for it cannot keep its state: %v", err)
			return false
		}
		if len(acts) == 0 {
			return true
		}
		for _, act := range acts {
			switch act := act.(type) {
			case tell:
				if a.line != nil {
					a.line.Send(act.message)
				}
			case say:
				act.stream.Send(act.event)
			case hangUp:
				act.stream.Close()
			case launch:
				a.launch(act.run)
			case destroy:
				a.destroy(act.container)
			case leave:
				a.c.Log("The master has told the agent to end")
				return false
			}
		}
	}
}

// write stores what has changed.
func (a *Agent) write(stale map[string]*run) error {
	if is := (known{a.m.info.ID, a.Port(), a.m.drain}); is != a.kept {
		if err := a.meta.keep(is); err != nil {
			return err
		}
		a.kept = is
	}
	for id, r := range stale {
		err := error(nil)
		if r == nil {
			err = a.meta.forget(id)
		} else {
			err = a.meta.save(r)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// launch starts an executor. Forking takes about a millisecond. The loop waits for it, so
// that no executor subscribes before its pid is known.
func (a *Agent) launch(r *run) {
	spec, err := a.prepare(r)
	var p container.Process
	if err == nil {
		p, err = container.Start(spec)
	}
	var missing *container.NotExecuted
	switch {
	case errors.As(err, &missing):
		a.c.Log("Executor %s: %v", r.Executor.ExecutorID.Value, err)
		a.m.ended(r.Container, 1<<8) // the same status as from a child process that cannot execute the command
	case err != nil:
		a.c.Log("Executor %s: %v", r.Executor.ExecutorID.Value, err)
		a.m.started(r.Container, p, err)
		a.m.ended(r.Container, container.Unknown)
	default:
		a.m.started(r.Container, p, nil)
		a.watch(r.Container, p)
	}
}

// watch notifies the loop when a container has ended.
func (a *Agent) watch(id string, p container.Process) {
	a.helpers.Go(func() {
		status, err := p.Wait(a.ctx)
		if a.ctx.Err() != nil {
			return
		}
		if err != nil {
			a.c.Log("Container %s: %v", id, err)
		}
		a.do(a.ctx, func() { a.m.ended(id, status) })
	})
}

func (a *Agent) destroy(id string) {
	_, r := a.m.container(id)
	if r == nil || r.Process.Pid == 0 {
		return
	}
	p := r.Process
	a.helpers.Go(func() {
		if err := container.Kill(a.ctx, p); err != nil && a.ctx.Err() == nil {
			a.c.Log("Container %s does not end: %v", id, err)
		}
	})
}
