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

	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/scheduler/place"
)

// News is an event of a session, for the loop that owns the connection. Exactly one field
// is set.
type News struct {
	Failed     error       // an attempt to subscribe has failed, with another error than the last; the next attempt follows
	Subscribed *Subscribed // the first event of a successful session; earlier offers and filters are void
	Offers     []place.Offer
	Rescinded  string // id of an offer
	Reported   *Report
	Announced  []core.Maintenance
	Withdrawn  string // id of an inverse offer that is rescinded
	AgentLost  string // id of an agent; the status of its tasks is reported separately
	Ended      *Ended // the last event of a session
}

// Subscribed says that the master has accepted the framework.
type Subscribed struct {
	FrameworkID string // store it before anything is launched
	Master      string // host:port
}

// Report is a status update of a task. Its Status is empty if core has no word for Mesos'
// state.
type Report struct {
	core.Reported
	uuid []byte // nil if the update needs no acknowledgement
}

// Ended says why the session has ended.
type Ended struct {
	Err error // never nil

	// Another connection has subscribed with our framework id: that of another leader, or
	// a late attempt of our own. Check that this node still leads before you subscribe
	// again.
	FailedOver bool
	// The master has removed the framework and its tasks, and does not accept the id
	// again. The next subscription must be without an id.
	Removed bool
}

// Conn is a connection to the master. It belongs to one loop, which receives its News and
// calls its methods. No method waits for the master, except Close, which waits for
// goroutines. Without a session, calls are dropped.
type Conn struct {
	config   Config
	finder   finder
	now      *session
	working  sync.WaitGroup
	failures atomic.Int32 // number of attempts and short sessions in a row, for the back-off
}

// waiting is the capacity of the News channel, for events that arrive while the loop
// writes.
const waiting = 1000

// Open creates a connection without contacting the master. The error says what is wrong
// with the configuration.
func Open(c Config) (*Conn, error) {
	c, err := c.complete()
	finder, wrong := newFinder(c)
	if err := errors.Join(err, wrong); err != nil {
		return nil, fmt.Errorf("find the Mesos master: %w", err)
	}
	return &Conn{config: c, finder: finder}, nil
}

// Subscribe leaves the current session, if any, and tries until there is a new one.
// frameworkID is empty for a new framework.
func (c *Conn) Subscribe(frameworkID string) {
	c.Leave()
	ctx, cancel := context.WithCancel(context.Background())
	s := &session{
		Config: c.config, finder: c.finder, rough: &c.failures, framework: frameworkID,
		cancel: cancel, news: make(chan News, waiting), orders: newOrders(),
	}
	c.now = s
	c.working.Go(func() {
		defer cancel()
		s.run(ctx)
	})
}

// News returns the events of the current session. Each Subscribe makes a new channel. It
// is never closed, and nil without a session.
func (c *Conn) News() <-chan News {
	if c.now == nil {
		return nil
	}
	return c.now.news
}

// Leave ends the current session. No more events of it are delivered.
func (c *Conn) Leave() {
	if c.now != nil {
		c.now.cancel()
	}
	c.now = nil
}

// Close ends the connection, and returns when all of its goroutines have ended. Call no
// method after it. The master keeps our tasks for the failover timeout.
func (c *Conn) Close() error {
	c.Leave()
	c.working.Wait()
	return nil
}

func (c *Conn) order(o order) {
	if c.now != nil {
		c.now.orders.give(o)
	}
}

func (c *Conn) call(call *scheduler.Call) { c.order(order{call: call}) }

// Accept launches tasks. Those that cannot be launched are reported as lost.
func (c *Conn) Accept(l core.Launch) { c.order(order{launch: &l}) }

// Decline returns offers to the master. It does not offer the same resources again for
// the filter time, unless the agent has more by then, or after Revive.
func (c *Conn) Decline(offers []string, filter time.Duration) {
	d := &scheduler.Call_Decline{Filters: refuse(filter)}
	for _, offer := range offers {
		c.order(order{forget: offer})
		d.OfferIDs = append(d.OfferIDs, mesos.OfferID{Value: offer})
	}
	c.call(&scheduler.Call{Type: scheduler.Call_DECLINE, Decline: d})
}

func refuse(d time.Duration) *mesos.Filters {
	seconds := d.Seconds()
	return &mesos.Filters{RefuseSeconds: &seconds}
}

// Kill kills a task; agent may be empty. The call may be lost, so repeat it until the end
// of the task is reported.
func (c *Conn) Kill(task, agent string) {
	c.call(&scheduler.Call{Type: scheduler.Call_KILL, Kill: &scheduler.Call_Kill{TaskID: mesos.TaskID{Value: task}, AgentID: agentID(agent)}})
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

const mostReconciled = 1000 // tasks in one call

// Reconcile asks the master to report the status of the given tasks; no tasks means all
// that it knows. After a restart the master reports nothing of tasks whose agents have
// not registered again.
func (c *Conn) Reconcile(tasks []*core.Task) {
	for {
		now := tasks[:min(len(tasks), mostReconciled)]
		tasks = tasks[len(now):]
		r := &scheduler.Call_Reconcile{}
		for _, t := range now {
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

// Teardown removes the framework at the master, which kills all its tasks.
func (c *Conn) Teardown() { c.call(&scheduler.Call{Type: scheduler.Call_TEARDOWN}) }
