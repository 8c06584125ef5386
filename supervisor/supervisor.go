package supervisor

import (
	"context"
	"slices"
	"time"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/supervisor/shim/client"
	"github.com/dewarhq/dewar/task"
)

// supervisor drives one task. Its fields belong to the goroutine of Run.
type supervisor struct {
	Config
	launch launched

	machine *machine.Machine
	journal *taskJournal
	boot    string // ID of this boot
	taken   bool   // our TakenUp is recorded

	until context.Context // ends with the supervisor, and so do its goroutines
	leave context.CancelFunc

	shim     shimLink
	control  controlServer
	upgrade  upgrade
	alarm    *alarm
	groups   *controlGroups
	askers   askers
	hooks    lifecycleHooks
	checks   healthChecks
	evidence evidenceBundles
	notifier *notifier
	disk     diskLimit
	starts   starts
	cleanup  cleanup
	clearing bool // the shim was asked to clear

	facts   []machine.Record    // known, and not yet recorded
	pending map[task.RunID]bool // runs that these are about
	stale   map[task.RunID]bool // runs that have a status, and were unknown to the journal
	kills   []machine.KillAsked // requests to end the task, to be recorded

	// What is still to be done. Any method may set these; step acts on them.
	relist   bool // ask the shim for everything: a notification may have been missed
	resume   bool // repeat what a supervisor that died may have left undone
	shutdown bool // read the file shutdown
	cleared  bool // the shim says that nothing lives

	awaitingEmpty bool // the shim says that nothing lives, but the task's group is not empty yet
}

// drive recovers, and then runs the loop until the task is finished (nil), ctx is done,
// or an error stops it; errShimGone is one.
func (s *supervisor) drive(ctx context.Context, g client.Greeting) error {
	s.clearing, s.cleared = false, false
	if s.machine.Phase().Over() {
		settleNames(&s.Config)
		s.inform()
		return s.end(ctx)
	}
	if err := s.compare(ctx, g); err != nil {
		return err
	}
	s.facts = append(s.facts, s.groups.setUp(ctx, g.ShimPid)...)
	s.oomKilled(s.groups.oom.victims(nil)) // while no supervisor lived
	if err := s.openDisk(ctx); err != nil {
		return err
	}
	if err := s.keepNetwork(); err != nil {
		return err
	}
	s.resume, s.shutdown = true, true
	for {
		if err := s.settle(ctx); err != nil {
			return err
		}
		if s.machine.Phase().Over() {
			return s.end(ctx)
		}
		if err := s.control.open(ctx); err != nil { // the urgent work after a start is done
			return err
		}
		if err := s.shim.hello(); err != nil {
			return err
		}
		if err := s.wait(ctx); err != nil {
			return err
		}
	}
}

// openDisk begins to enforce the limit of the disk. If that is impossible, the task fails,
// unless something of it lives.
func (s *supervisor) openDisk(ctx context.Context) error {
	lives := !s.rebooted() && len(s.machine.Live())+len(s.machine.Orphans()) > 0
	err := s.disk.open(ctx, lives)
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if err != nil {
		s.facts = append(s.facts, machine.Denied{Reason: err.Error()})
	}
	return nil
}

// wakeAt returns the boot time at which the loop has to run even if nothing happens; 0:
// never. On a full disk, decisions that cannot be recorded stay due, so the loop pauses
// for a moment before it tries again.
func (s *supervisor) wakeAt() int64 {
	at, ok := s.machine.Deadline()
	if due := s.notifier.due; due != 0 && (!ok || due < at) {
		at, ok = due, true
	}
	switch {
	case !ok:
		return 0
	case s.machine.Full():
		return max(at, now().Boot+int64(100*time.Millisecond))
	}
	return at
}

// wait blocks until something happens, and takes it in.
func (s *supervisor) wait(ctx context.Context) error {
	if err := s.alarm.set(s.wakeAt()); err != nil {
		return err
	}
	select {
	case event, ok := <-s.shim.events():
		if !ok {
			return s.shim.gone()
		}
		s.hear(event)
	case a := <-s.control.requests():
		return s.answer(ctx, a)
	case next := <-s.upgrade.answered():
		return s.upgrade.handOver(next)
	case k := <-s.Callbacks.Kills:
		s.kills = append(s.kills, k)
	case <-s.alarm.rang:
		s.alarm.heard()
	case k := <-s.groups.kills:
		s.groupKilled(k)
	case i := <-s.evidence.done:
		s.evidenceDone(i)
	case r := <-s.hooks.results:
		if s.hooks.done(r) {
			s.facts = append(s.facts, r)
		}
	case a := <-s.notifier.attempts():
		s.notifier.done(a)
	case event, ok := <-s.groups.oom.events():
		if ok {
			s.groups.oom.readEvents(event.Group)
		} else if err := s.groups.oom.ended(); err != nil {
			s.log("kills for lack of memory are detected only when a process ends: %v", err)
		}
	case <-s.groups.oom.recheck.C:
		s.oomKilled(s.groups.oom.lookAgain())
	case <-s.checks.answered():
		s.checks.collect()
	case m := <-s.disk.measurements():
		if r, passed := s.disk.take(m); passed && s.machine.Phase() == machine.Active {
			s.facts = append(s.facts, r)
		}
	case <-s.starts.retry.C:
		possible, err := s.starts.possible()
		if possible {
			s.startWaiting()
		}
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	return nil
}

// hear takes in a notification of the shim, and all others that wait behind it.
func (s *supervisor) hear(event client.Event) {
	rung := make(map[task.RunID]bool)
	for {
		switch event.Kind {
		case shim.EventStarted, shim.EventReady, shim.EventEnded, shim.EventEmptied:
			rung[event.RunID] = true
		case shim.EventCleared:
			s.relist, s.cleared = true, s.clearing
		case shim.EventShutdown:
			s.shutdown = true
		default: // EventList, or a kind that only a newer shim knows
			s.relist = true
			if s.clearing { // its notification may be among those that were lost
				s.queue(machine.Clear{})
			}
		}
		next, ok := client.Event{}, false
		select {
		case next, ok = <-s.shim.events():
		default:
		}
		if !ok {
			break
		}
		event = next
	}
	for id := range rung {
		s.readRunStatus(id)
	}
}

// settle records what is known and does what the machine decides, until nothing is left
// to do, or there is no room to record it.
func (s *supervisor) settle(ctx context.Context) error {
	for {
		more, err := s.step(ctx)
		if err != nil {
			return err
		}
		if !more && s.shim.idle() {
			s.checks.follow()
			s.notifier.follow()
			s.journal.compactIfDue()
			return nil
		}
		if !more {
			if err := s.shim.send(s.answered); err != nil {
				return err
			}
		}
	}
}

// step does what comes next. It returns false if there is nothing to do, or no room to
// record it. Requests to the shim are queued meanwhile; each follows from something
// that is recorded.
func (s *supervisor) step(ctx context.Context) (more bool, err error) {
	switch {
	case len(s.facts) > 0:
		return s.recordFacts()
	case s.relist || !s.taken:
		return true, s.list(ctx)
	case len(s.checks.due) > 0:
		return true, s.recordAnswers()
	case s.cleared:
		s.noteCleared()
		return true, nil
	case s.groups.frozen && !s.machine.Paused():
		return true, s.groups.settleFreezer(ctx)
	case s.resume:
		s.resume = false
		s.redo()
		return true, nil
	case s.shutdown:
		return true, s.handleShutdown()
	case len(s.kills) > 0:
		return s.recordKill()
	}
	decisions := s.machine.Decide(now())
	if len(decisions) == 0 {
		return false, nil
	}
	if len(s.evidence.open) > 0 && finishes(decisions) {
		return true, s.concludeAll(ctx)
	}
	return s.decide(decisions)
}

// evidenceDone takes a bundle of evidence that is done, and performs the acts that waited for
// it.
func (s *supervisor) evidenceDone(i *bundle) {
	facts, acts := s.evidence.finish(i)
	s.facts = append(s.facts, facts...)
	for _, act := range acts {
		s.perform(act)
	}
}

// concludeAll waits for the evidence that is being gathered. The task's end is about to
// be recorded, and nothing can be recorded after that.
func (s *supervisor) concludeAll(ctx context.Context) error {
	for len(s.evidence.open) > 0 {
		select {
		case i := <-s.evidence.done:
			s.evidenceDone(i)
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

// finishes reports whether the task's end is among these decisions.
func finishes(decisions []machine.Decision) bool {
	return slices.ContainsFunc(decisions, func(d machine.Decision) bool { _, ok := d.Record.(machine.Finished); return ok })
}
