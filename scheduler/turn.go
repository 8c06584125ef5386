package scheduler

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/scheduler/master"
	"github.com/dewarhq/dewar/scheduler/store"
)

const (
	atOnce = 1000        // maximum number of events in one turn
	pause  = time.Second // after a turn that has failed
)

// turns runs one turn after the other during a term.
type turns struct {
	*Scheduler
	ctx     context.Context
	term    *store.Term
	asking  *sync.WaitGroup
	changed chan struct{} // receives a value when the state may have changed
	failure string        // the last error that was logged, to avoid repeating it
	duplicateFramework
}

// run returns when the term or ctx ends.
func (t *turns) run() {
	wake := time.NewTimer(0)
	defer wake.Stop()
	for {
		var news []master.News
		select {
		case one := <-t.conn.News():
			news = t.rest(one)
		case <-t.changed:
		case <-wake.C:
		case <-t.term.Over():
			return
		case <-t.ctx.Done():
			return
		}
		next, err := t.take(news)
		if t.ctx.Err() != nil {
			return
		}
		t.finishTurn(err)
		if err != nil {
			next = time.Now().Add(pause)
		}
		if wake.Stop(); !next.IsZero() {
			wake.Reset(time.Until(next))
		}
	}
}

// rest returns first and all events that are waiting after it, up to atOnce.
func (t *turns) rest(first master.News) []master.News {
	news := []master.News{first}
	for len(news) < atOnce {
		select {
		case one := <-t.conn.News():
			news = append(news, one)
		default:
			return news
		}
	}
	return news
}

// finishTurn handles the result of a turn. After a failure it closes the session with the
// master, and the next turn subscribes again.
func (t *turns) finishTurn(err error) {
	if err == nil {
		t.failure = ""
		return
	}
	if text := err.Error(); text != t.failure && !errors.Is(err, store.ErrNotLeading) {
		t.failure = text
		t.Log("nothing can be decided, and we go on trying: %s", text)
	}
	t.conn.Leave()
	t.ask(func(l *core.Leader, _ *core.State) {
		l.Disconnected()
		t.sessionError = err
	})
}

// turn contains what one turn records, and the calls that follow.
type turn struct {
	core.Decision
	more     []core.Event       // events to record in addition to those of the Decision
	reported map[string]bool    // ids of the tasks that have a report in more
	reports  []master.Report    // to be acknowledged after they are recorded
	leaving  []core.Maintenance // to be confirmed to the master
	ended    *master.Ended
}

// take runs one turn. It returns when the next one is due if nothing happens before; zero
// means never.
func (t *turns) take(news []master.News) (next time.Time, err error) {
	now := time.Now()
	what := turn{reported: map[string]bool{}}
	t.ask(func(l *core.Leader, s *core.State) {
		for i := range news {
			what.hear(now, &news[i], l, s)
			t.note(&news[i])
			if t.hear(now, &news[i]); t.lost() {
				t.sessionError = errRival
			}
		}
		what.Decision = l.Decide(now)
	})
	t.maintain(what.Maintain)
	t.inquire(what.Questions)
	if what.ended != nil {
		t.Log("the session with the Mesos master is over: %v", what.ended.Err)
		if t.lost() {
			t.Log("%v", errRival)
		}
		t.conn.Leave()
	}
	events := append(what.Events, what.more...)
	outcomes, err := t.record(events)
	if err != nil {
		return next, err
	}
	if len(events) > 0 {
		what.Wake = now // take another turn at once, because the recorded events may have consequences
	}
	return what.Wake, t.say(&what, outcomes)
}

func (t *turn) hear(now time.Time, n *master.News, l *core.Leader, s *core.State) {
	switch {
	case n.Subscribed != nil:
		if id := n.Subscribed.FrameworkID; id != s.Framework {
			t.more = append(t.more, core.Event{At: now, Framework: &core.Framework{ID: id}})
		}
		l.Subscribed(now)
	case n.Rescinded != "":
		l.Rescind(n.Rescinded)
	case n.Withdrawn != "":
		l.RescindInverse(now, n.Withdrawn)
	case n.Reported != nil:
		t.reports = append(t.reports, *n.Reported)
		if r := s.ForLog(n.Reported.Reported); t.reported[r.Task] || s.Changes(r) {
			t.reported[r.Task] = true
			t.more = append(t.more, core.Event{At: now, Reported: &r})
			l.NoteEnd(now, r)
		}
	case n.Ended != nil:
		t.ended = n.Ended
		l.Disconnected()
		if t.ended.Removed {
			t.more = append(t.more, core.Event{At: now, Framework: &core.Framework{}})
		}
	}
	for _, o := range n.Offers {
		l.Offer(now, o)
	}
	for _, m := range n.Announced {
		if l.InverseOffer(now, m) {
			t.leaving = append(t.leaving, m)
		}
	}
}

// maintain records the maintenance of machines that the master has announced. Nodes of an older
// version do not know such events; then the tasks stay until the machine goes. All events are
// proposed together, because to ask a node that does not answer takes seconds.
func (t *turns) maintain(events []core.Event) {
	if len(events) == 0 {
		return
	}
	if _, err := t.Store.Propose(t.ctx, events...); err != nil && t.ctx.Err() == nil {
		t.Log("the maintenance that the Mesos master has announced is not recorded, so tasks stay until the machines go: %v", err)
	}
}

func (t *turns) record(events []core.Event) ([]core.Outcome, error) {
	if len(events) == 0 {
		return nil, nil
	}
	t.Crash("before a write")
	outcomes, err := t.term.Propose(t.ctx, events...)
	t.Crash("after a write")
	return outcomes, err
}

// say makes the calls to the master that follow from a recorded turn. Without a session
// it subscribes.
func (t *turns) say(what *turn, outcomes []core.Outcome) error {
	deaf := t.conn.News() == nil
	if deaf && t.lost() || !deaf && what.silent() {
		return nil
	}
	if err := t.term.Confirm(t.ctx); err != nil {
		return err
	}
	if deaf {
		framework := ""
		t.Store.View(func(s *core.State) { framework = s.Framework })
		t.conn.Subscribe(framework)
		return nil
	}
	if what.Revive {
		t.conn.Revive()
	}
	for _, l := range what.Launches {
		if l = l.Granted(outcomes); len(l.Tasks) > 0 {
			t.conn.Accept(l)
			continue
		}
		t.conn.Decline(l.Offers, 0)
	}
	if what.Suppress {
		t.conn.Suppress()
	}
	for filter, offers := range what.declined() {
		t.conn.Decline(offers, filter)
	}
	for _, k := range what.Kills {
		t.conn.Kill(k.Task, k.Agent)
	}
	if r := what.Reconcile; r != nil {
		if len(r.Tasks) > 0 {
			t.conn.Reconcile(r.Tasks)
		}
		if r.All {
			t.conn.Reconcile(nil)
		}
	}
	for _, r := range what.reports {
		t.conn.Acknowledge(r)
	}
	for _, m := range what.leaving {
		t.conn.Leaving(m)
	}
	return nil
}

// declined returns the ids of the offers to decline, by filter time.
func (t *turn) declined() map[time.Duration][]string {
	by := map[time.Duration][]string{}
	for _, r := range t.Declines {
		by[r.Filter] = append(by[r.Filter], r.Offer)
	}
	return by
}

func (t *turn) silent() bool {
	return !t.Revive && !t.Suppress && len(t.Launches)+len(t.Declines)+len(t.Kills)+len(t.reports)+len(t.leaving) == 0 && t.Reconcile == nil
}

// watch signals changed after each event in the store, whatever its origin.
func (t *turns) watch(cursor uint64) {
	for {
		news, err := t.Store.Follow(t.ctx, cursor)
		switch {
		case errors.Is(err, store.ErrTooOld):
			cursor = t.Store.View(func(*core.State) {})
		case err != nil:
			return
		default:
			cursor = news[len(news)-1].Cursor
		}
		select {
		case t.changed <- struct{}{}:
		default:
		}
	}
}
