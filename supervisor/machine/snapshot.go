package machine

import (
	"errors"
	"fmt"
	"slices"

	"github.com/dewarhq/dewar/task"
)

// The journal of a long-lived task would grow without limit, and every reader would have to replay
// it. So the loop occasionally replaces it with a snapshot of the state. A Machine that is
// restored from a snapshot must behave exactly like the original. Any field of head or process
// that a record can change must therefore be stored, or be derived again by restoreProcesses.

type (
	// Snapshot is the folded state; it replaces all records before it. The processes of a
	// large task are split over several records, so that each is far smaller than the
	// journal's limit for a payload.
	Snapshot struct {
		Format int               `json:"format"` // of the journal: 1
		Head   head              `json:"task"`
		At     Instant           `json:"at"`   // the time of the last record that it replaces
		Rest   int               `json:"rest"` // number of SnapshotRest records that follow
		Procs  []SnapshotProcess `json:"processes"`
	}

	// SnapshotRest holds further processes of the Snapshot before it.
	SnapshotRest struct {
		Procs []SnapshotProcess `json:"processes"`
	}

	// SnapshotProcess stores the fields of a process that records change; see type process for
	// their meaning. Processes that are still in their initial state are omitted.
	SnapshotProcess struct {
		Name           string     `json:"name"`
		Runs           int        `json:"runs"`
		UndoRuns       int        `json:"undo_runs,omitempty"`
		AwaitsUndoRun  bool       `json:"awaits_undo_run,omitempty"`
		Failures       int        `json:"failures,omitempty"`
		FailedRuns     int        `json:"failed,omitempty"`
		Exhausted      int        `json:"exhausted,omitempty"`
		Streak         Streak     `json:"streak,omitzero"`
		Retired        Retirement `json:"over,omitempty"`
		HeldBy         string     `json:"held_by,omitempty"`
		RestartPending bool       `json:"again,omitempty"`
		NotBefore      int64      `json:"floor,omitempty"`
		Delay          int64      `json:"delay"` // nanoseconds
		Started        bool       `json:"started,omitempty"`
		OldBoot        bool       `json:"old_boot,omitempty"`
		StepRule       StepRule   `json:"step_rule,omitempty"`
		RetryUntil     int64      `json:"retry_until,omitempty"`
		PrunedOOMKills int        `json:"pruned_oom_kills,omitempty"`
		History        []Run      `json:"history,omitempty"`
	}
)

// snapshotPartSize is the approximate size of the processes in one record, in bytes.
const snapshotPartSize = 1 << 20

// Snapshot returns the folded state as records that replace the whole journal: one, or
// several for a large task. All are encoded with the number Seq(). It returns an error if
// the journal has records of an unknown type.
func (m *Machine) Snapshot() ([]Record, error) {
	switch {
	case m.unknownType != "":
		return nil, fmt.Errorf("compact the journal: unknown record type %s", task.Quote(m.unknownType))
	case m.TaskState == "" || m.pendingSnapshotParts > 0:
		return nil, errors.New("compact the journal: the task has not started")
	}
	parts := [][]SnapshotProcess{nil}
	remaining := snapshotPartSize
	for i := range m.procs {
		p := &m.procs[i]
		if p.untouched() {
			continue
		}
		s, size := p.snapshot()
		remaining -= size
		if remaining < 0 {
			parts = append(parts, nil)
			remaining = snapshotPartSize - size
		}
		parts[len(parts)-1] = append(parts[len(parts)-1], s)
	}
	first := Snapshot{Format: JournalFormat, Head: m.head.clone(), At: m.at, Rest: len(parts) - 1, Procs: parts[0]}
	records := []Record{first}
	for _, part := range parts[1:] {
		records = append(records, SnapshotRest{part})
	}
	return records, nil
}

// BriefSnapshot is like Snapshot, but keeps only the last two results of each check. It is for a
// full disk, where the state must fit into space that was allocated beforehand. Verdicts and
// counters are complete.
func (m *Machine) BriefSnapshot() ([]Record, error) {
	records, err := m.Snapshot()
	for _, r := range records {
		switch r := r.(type) {
		case Snapshot:
			dropOldResults(r.Head.Checks)
			dropOldProcessResults(r.Procs)
		case SnapshotRest:
			dropOldProcessResults(r.Procs)
		}
	}
	return records, err
}

func dropOldProcessResults(procs []SnapshotProcess) {
	for _, p := range procs {
		for _, run := range p.History {
			dropOldResults(run.Checks)
		}
	}
}

func dropOldResults(states []CheckState) {
	const kept = 2
	for i := range states {
		results := states[i].Results
		states[i].Results = results[max(0, len(results)-kept):]
	}
}

// clone returns a copy that later records do not change. It shares Resized, which is never
// modified in place.
func (h head) clone() head {
	h.Supervisor = clone(h.Supervisor)
	h.Kill = clone(h.Kill)
	h.PreviousKill = clone(h.PreviousKill)
	h.Pause = clone(h.Pause)
	h.Disk = clone(h.Disk)
	h.OOMRun = clone(h.OOMRun)
	h.Unhealthy = clone(h.Unhealthy)
	h.Snoozes = slices.Clone(h.Snoozes)
	h.Checks = cloneCheckStates(h.Checks)
	h.Permission = clone(h.Permission)
	h.Unkillable = slices.Clone(h.Unkillable)
	h.Calls = slices.Clone(h.Calls)
	return h
}

// untouched reports whether the process is still in the state that New gave it.
func (p *process) untouched() bool {
	return p.runs == 0 && p.heldBy == "" && p.retired == "" && p.notBefore == 0
}

// snapshot returns the state of the process and the approximate size of its JSON in bytes.
func (p *process) snapshot() (SnapshotProcess, int) {
	s := SnapshotProcess{
		Name:           p.def.Name,
		Runs:           p.runs,
		UndoRuns:       p.undoRuns,
		AwaitsUndoRun:  p.awaitsUndoRun,
		Failures:       p.failures,
		FailedRuns:     p.failedRuns,
		Retired:        p.retired,
		HeldBy:         p.heldBy,
		RestartPending: p.restartAfterEnd,
		NotBefore:      p.notBefore,
		Delay:          int64(p.delay),
		Started:        p.everStarted,
		OldBoot:        p.oldBoot,
		Exhausted:      p.exhausted,
		Streak:         p.streak,
		StepRule:       p.stepRule,
		RetryUntil:     p.retryUntil,
		PrunedOOMKills: p.prunedOOMKills,
	}
	size := 200 + len(s.Name)
	for _, run := range p.history {
		s.History = append(s.History, run.clone())
		size += 700 + 2*len(run.Tail) + 2*len(run.StdoutTail) + 2*len(run.Reason) + 60*len(run.Signals) + 400*len(run.Evidence)
		for _, c := range run.Checks {
			size += 300 + 900*len(c.Results)
		}
	}
	return s, size
}

func (m *Machine) validateSnapshot(r Snapshot) error {
	if r.Format != JournalFormat {
		return fmt.Errorf("unsupported journal format %d (supported: %d)", r.Format, JournalFormat)
	}
	switch r.Head.TaskState {
	case Active, StateCleaning, StateFinalizing, Success, Failed, Killed, Lost:
	default:
		return fmt.Errorf("invalid task state %s", task.Quote(string(r.Head.TaskState)))
	}
	if r.Rest < 0 {
		return fmt.Errorf("invalid number of snapshot parts: %d", r.Rest)
	}
	return m.validateProcesses(r.Procs)
}

// validateSnapshotRest validates the records that follow a Snapshot. isRest is true if the
// record is a SnapshotRest. No other record is valid while some are missing, and a SnapshotRest
// is invalid otherwise.
func (m *Machine) validateSnapshotRest(r SnapshotRest, isRest bool) error {
	switch {
	case !isRest:
		return fmt.Errorf("%d records of the snapshot are missing", m.pendingSnapshotParts)
	case m.pendingSnapshotParts == 0:
		return errors.New("no snapshot is in progress")
	}
	return m.validateProcesses(r.Procs)
}

func (m *Machine) validateProcesses(procs []SnapshotProcess) error {
	seen := make(map[string]bool, len(procs))
	for _, s := range procs {
		i, known := m.index[s.Name]
		switch {
		case !known:
			return fmt.Errorf("unknown process %s", task.Quote(s.Name))
		case seen[s.Name] || !m.procs[i].untouched():
			return fmt.Errorf("duplicate process %s", task.Quote(s.Name))
		}
		seen[s.Name] = true
		if err := s.validate(); err != nil {
			return fmt.Errorf("process %s: %w", task.Quote(s.Name), err)
		}
	}
	return nil
}

// validate checks the invariants of type process, because a damaged or forged snapshot must not
// make a reader panic.
func (s SnapshotProcess) validate() error {
	switch s.Retired {
	case "", RetiredFinished, RetiredFailed:
	default:
		return fmt.Errorf("invalid process outcome %s", task.Quote(string(s.Retired)))
	}
	next := 0
	for i, run := range s.History {
		switch run.State {
		case Forked, Running:
			if i < len(s.History)-1 {
				return fmt.Errorf("run %d is running but is not the latest run", run.Run)
			}
			if s.Retired != "" {
				return fmt.Errorf("run %d is running but its process is %s", run.Run, s.Retired)
			}
		case RunSuccess, RunFailed, RunKilled, RunLost:
		default:
			return fmt.Errorf("run %d has invalid state %s", run.Run, task.Quote(string(run.State)))
		}
		if run.Run < next || run.Orphans < 0 {
			return fmt.Errorf("run %d is out of order, or has an invalid number of leftover processes (%d)", run.Run, run.Orphans)
		}
		next = run.Run + 1
	}
	negative := s.Runs < 0 || s.Failures < 0 || s.NotBefore < 0
	if negative || s.Runs != next {
		return errors.New("the counters do not match the runs")
	}
	if s.Retired != "" && len(s.History) == 0 {
		return errors.New("the process has an outcome but no runs")
	}
	return nil
}

func (m *Machine) restore(r Snapshot) {
	m.head = r.Head.clone()
	m.pendingSnapshotParts = r.Rest
	m.at = r.At
	m.restoreProcesses(r.Procs)
}

func (m *Machine) restoreRest(r SnapshotRest) {
	m.pendingSnapshotParts--
	m.restoreProcesses(r.Procs)
}

// restoreProcesses restores the processes of one part of a snapshot, and then rebuilds the derived
// state: the edges, LastFailure if it is missing, and the index.
func (m *Machine) restoreProcesses(procs []SnapshotProcess) {
	for _, s := range procs {
		p := &m.procs[m.index[s.Name]]
		p.runs = s.Runs
		p.undoRuns = s.UndoRuns
		p.awaitsUndoRun = s.AwaitsUndoRun
		p.failures = s.Failures
		p.failedRuns = s.FailedRuns
		p.retired = s.Retired
		p.heldBy = s.HeldBy
		p.restartAfterEnd = s.RestartPending
		p.notBefore = s.NotBefore
		p.delay = task.Duration(s.Delay)
		p.everStarted = s.Started
		p.oldBoot = s.OldBoot
		p.stepRule = s.StepRule
		p.retryUntil = s.RetryUntil
		p.prunedOOMKills = s.PrunedOOMKills
		p.exhausted = max(0, s.Exhausted)
		if s.Retired == RetiredFailed {
			p.exhausted = max(1, s.Exhausted) // older snapshots lack the count
		}
		for _, run := range s.History {
			c := run.clone()
			p.history = append(p.history, &c)
			if c.Orphans > 0 && !c.Live() {
				p.orphaned = append(p.orphaned, &c)
			}
		}
		p.restoreStreak(s.Streak)
		m.planOf(p).runs += p.runs
	}
	for i := range m.procs {
		m.updateSuccessors(i)
	}
	m.restoreLastFailure()
	m.reindexAll()
}
