package agent

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"sync"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/local/minimesos/agent/container"
	"github.com/dewarhq/dewar/local/minimesos/link"
	"github.com/dewarhq/dewar/local/minimesos/wire"
)

// Agent is a running agent. It is safe for concurrent use. Call Stop and Close at most once
// each, and Stop before Close if both are needed.
type Agent struct {
	config Config
	m      *machine // owned by the loop
	conn   *link.Conn
	meta   metaStore
	stored agentRecord // the state that is on disk

	calls  chan func()   // functions for the loop to run
	thaw   chan struct{} // receives a value to wake a frozen loop
	done   chan struct{} // closed when the loop has exited
	cancel context.CancelFunc
	ctx    context.Context // for the loop, and for goroutines that wait for containers

	server *wire.Server
	wg     sync.WaitGroup // the loop, collectSandboxes, and the goroutines that wait for containers
}

// Start starts an agent. If an earlier agent used the same directory, the new one replaces it:
// it waits for the executors that are still running, kills those that do not resubscribe, and
// reregisters with the master. Start returns when executors can connect.
func Start(c Config) (*Agent, error) {
	c, err := c.withDefaults()
	if err != nil {
		return nil, err
	}
	a := &Agent{config: c, calls: make(chan func()), thaw: make(chan struct{}, 1), done: make(chan struct{})}
	a.m = &machine{config: c, now: time.Now(), random: newUUID, phase: serving}
	a.m.info = mesos.AgentInfo{Hostname: c.Hostname, Resources: c.Resources, Attributes: c.Attributes}
	if a.meta, err = openMeta(c.WorkDir); err != nil {
		return nil, err
	}
	a.ctx, a.cancel = context.WithCancel(context.Background())
	if err := a.recoverCheckpoint(); err != nil {
		a.cancel()
		a.wg.Wait()
		if a.server != nil && c.Server == nil {
			a.server.Close()
		}
		a.meta.close()
		return nil, err
	}
	a.wg.Go(a.run)
	a.wg.Go(a.collectSandboxes)
	return a, nil
}

// recoverCheckpoint reads what the earlier agent has stored, and serves on the same port.
func (a *Agent) recoverCheckpoint() error {
	record, runs, err := a.meta.load()
	if err != nil {
		return err
	}
	if a.m.reservations, err = a.meta.loadReservations(); err != nil {
		return err
	}
	if err := a.destroyOrphans(false); err != nil {
		return err
	}
	if err := a.checkOrphanCgroups(runs); err != nil {
		return err
	}
	a.server = a.config.Server
	if a.server == nil {
		if a.server, err = wire.Listen(record.Port, ""); err != nil {
			return err
		}
	}
	port := int32(a.server.Port)
	a.m.info.Port, a.m.info.ID, a.m.drain = &port, record.ID, record.Drain
	a.m.recoverRuns(runs)
	for _, r := range runs {
		a.watch(r.Container, r.Process)
	}
	return a.server.Serve(a.handler())
}

// newUUID returns a random UUID (version 4).
func newUUID() []byte {
	b := make([]byte, 16)
	rand.Read(b) // never fails
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	return b
}

// Port returns the port of its API.
func (a *Agent) Port() int { return int(*a.m.info.Port) }

// Connect gives the agent a new connection to the master, which replaces the current one.
func (a *Agent) Connect(conn *link.Conn) {
	if !a.runOnLoop(context.Background(), func() {
		if a.conn != nil {
			a.conn.Close()
		}
		a.conn = conn
		a.m.setConnected(true)
	}) {
		conn.Close()
	}
}

// Freeze suspends the agent, like SIGSTOP. Connections are still accepted, but are served only
// after Thaw.
func (a *Agent) Freeze() {
	frozen := make(chan struct{})
	select {
	case a.calls <- func() {
		select {
		case <-a.thaw: // discard the value of an earlier Thaw
		default:
		}
		close(frozen)
		select {
		case <-a.thaw:
		case <-a.ctx.Done():
		}
	}:
		<-frozen
	case <-a.done:
	}
}

// Thaw resumes a frozen agent.
func (a *Agent) Thaw() {
	select {
	case a.thaw <- struct{}{}:
	default:
	}
}

// Done returns a channel that is closed when the agent has stopped serving: after Stop or
// Close, or because the master shut it down.
func (a *Agent) Done() <-chan struct{} { return a.done }

// Stop stops the agent as SIGKILL would. Its executors keep running unless their framework has
// checkpointing disabled. A later Start recovers them.
func (a *Agent) Stop() error {
	a.halt()
	defer a.meta.close()
	return a.killContainers(func(f *framework) bool { return f.info.Checkpoint == nil || !*f.info.Checkpoint })
}

// Close stops the agent, kills everything that it started, and waits for all of it to exit.
// After Stop, it kills the remaining executors unless another agent has locked the directory.
func (a *Agent) Close() error {
	a.halt()
	if err := a.meta.lock(); err != nil {
		return nil // the executors belong to another agent
	}
	defer a.meta.close()
	return errors.Join(a.killContainers(func(*framework) bool { return true }), a.destroyOrphans(true))
}

// halt stops the loop, the server, and the goroutines that wait for containers.
func (a *Agent) halt() {
	a.cancel()
	a.wg.Wait()
}

// killTimeout is how long to wait for killed containers to exit.
const killTimeout = 30 * time.Second

// killContainers kills the containers of the selected frameworks, and deletes their records.
func (a *Agent) killContainers(match func(*framework) bool) error {
	ctx, cancel := context.WithTimeout(context.Background(), killTimeout)
	defer cancel()
	var ids []string
	var procs []container.Process
	for _, f := range a.m.frameworks {
		if !match(f) {
			continue
		}
		for _, r := range f.runs {
			ids = append(ids, r.Container)
			if r.state != terminated {
				procs = append(procs, r.Process)
			}
		}
	}
	if err := container.Destroy(ctx, procs...); err != nil {
		return fmt.Errorf("destroy the agent's containers: %w", err)
	}
	for _, id := range ids {
		if err := a.meta.removeRun(id); err != nil {
			return err
		}
	}
	return nil
}

// runOnLoop runs f on the loop and waits for it to return. It returns false if the loop has
// exited or ctx is done first.
func (a *Agent) runOnLoop(ctx context.Context, f func()) bool {
	done := make(chan struct{})
	select {
	case a.calls <- func() { f(); close(done) }:
		<-done
		return true
	case <-a.done:
	case <-ctx.Done():
	}
	return false
}
