package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/dewarhq/dewar/scheduler/place"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/scheduler/eventlog"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/leader"
	"github.com/dewarhq/dewar/scheduler/store"
)

var background = context.Background()

// scheduler is the leading node with its cluster. Now is the simulated time.
type scheduler struct {
	*cluster
	now    time.Time
	store  *store.Store
	term   *store.Term
	leader *leader.Leader

	agentLog *eventlog.Agents // nil unless the log is measured

	events       int           // number of recorded events
	assigned     int           // number of assigned tasks
	decisionTime time.Duration // CPU time for decisions
	lastCPU      time.Duration // CPU time of the latest call of measure
}

// timePerDecision returns the CPU time for decisions per assigned task.
func (s *scheduler) timePerDecision() time.Duration {
	return s.decisionTime / time.Duration(max(1, s.assigned))
}

// lead waits until a store is the leader and creates the scheduler's Leader from its
// state.
func (s *scheduler) lead(node *store.Store) error {
	select {
	case s.term = <-node.Leading():
	case <-node.Ended():
		return node.Err()
	case <-time.After(time.Minute):
		return errors.New("the store did not become the leader within a minute")
	}
	s.store = node
	node.Observe(func(state *fsm.State) func(*fsm.Delta) {
		s.leader = leader.New(state, place.Config{Seed: 1})
		s.leader.Subscribed(s.now)
		return s.leader.Observe
	})
	return nil
}

// run advances the time until done returns true, for at most two hours.
func (s *scheduler) run(done func(*fsm.State) bool) error {
	for end := s.now.Add(2 * time.Hour); ; {
		wake, err := s.step()
		if err != nil {
			return err
		}
		if next := s.cluster.nextEventTime(); wake.IsZero() || !next.IsZero() && next.Before(wake) {
			wake = next
		}
		if !wake.IsZero() && !wake.After(s.now) {
			continue
		}
		finished := false
		s.store.View(func(state *fsm.State) { finished = done(state) })
		if finished {
			return nil
		}
		if wake.IsZero() || wake.After(end) {
			return fmt.Errorf("the scheduler is idle at %v with unfinished work: %s", s.now, s.explainPending())
		}
		s.now = wake
	}
}

// step is one iteration of the scheduler's loop: it records the master's messages
// together with the decisions, and then carries out the decisions.
func (s *scheduler) step() (wake time.Time, err error) {
	offers, reports := s.dueEvents(s.now)
	var received []fsm.Event
	var d leader.Decision
	s.store.View(func(state *fsm.State) {
		for _, r := range reports {
			s.leader.Confirm(s.now, r)
			if r := leader.ForLog(state, r); state.Changes(r) {
				s.leader.HandleReport(s.now, r)
				received = append(received, fsm.Event{At: s.now, Reported: &r})
			}
		}
		s.logAgents(state, offers, reports)
		start := cpuTime(unix.CLOCK_THREAD_CPUTIME_ID)
		for _, o := range offers {
			s.leader.Offer(s.now, o)
		}
		d = s.leader.Decide(s.now)
		s.decisionTime += cpuTime(unix.CLOCK_THREAD_CPUTIME_ID) - start
	})
	events := append(d.Events, received...)
	outcomes, err := s.record(events)
	if err != nil {
		return wake, err
	}
	if err := s.term.Confirm(background); err != nil {
		return wake, err
	}
	if d.ReadInventory {
		s.readInventory()
	}
	if len(events) > 0 || d.ReadInventory {
		d.Wake = s.now // they may have consequences
	}
	return d.Wake, s.sendCalls(d, outcomes)
}

// readInventory passes the master's inventory to the leader. Its work on that counts toward the decisions.
func (s *scheduler) readInventory() {
	inventory := s.inventory()
	s.store.View(func(*fsm.State) {
		start := cpuTime(unix.CLOCK_THREAD_CPUTIME_ID)
		s.leader.HandleInventory(s.now, s.now, inventory, nil)
		s.decisionTime += cpuTime(unix.CLOCK_THREAD_CPUTIME_ID) - start
	})
}

// logAgents passes the master's messages to the log, as the scheduler's loop does.
func (s *scheduler) logAgents(state *fsm.State, offers []place.Offer, reports []fsm.Reported) {
	if s.agentLog == nil {
		return
	}
	for i := range reports {
		s.agentLog.Reported(&reports[i], state.Tasks[reports[i].Task])
	}
	for i := range offers {
		s.agentLog.Offered(&offers[i].Agent)
	}
}

func (s *scheduler) record(events []fsm.Event) ([]fsm.Outcome, error) {
	s.events += len(events)
	outcomes, err := s.term.Propose(background, events...)
	for _, o := range outcomes {
		if o.Rejection != nil {
			return nil, fmt.Errorf("an event was refused: %w", o.Rejection)
		}
	}
	return outcomes, err
}

// sendCalls sends the decisions to the master.
func (s *scheduler) sendCalls(d leader.Decision, outcomes []fsm.Outcome) error {
	if d.Revive {
		s.revive(s.now)
	}
	for _, l := range d.Launches {
		s.assigned += len(l.Tasks)
		if err := s.launch(s.now, l.Granted(outcomes)); err != nil {
			return err
		}
	}
	s.suppressed = s.suppressed || d.Suppress
	for _, r := range d.Declines {
		s.returnOffer(r.Offer, s.now.Add(r.Filter))
	}
	for _, k := range d.Kills {
		s.kill(s.now, k.Task)
	}
	for _, t := range d.ReportRequests {
		s.scheduleReport(s.now, fsm.Reported{Task: t.ID, Agent: t.Agent, Status: fsm.TaskRunning, NoHealth: true})
	}
	if d.Reconcile != nil {
		for _, t := range d.Reconcile.Tasks {
			s.reconcile(s.now, t.ID)
		}
	}
	return nil
}
