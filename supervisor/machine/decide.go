package machine

import (
	"math"

	"github.com/dewarhq/dewar/task"
)

// Decide compares the state with the rules, and not one event with the previous state. A new
// supervisor thus reaches the same decisions as one that has seen everything happen, and a
// decision that could not be recorded is simply made again. Deadline says when that comparison
// must be repeated, and Outstanding covers a crash between recording a decision and performing its
// action.

// Decide returns the records to write and the actions to perform now, in order. It does not change
// m. The loop applies the records and calls Decide again, until the result is empty.
func (m *Machine) Decide(now Instant) []Decision {
	if m.pendingSnapshotParts > 0 || m.Clearing {
		return nil
	}
	switch m.TaskState {
	case Active:
		return m.decideActive(now.Boot)
	case StateCleaning:
		return m.decideCleaning(now.Boot)
	case StateFinalizing:
		return m.decideFinalizing(now.Boot)
	}
	return nil
}

// FinishRecords returns the next records for finishing a task without performing any action, as
// after the death of its container. The task must have no live runs, and must be ending or have a
// kill request. The caller applies the records and repeats the call until the task has finished.
func (m *Machine) FinishRecords(now Instant) []Record {
	var next []Record
	for _, d := range m.Decide(now) {
		next = append(next, d.Record)
	}
	if len(next) == 0 {
		// Decide is waiting for the task to be cleared, and there is nothing to kill.
		next = []Record{Cleared{}}
	}
	return next
}

// decideActive ends the ordinary plan if it is over, and otherwise runs it. The end of the plan
// and a change of the restart request are each returned alone, because they change what else must
// be done.
func (m *Machine) decideActive(now int64) []Decision {
	if cleaning, ok := m.planResult(now); ok {
		return []Decision{{Record: cleaning}}
	}
	if change, ok := m.budget().decide(now); ok {
		return []Decision{{Record: change}}
	}
	d := m.appendExpiredSnoozes(nil, now)
	d = m.appendStops(d, now)
	d = m.appendTimeouts(d, now)
	return m.appendStarts(d, &m.plans[ordinary], now)
}

// decideCleaning stops the ordinary processes. If the stop deadline passes first, it clears the
// task, which then finishes without its final processes.
func (m *Machine) decideCleaning(now int64) []Decision {
	switch {
	case m.Empty:
		return m.decideFinish(finalizersSkippedNote)
	case now >= m.StopDeadline:
		return decideClear()
	case m.plans[ordinary].alive+m.plans[final].alive == 0:
		return []Decision{{Record: Finalizing{}}}
	}
	d := m.decideCall(now)
	d = m.appendStops(d, now)
	return m.appendTimeouts(d, now)
}

// decideFinalizing runs the final plan between two clearings. The second is skipped if no final
// process has started. The plan ends when it is complete or stuck, at the stop deadline, or at
// once if the task lacks its storage. The task's max_failures does not apply, and final processes
// that still run at the end are killed without a stop signal.
func (m *Machine) decideFinalizing(now int64) []Decision {
	pl := &m.plans[final]
	expired := now >= m.StopDeadline
	cutShort := expired || m.StorageWait != ""
	over := cutShort || pl.complete() || m.stuck(pl)
	switch {
	case !m.MayFinalize:
		return decideClear()
	case over && !m.Empty:
		return decideClear()
	case pl.complete():
		return m.decideFinish("")
	case m.StorageWait != "":
		return m.decideFinish("; the final processes were skipped because the task did not have its storage")
	case m.stuck(pl):
		return m.decideFinish("; the final processes are blocked: " + m.describeStuck(pl))
	case expired && m.plans[final].runs == 0:
		return m.decideFinish(finalizersSkippedNote)
	case expired:
		return m.decideFinish("; the final processes timed out")
	}
	return m.appendStarts(m.appendTimeouts(nil, now), pl, now)
}

func decideClear() []Decision { return []Decision{{Clearing{}, Clear{}}} }

const finalizersSkippedNote = "; the final processes were skipped because the stop deadline had passed"

// decideFinish ends the task. It appends note to the reason if the task has final processes. It
// also appends a problem with a volume's link, unless that is the reason already.
func (m *Machine) decideFinish(note string) []Decision {
	if m.plans[final].size == 0 {
		note = ""
	}
	finished := Finished{State: m.Result, Reason: m.Reason + note}
	if m.ResultDependsOnFinals() {
		finished = Finished{State: Failed, Reason: m.finalFailureReason(note)}
	}
	if detached := m.Detached.Reason; detached != "" && detached != m.Reason {
		finished.Reason += "; " + detached
	}
	return []Decision{{finished, End{}}}
}

// appendStarts adds decisions to start the eligible processes whose delay has passed, in file
// order, as far as max_concurrency allows. If a process has orphans that must not outlive their
// run, they are killed instead, and a later call starts the process. No slot is reserved for it
// meanwhile.
func (m *Machine) appendStarts(d []Decision, pl *plan, now int64) []Decision {
	slots := m.freeSlots(pl)
	if slots == 0 {
		return d
	}
	// Merge two ascending lists: the processes that were startable at the last record, and those
	// whose delay has expired since.
	expired := pl.delayed.due(now)
	i := pl.startable.next(0)
	for slots > 0 && (i >= 0 || len(expired) > 0) {
		var next int
		if i < 0 || (len(expired) > 0 && expired[0] < i) {
			next, expired = expired[0], expired[1:]
		} else {
			next = i
			i = pl.startable.next(i + 1)
		}
		p := &m.procs[next]
		if len(p.orphaned) > 0 && !p.def.Leave {
			for _, orphaned := range p.orphaned {
				d = append(d, decideKill(p.id(orphaned), CauseNextRun))
			}
			continue
		}
		id := task.RunID{Process: p.def.Name, Run: p.runs}
		d = append(d, Decision{Forking{id}, Spawn{id}})
		slots--
	}
	return d
}

// freeSlots returns how many runs the plan may start now. Orphans do not count toward
// max_concurrency.
func (m *Machine) freeSlots(pl *plan) int {
	switch {
	case m.diskFull || m.Pause != nil || m.StorageWait != "":
		return 0
	case m.task.MaxConcurrency <= 0:
		return math.MaxInt
	}
	return max(0, m.task.MaxConcurrency-pl.live)
}

// Deadline returns the boot time at which Decide, which returns nothing now, will return
// something without a new record. ok is false if there is no such time.
func (m *Machine) Deadline() (boot int64, ok bool) {
	if m.pendingSnapshotParts > 0 || m.Clearing {
		return 0, false
	}
	if m.TaskState == "" || m.terminal() {
		return 0, false
	}
	first := m.timeouts.first()
	add := func(t int64) {
		if t != 0 && (first == 0 || t < first) {
			first = t
		}
	}
	switch m.TaskState {
	case Active:
		add(m.nextStartTime(&m.plans[ordinary]))
		add(m.nextSnoozeExpiry())
		add(m.budget().deadline())
	case StateFinalizing:
		add(m.nextStartTime(&m.plans[final]))
		add(m.StopDeadline)
	default:
		add(m.nextCallDeadline())
		add(m.StopDeadline)
	}
	return first, first != 0
}

// nextStartTime returns the boot time at which a process may start without a new record, 0 if
// there is none.
func (m *Machine) nextStartTime(pl *plan) int64 {
	if m.freeSlots(pl) == 0 {
		return 0
	}
	return pl.delayed.first()
}

// Outstanding returns the actions that have been recorded and may not have been performed. The
// loop performs them after a recovery, and after the shim has been replaced.
//
// Some may have been performed already. Repeating a Kill or Clear is harmless. The loop skips a
// Spawn if the run has a status file, and a Stop or Signal if that file lists the signal. (If the
// entry is from an earlier request, the stop signal is lost, but the kill still follows in time.)
// A Call or PreStop is repeated, so it happens at least once.
//
// There is no Spawn for a run that was stopped before it was spawned. If the shim does not know
// such a run, the loop ends it with Exit.Unspawned.
func (m *Machine) Outstanding() []Action {
	if m.terminal() {
		return []Action{End{}}
	}
	var actions []Action
	for i := m.alive.next(0); i >= 0; i = m.alive.next(i + 1) {
		actions = m.procs[i].appendOutstanding(actions)
	}
	if m.Clearing {
		return append(actions, Clear{})
	}
	if c := m.callInFlight(); c != nil {
		actions = append(actions, m.newCall(c.Calling))
	}
	return actions
}

// appendOutstandingForRun adds the actions that may still have to be performed for a live run. A
// run that is being killed gets no other signals.
func (p *process) appendOutstandingForRun(run *Run, actions []Action) []Action {
	id := p.id(run)
	if run.Kill != "" {
		return append(actions, Kill{id})
	}
	if run.State == Forked && run.Stop == nil {
		actions = append(actions, Spawn{id})
	}
	for _, sent := range run.Signals {
		if run.Stop == nil || run.Stop.Signal != sent.Signal {
			actions = append(actions, Signal{id, sent.Signal, p.def.StopTo})
		}
	}
	if run.Stop != nil {
		actions = append(actions, Stop{id, run.Stop.Signal, p.def.StopTo})
	}
	if run.inPreStop() && !run.PreStop.Completed {
		actions = append(actions, PreStop{id, run.PreStop.Deadline})
	}
	return actions
}

func (p *process) appendOutstanding(actions []Action) []Action {
	if run := p.live(); run != nil && !p.oldBoot {
		actions = p.appendOutstandingForRun(run, actions)
	}
	for _, orphaned := range p.orphaned {
		// A run can exit between the record of its kill and the kill itself.
		killedWithRun := orphaned.Kill != "" && !p.def.Leave
		if orphaned.OrphanKill != "" || killedWithRun {
			actions = append(actions, Kill{p.id(orphaned)})
		} else if orphaned.OrphanStop != nil {
			actions = append(actions, Stop{p.id(orphaned), orphaned.OrphanStop.Signal, task.StopGroup})
		}
	}
	return actions
}
