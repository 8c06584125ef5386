package machine

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/task"
)

// State returns a view of the whole state.
func (m *Machine) State() State {
	s := State{
		ID:           m.ID,
		Name:         m.Name,
		State:        m.TaskState,
		Since:        m.Since,
		Created:      m.Created,
		Result:       m.Result,
		Reason:       m.Reason,
		StopDeadline: m.StopDeadline,
		Kill:         clone(m.Kill),
		PreviousKill: clone(m.PreviousKill),
		Supervisor:   clone(m.Supervisor),
		Clearing:     m.Clearing,
		DiskFull:     m.diskFull,
		Records:      m.Records,
		Pause:        clone(m.Pause),
		Disk:         clone(m.Disk),
		Unkillable:   slices.Clone(m.Unkillable),
		Resized:      maps.Clone(m.Resized),
		Calls:        slices.Clone(m.Calls),
		Checks:       checkViews(m.checks, cloneCheckStates(m.Checks)),
		Snoozes:      slices.Clone(m.Snoozes),
		Unhealthy:    clone(m.Unhealthy),
		StorageWait:  m.StorageWait,
		Detached:     m.Detached.Reason,
		Undo:         m.Undo,
		UndoneTask:   m.undoneTask(),
		Permission:   m.budget().view(),
		Processes:    make([]ProcessState, 0, len(m.procs)),
	}
	s.ResultDependsOnFinals = m.ResultDependsOnFinals()
	s.FinalFailed = m.FinalFailed
	s.Watch = m.watch()
	blockers := [2]string{m.startBlocker(&m.plans[ordinary]), m.startBlocker(&m.plans[final])}
	for i := range m.procs {
		p := m.view(&m.procs[i], blockers)
		s.Counts.add(p)
		s.Processes = append(s.Processes, p)
	}
	return s
}

func (c *Counts) add(p ProcessState) {
	c.Processes++
	c.Runs += p.Runs
	switch {
	case p.State == Forked || p.State == Running:
		c.Live++
	case p.Retired == RetiredFinished:
		c.Finished++
	case p.Retired == RetiredFailed:
		c.Failed++
	default:
		c.Waiting++
	}
}

// Process returns the view of one process; ok is false if there is none of that name.
func (m *Machine) Process(name string) (ProcessState, bool) {
	p, _ := m.find(task.RunID{Process: name})
	if p == nil {
		return ProcessState{}, false
	}
	return m.view(p, [2]string{m.startBlocker(&m.plans[ordinary]), m.startBlocker(&m.plans[final])}), true
}

// view returns the view of a process. blockers holds the startBlocker of each plan.
func (m *Machine) view(p *process, blockers [2]string) ProcessState {
	v := ProcessState{
		Name:           p.def.Name,
		Final:          p.def.Final,
		Daemon:         p.def.Daemon,
		Ephemeral:      p.def.Ephemeral,
		State:          p.state(),
		Retired:        p.retired,
		HeldBy:         p.heldBy,
		RestartPending: p.restartAfterEnd,
		Runs:           p.runs,
		UndoRuns:       p.undoRuns,
		Failures:       p.failures,
		Failed:         p.failedRuns,
		Streak:         p.streak,
		NextStart:      m.nextStart(p),
		WaitReasons:    m.waitReasons(p, m.at.Boot, blockers),
		Tolerated:      p.tolerated(),
		Tolerable:      p.tolerable(),
		RetryUntil:     p.retryUntil,
		OOMKills:       p.oomKills(),
	}
	for _, run := range p.history {
		v.History = append(v.History, run.clone())
	}
	if last := v.Last(); last != nil {
		v.Checks = checkViews(p.checks, last.Checks)
	} else {
		v.Checks = checkViews(p.checks, nil)
	}
	return v
}

func (p *process) state() RunState {
	if run := p.live(); run != nil {
		return run.State
	}
	if last := p.latest(); last != nil && p.retired != "" {
		return last.State
	}
	return Waiting
}

// nextStart returns the boot time before which the next run does not start, 0 if there is
// no such limit.
func (m *Machine) nextStart(p *process) int64 {
	if p.live() != nil || p.retired != "" || !m.inCurrentPlan(p) {
		return 0
	}
	return p.notBefore
}

// startBlocker returns why no process of the plan may start now, even if it is eligible, or "" if
// there is no such reason. It puts the conditions of freeSlots into words.
func (m *Machine) startBlocker(pl *plan) string {
	switch {
	case m.diskFull:
		return "cannot start while the disk is full"
	case m.StorageWait != "":
		return "cannot start without the task's storage"
	case m.Pause != nil:
		return "cannot start while the task is paused"
	case m.freeSlots(pl) == 0:
		return fmt.Sprintf("is waiting for a free slot (max_concurrency: %d, %d running)", m.task.MaxConcurrency, pl.live)
	}
	return ""
}

// waitReasons returns the reasons why a process does not run, nil if it runs or is not to run
// again.
func (m *Machine) waitReasons(p *process, now int64, blockers [2]string) []string {
	switch {
	case p.live() != nil || p.retired != "":
		return nil
	case m.terminal() || m.TaskState == "":
		return nil
	case !m.inCurrentPlan(p) && !p.def.Final:
		return []string{"will not start: the task is stopping"}
	case !m.inCurrentPlan(p):
		return []string{"is final: it starts after all other processes have exited"}
	case p.heldBy != "":
		return []string{"was stopped by " + p.heldBy + " and stays stopped until it is started"}
	}
	var reasons []string
	if p.unmet > 0 {
		reasons = append(reasons, "is waiting "+strings.Join(m.unmetEdges(p), " and "))
	}
	if p.notBefore > now {
		reasons = append(reasons, p.describeDelay())
	}
	if !p.def.Leave {
		for _, left := range p.orphaned {
			reasons = append(reasons, fmt.Sprintf("is waiting for %s of run %d to exit", text.Count(left.Orphans, "leftover process"), left.Run))
		}
	}
	blocker := blockers[ordinary]
	if p.def.Final {
		blocker = blockers[final]
	}
	if len(reasons) == 0 && blocker != "" {
		reasons = append(reasons, blocker)
	}
	return reasons
}

// describeDelay describes the rule that delays the next start.
func (p *process) describeDelay() string {
	rule := "min_duration"
	if p.delay > baseDelay(p.def) {
		rule = "backoff"
	}
	s := fmt.Sprintf("is waiting for %s (%s)", rule, p.delay)
	if last := p.latest(); last != nil {
		s += fmt.Sprintf(" after run %d", last.Run)
	}
	return s
}
