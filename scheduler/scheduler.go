package scheduler

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/scheduler/master"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/scheduler/store"
)

// Config configures a Scheduler.
type Config struct {
	Store  *store.Store  // open; close it after Run has returned
	Master master.Config // without Log and Crash, which New sets
	Place  place.Config  // without Seed and Overhead, which the Scheduler sets

	// Coordinators lists the hosts (HOST:PORT, or HOST) to which questions may be posted that the
	// sla_policy of a job wants to be asked. No others are asked, so their tasks wait for the
	// deadline of a drain.
	Coordinators []string

	// Leads runs while this node leads, and returns when ctx ends. It may be nil.
	Leads func(ctx context.Context, term uint64)

	Log func(format string, args ...any) // called rarely; may be nil

	// Crash is called before and after each write and each call to the master. It may be
	// nil. Tests kill the process there.
	Crash func(point string)
}

// Scheduler is the loop of one node.
type Scheduler struct {
	Config
	conn *master.Conn

	mu           sync.Mutex   // locked while the leader is in use
	leader       *core.Leader // nil if this node does not lead
	sessionError error        // why there is no session with the master; nil if there is one
}

// New checks the configuration. It does not contact the master yet.
func New(c Config) (*Scheduler, error) {
	if c.Log == nil {
		c.Log = func(string, ...any) {}
	}
	if c.Crash == nil {
		c.Crash = func(string) {}
	}
	c.Master.Log, c.Master.Crash = c.Log, c.Crash
	c.Place.Overhead = c.Master.Executor.Overhead
	conn, err := master.Open(c.Master)
	if err != nil {
		return nil, err
	}
	return &Scheduler{Config: c, conn: conn}, nil
}

// Run leads whenever the store does, until ctx ends. If the store ends, it returns the
// store's error. Tasks keep running after Run.
func (s *Scheduler) Run(ctx context.Context) error {
	defer s.conn.Close()
	for {
		select {
		case term := <-s.Store.Leading():
			s.lead(ctx, term)
		case <-s.Store.Ended():
			return s.Store.Err()
		case <-ctx.Done():
			return nil
		}
	}
}

// lead runs one term as the leader.
func (s *Scheduler) lead(ctx context.Context, term *store.Term) {
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	t := turns{Scheduler: s, ctx: ctx, term: term, changed: make(chan struct{}, 1), asking: &watching}
	s.mu.Lock()
	placing := s.Place
	placing.Seed = rand.Uint64()
	cursor := s.Store.View(func(state *core.State) { s.leader = core.Lead(state, placing) })
	s.sessionError = errors.New("it has not answered yet")
	s.mu.Unlock()
	watching.Go(func() { t.watch(cursor) })
	if s.Leads != nil {
		watching.Go(func() { s.Leads(ctx, term.Number()) })
	}
	s.Log("this node leads")
	t.run()
	s.Log("this node leads no more")
	s.conn.Leave()
	s.ask(func(l *core.Leader, _ *core.State) { l.Resign() })
	s.mu.Lock()
	s.leader = nil
	s.mu.Unlock()
	cancel()
	watching.Wait()
}

// ask calls use with the leader and the state. It returns false if this node does not
// lead.
func (s *Scheduler) ask(use func(*core.Leader, *core.State)) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.leader == nil {
		return false
	}
	s.Store.View(func(state *core.State) { use(s.leader, state) })
	return true
}

var errNotLeading = fmt.Errorf("only the node that leads knows what the master offers: %w", store.ErrNotLeading)

// note records the state of the session with the master. The caller is inside ask.
func (s *Scheduler) note(n *master.News) {
	switch {
	case n.Failed != nil:
		s.sessionError = n.Failed
	case n.Subscribed != nil:
		s.sessionError = nil
	case n.Ended != nil:
		s.sessionError = n.Ended.Err
	}
}

// Session returns nil if there is a session with the master, and otherwise the reason. It
// returns store.ErrNotLeading if this node does not lead.
func (s *Scheduler) Session() error {
	apart := errNotLeading
	s.ask(func(*core.Leader, *core.State) { apart = s.sessionError })
	return apart
}

// Vetoes explains why a task has no place. The only error is store.ErrNotLeading.
func (s *Scheduler) Vetoes(_ context.Context, t *core.Task) (v place.Vetoes, err error) {
	if !s.ask(func(l *core.Leader, _ *core.State) { v = l.Why(time.Now(), t) }) {
		return v, errNotLeading
	}
	return v, nil
}

// Held says what tasks of a job wait for that are to be replaced (core.Leader.Held). The only error
// is store.ErrNotLeading.
func (s *Scheduler) Held(_ context.Context, job core.Key) (held map[string]string, err error) {
	if !s.ask(func(l *core.Leader, _ *core.State) { held = l.Held(time.Now(), job) }) {
		return nil, errNotLeading
	}
	return held, nil
}

// Offers returns the offers that are held. The only error is store.ErrNotLeading.
func (s *Scheduler) Offers(context.Context) (all []place.Offer, err error) {
	if !s.ask(func(l *core.Leader, _ *core.State) { all = l.Offers() }) {
		return nil, errNotLeading
	}
	return all, nil
}

// Free returns the room that agents have offered last. It is nil on a node that does not lead.
func (s *Scheduler) Free() (all []place.Free) {
	s.ask(func(l *core.Leader, _ *core.State) { all = l.Free() })
	return all
}
