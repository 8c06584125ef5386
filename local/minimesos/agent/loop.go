package agent

import (
	"errors"
	"os"
	"path/filepath"
	"time"

	"github.com/dewarhq/dewar/local/minimesos/agent/container"
)

// run runs the loop and closes all connections when it exits.
func (a *Agent) run() {
	a.loop()
	a.cancel()
	if a.conn != nil {
		a.conn.Close()
	}
	close(a.done) // before the server stops, because it waits for handlers, which wait for the loop
	a.server.Stop()
	if a.config.Server == nil {
		a.server.Close()
	}
}

// loop owns the state machine: it passes events to it, checkpoints the changes, and then
// executes the actions.
func (a *Agent) loop() {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		a.m.now = time.Now()
		a.m.checkPingTimeout()
		a.receiveMessages() // before tick, so that a Register lists the tasks that came while the agent was frozen
		a.m.tick()
		if !a.flush() {
			return
		}
		timer.Stop()
		if due := a.m.nextDeadline(); !due.IsZero() {
			timer.Reset(time.Until(due))
		}
		var wakeup <-chan struct{}
		if a.conn != nil {
			wakeup = a.conn.Ready()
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

// receiveMessages passes messages from the master to the machine.
func (a *Agent) receiveMessages() {
	if a.conn == nil {
		return
	}
	messages, ok := a.conn.Receive()
	for _, message := range messages {
		a.m.handleMessage(message)
	}
	if !ok {
		a.conn = nil
		a.m.setConnected(false)
	}
}

// flush checkpoints the state machine's changes and executes its actions. It returns false if
// the agent must stop.
func (a *Agent) flush() bool {
	for {
		dirty, actions := a.m.drainPending()
		if err := a.checkpoint(dirty); err != nil {
			a.config.Log("Shutting down the agent: cannot save its state: %v", err)
			return false
		}
		if len(actions) == 0 {
			return true
		}
		for i, act := range actions {
			switch act := act.(type) {
			case sendToMaster:
				if a.conn != nil {
					a.conn.Send(act.message)
				}
			case sendToExecutor:
				act.stream.Send(act.event)
			case closeStream:
				act.stream.Close()
			case launch:
				a.launch(act.run)
			case saveReservations:
				if err := a.saveReservations(act, actions[i+1:]); err != nil {
					a.config.Log("Shutting down the agent: cannot save its reservations: %v", err)
					return false
				}
			case destroy:
				a.destroy(act.container)
			case exitAgent:
				a.config.Log("The master requested the agent to shut down")
				return false
			}
		}
	}
}

// checkpoint stores the changed state.
func (a *Agent) checkpoint(dirty map[string]*run) error {
	if record := (agentRecord{a.m.info.ID, a.Port(), a.m.drain}); record != a.stored {
		if err := a.meta.saveAgent(record); err != nil {
			return err
		}
		a.stored = record
	}
	for id, r := range dirty {
		err := error(nil)
		if r == nil {
			err = a.meta.removeRun(id)
		} else {
			err = a.meta.saveRun(r)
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
	dir, err := a.makeDir(r)
	if err != nil {
		a.config.Log("Executor %s: %v", r.Executor.ExecutorID.Value, err)
		a.m.handleNoSandbox(r.Container, err)
		return
	}
	spec, err := a.prepare(r, dir)
	var p container.Process
	if err == nil {
		p, err = container.Start(spec)
	}
	var execErr *container.ExecError
	switch {
	case errors.As(err, &execErr):
		a.config.Log("Executor %s: %v", r.Executor.ExecutorID.Value, err)
		a.m.handleExit(r.Container, 1<<8) // the same status as from a child process that cannot execute the command
	case err != nil:
		a.config.Log("Executor %s: %v", r.Executor.ExecutorID.Value, err)
		a.m.handleStarted(r.Container, p, err)
		a.m.handleExit(r.Container, container.UnknownStatus)
	default:
		a.m.handleStarted(r.Container, p, nil)
		a.watch(r.Container, p)
	}
}

// watch notifies the loop when a container exits.
func (a *Agent) watch(id string, p container.Process) {
	if a.config.Isolators {
		a.wg.Go(func() { a.watchMemory(id, p) })
	}
	a.wg.Go(func() {
		status, err := p.Wait(a.ctx)
		if a.ctx.Err() != nil {
			return
		}
		if err != nil {
			a.config.Log("Container %s: %v", id, err)
		}
		a.runOnLoop(a.ctx, func() {
			a.touchDir(id)
			a.m.handleExit(id, status)
		})
	})
}

// watchMemory notifies the loop if a container runs out of memory.
func (a *Agent) watchMemory(id string, p container.Process) {
	err := p.Cgroup.WaitOOM(a.ctx)
	if err == nil {
		a.runOnLoop(a.ctx, func() { a.m.handleOOM(id) })
	} else if a.ctx.Err() == nil && !errors.Is(err, os.ErrNotExist) {
		a.config.Log("Cannot watch the memory of container %s: %v", id, err)
	}
}

// touchDir sets the modification time of an exited container's directory, as Mesos does for its
// garbage collection.
func (a *Agent) touchDir(id string) {
	if _, r := a.m.container(id); r != nil && r.state != terminated {
		dir := filepath.Join(a.config.WorkDir, "slaves", a.m.info.ID.GetValue(), "frameworks", r.Framework.ID.GetValue(), "executors", r.Executor.ExecutorID.Value, "runs", id)
		_ = os.Chtimes(dir, a.m.now, a.m.now) // it may have been removed
	}
}

func (a *Agent) destroy(id string) {
	_, r := a.m.container(id)
	if r == nil || r.Process.Pid == 0 {
		return
	}
	p := r.Process
	a.wg.Go(func() {
		if err := container.Kill(a.ctx, p); err != nil && a.ctx.Err() == nil {
			a.config.Log("Failed to kill container %s: %v", id, err)
		}
	})
}
