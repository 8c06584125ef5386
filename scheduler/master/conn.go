package master

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/scheduler"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/leader"
	"github.com/dewarhq/dewar/scheduler/place"
)

// Event is an event of a session, for the loop that owns the connection. Exactly one field
// is set.
type Event struct {
	Failed     error       // a subscription attempt failed with a different error than the last; it will be retried
	Subscribed *Subscribed // the first event of a session; earlier offers and filters are invalid
	Offers     []place.Offer
	Rescinded  string // ID of an offer
	Reported   *Report
	Announced  []leader.Maintenance
	Withdrawn  string // ID of an inverse offer that is rescinded
	AgentLost  string // ID of an agent; the status of its tasks is reported separately
	Ended      *Ended // the last event of a session
}

// Subscribed reports that the master has accepted the framework.
type Subscribed struct {
	FrameworkID string // store it before anything is launched
	Master      string // host:port
}

// Report is a task status update. Its Status is empty if package fsm has no equivalent of the Mesos
// state.
type Report struct {
	fsm.Reported
	Sent time.Time // on the clock of the sender
	uuid []byte    // nil if the update needs no acknowledgment
}

// Ended reports why a session ended.
type Ended struct {
	Err error // never nil

	// FailedOver means that another connection subscribed with the same framework ID: another
	// leader's, or a delayed attempt by this node. Verify that this node is still the leader
	// before subscribing again.
	FailedOver bool
	// Removed means that the master removed the framework and its tasks and will not accept the
	// ID again. The next subscription must omit the ID.
	Removed bool
}

// Conn is a connection to the master. It is owned by one goroutine, which receives its events
// and calls its methods. No method blocks, except Probe, ReadInventory and Close. Without a
// session, calls are dropped.
type Conn struct {
	config   Config
	finder   finder
	session  *session
	wg       sync.WaitGroup
	failures atomic.Int32 // consecutive failed attempts and short sessions, for the backoff
}

// eventBufferSize is the capacity of the event channel, for events that arrive while the loop
// is writing.
const eventBufferSize = 1000

// Open creates a connection without contacting the master. It fails only if the configuration
// is invalid.
func Open(c Config) (*Conn, error) {
	c, err := c.withDefaults()
	finder, finderErr := newFinder(c)
	if err := errors.Join(err, finderErr); err != nil {
		return nil, fmt.Errorf("find the Mesos master: %w", err)
	}
	return &Conn{config: c, finder: finder}, nil
}

// Subscribe leaves the current session, if any, and retries in the background until a new one
// is established. frameworkID is empty for a new framework.
func (c *Conn) Subscribe(frameworkID string) {
	c.Leave()
	ctx, cancel := context.WithCancel(context.Background())
	s := &session{
		Config: c.config, finder: c.finder, failures: &c.failures, framework: frameworkID,
		cancel: cancel, events: make(chan Event, eventBufferSize), calls: newCallQueue(),
	}
	c.session = s
	c.wg.Go(func() {
		defer cancel()
		s.run(ctx)
	})
}

// Events returns the events of the current session. Each Subscribe makes a new channel. It
// is never closed, and nil without a session.
func (c *Conn) Events() <-chan Event {
	if c.session == nil {
		return nil
	}
	return c.session.events
}

// Leave ends the current session. None of its events are delivered afterward.
func (c *Conn) Leave() {
	if c.session != nil {
		c.session.cancel()
	}
	c.session = nil
}

// Close closes the connection and waits for its goroutines to exit. No method may be called
// afterward. The master keeps the framework's tasks for the failover timeout.
func (c *Conn) Close() error {
	c.Leave()
	c.wg.Wait()
	return nil
}

func (c *Conn) enqueue(cmd command) {
	if c.session != nil {
		c.session.calls.push(cmd)
	}
}

func (c *Conn) call(call *scheduler.Call) { c.enqueue(command{call: call}) }

// Accept launches tasks. Those that cannot be launched are reported as lost.
func (c *Conn) Accept(l leader.Launch) { c.enqueue(command{launch: &l}) }

// Decline returns offers to the master. It does not offer the same resources again for
// the filter time, unless the agent has more by then, or after Revive.
func (c *Conn) Decline(offers []string, filter time.Duration) {
	d := &scheduler.Call_Decline{Filters: refuseFilter(filter)}
	for _, offer := range offers {
		c.enqueue(command{removeOffer: offer})
		d.OfferIDs = append(d.OfferIDs, mesos.OfferID{Value: offer})
	}
	c.call(&scheduler.Call{Type: scheduler.Call_DECLINE, Decline: d})
}

func refuseFilter(d time.Duration) *mesos.Filters {
	seconds := d.Seconds()
	return &mesos.Filters{RefuseSeconds: &seconds}
}

// Message sends data to the executor of a task. It may be lost or arrive late.
func (c *Conn) Message(t *fsm.Task, data []byte) {
	c.call(&scheduler.Call{Type: scheduler.Call_MESSAGE, Message: &scheduler.Call_Message{
		AgentID: mesos.AgentID{Value: t.Agent}, ExecutorID: mesos.ExecutorID{Value: t.ExecutorID()}, Data: data,
	}})
}

func agentID(agent string) *mesos.AgentID {
	if agent == "" {
		return nil
	}
	return &mesos.AgentID{Value: agent}
}

// Acknowledge tells the agent that a report is stored. Until then the agent repeats the
// report, and sends no later one of that task.
func (c *Conn) Acknowledge(r Report) {
	if len(r.uuid) > 0 {
		c.call(&scheduler.Call{Type: scheduler.Call_ACKNOWLEDGE, Acknowledge: &scheduler.Call_Acknowledge{
			AgentID: mesos.AgentID{Value: r.Agent}, TaskID: mesos.TaskID{Value: r.Task}, UUID: r.uuid,
		}})
	}
}

const maxReconcileBatch = 1000 // tasks in one call

// Reconcile asks the master to report the status of the given tasks; no tasks means all
// that it knows. After a restart the master reports nothing of tasks whose agents have
// not registered again.
func (c *Conn) Reconcile(tasks []*fsm.Task) {
	for {
		batch := tasks[:min(len(tasks), maxReconcileBatch)]
		tasks = tasks[len(batch):]
		r := &scheduler.Call_Reconcile{}
		for _, t := range batch {
			r.Tasks = append(r.Tasks, scheduler.Call_Reconcile_Task{TaskID: mesos.TaskID{Value: t.ID}, AgentID: agentID(t.Agent)})
		}
		c.call(&scheduler.Call{Type: scheduler.Call_RECONCILE, Reconcile: r})
		if len(tasks) == 0 {
			return
		}
	}
}

// Suppress stops offers until Revive. Revive requests all offers, including those of
// declined resources.
func (c *Conn) Suppress() { c.call(&scheduler.Call{Type: scheduler.Call_SUPPRESS}) }
func (c *Conn) Revive()   { c.call(&scheduler.Call{Type: scheduler.Call_REVIVE}) }
