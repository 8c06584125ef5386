package machine

import (
	"errors"
	"fmt"

	"github.com/dewarhq/dewar/internal/health"
	"github.com/dewarhq/dewar/task"
)

// Machine is the folded state of one task. It is not safe for concurrent use.
type Machine struct {
	task         task.Task
	procs        []process
	plannedCalls []plannedCall // the steps of the task's end before the stop signals
	index        map[string]int

	head
	pendingSnapshotParts int     // SnapshotRest records that are still missing
	at                   Instant // time of the last record
	checks               []check // the task's own
	checkedProcs         []int   // indexes of processes that have checks
	hasChecks            bool    // the task or a process has checks
	checksVersion        uint64  // see ActiveChecksVersion
	unknownType          string  // type of a record that this version does not know, "" if there was none
	diskFull             bool
	budgetTimeout        task.Duration // of the job's restart budget; 0: there is none
	oneOff               bool          // see task.Launch

	// The following fields are computed from those above. reindex keeps them up to date.
	plans        [2]plan // ordinary, final
	timeouts     timers  // when a run or its orphans must be stopped or killed
	pendingStops bitSet  // processes with a run that must be stopped now
	alive        bitSet  // processes that have a live run or orphans
}

// head is the folded state of the task as a whole. A Snapshot contains it.
type head struct {
	ID           string       `json:"id"`
	Name         string       `json:"name"`
	Records      uint64       `json:"records"`
	TaskState    TaskState    `json:"state"`
	Since        Instant      `json:"since"`
	Created      Instant      `json:"created"`
	Supervisor   *Supervisor  `json:"brain,omitempty"`
	Kill         *KillRequest `json:"kill,omitempty"`
	StopDeadline int64        `json:"budget,omitempty"` // boot time at which the shutdown budget is exhausted; 0: not set yet
	Result       TaskState    `json:"result,omitempty"`
	Reason       string       `json:"reason,omitempty"`
	Clearing     bool         `json:"clearing,omitempty"` // a Clearing has not been followed by a Cleared yet
	Empty        bool         `json:"cleared,omitempty"`  // there was a Cleared, and no start since
	MayFinalize  bool         `json:"swept,omitempty"`    // there was a Cleared after the ordinary plan, so the final plan may run

	Pause      *PauseRequest             `json:"pause,omitempty"`
	UnpausedAt int64                     `json:"awake,omitempty"`      // boot time at which the last pause ended; 0: there was none
	Resized    map[string]task.Resources `json:"resized,omitempty"`    // limits that users have changed, by process; "": the task's. The map is replaced, never modified
	Disk       *DiskExceeded             `json:"disk,omitempty"`       // the last one
	OOMRun     *task.RunID               `json:"starved,omitempty"`    // the last run that failed because of an OOM kill
	Denied     string                    `json:"denied,omitempty"`     // why the task's sandbox could not be created
	Unkillable []UnkillableProcess       `json:"undead,omitempty"`     // processes that were killed but have not exited
	Checks     []CheckState              `json:"checks,omitempty"`     // of the task's own checks
	Snoozes    []Snooze                  `json:"snoozes,omitempty"`    // the slice is replaced, never modified
	Unhealthy  *UnhealthyVerdict         `json:"sick,omitempty"`       // the verdict that ends the task
	Permission *Permission               `json:"permission,omitempty"` // the request under a restart budget

	StorageWait string          `json:"storage_wait,omitempty"` // why no process may start; see StorageWaiting
	Detached    StorageDetached `json:"detached,omitzero"`      // the last one

	LastFailure health.Failure `json:"last_failure,omitzero"` // of a required process; see recordFailure
	// SkippedFailure is set if a run failed without becoming LastFailure while that was empty.
	SkippedFailure bool `json:"skipped_failure,omitempty"`

	PreviousKill *KillRequest `json:"back,omitempty"` // how the task ended before it restarted after a host shutdown
	Undo         string       `json:"undo,omitempty"` // explains the undo that has brought the task back; see AfterUndo

	Calls     []LifecycleCall `json:"calls,omitempty"`  // lifecycle calls, while the task ends
	CallsDone bool            `json:"parted,omitempty"` // the calls are complete
}

// past is a boot time that has always passed.
const past = 1

// New returns the machine of a task without any records.
func New(t task.Task) *Machine {
	n := len(t.Processes)
	m := &Machine{
		task:         t,
		procs:        make([]process, n),
		index:        make(map[string]int, n),
		timeouts:     newTimers(n),
		pendingStops: newBitSet(n),
		alive:        newBitSet(n),
	}
	for i := range m.plans {
		m.plans[i] = newPlan(n)
	}
	for i := range m.procs {
		def := t.Processes[i]
		if def.StopSignal.Number() == 0 {
			def.StopSignal = "TERM"
		}
		if def.StopTo == "" {
			def.StopTo = task.StopGroup
		}
		m.procs[i] = process{def: def, delay: baseDelay(def), checks: newChecks(def.Checks...)}
		if _, duplicate := m.index[def.Name]; duplicate {
			m.procs[i].retired = RetiredFinished // validation rejects a duplicate name; no record could name this process
			continue
		}
		m.index[def.Name] = i
		m.planOf(&m.procs[i]).size++
	}
	var longest task.Duration
	for i, stopTime := range t.StopTimes() {
		m.procs[i].stopTime = stopTime
		longest = max(longest, stopTime)
	}
	m.plannedCalls = planCalls(&m.task, longest)
	m.initChecks()
	m.buildGraph(t.Edges())
	m.assignRoles(nil)
	m.reindexAll()
	return m
}

// NewForLaunch is New with the launch's restart budget and its ports, on which Health depends.
func NewForLaunch(l *task.Launch) *Machine {
	m := New(l.Task)
	m.budgetTimeout = l.RestartBudgetTimeout
	m.oneOff = l.OneOff
	if len(l.Ports) > 0 {
		m.assignRoles(portNumbers(l))
	}
	return m
}

// Apply folds a record. If it returns an error, the machine is unchanged.
func (m *Machine) Apply(at Instant, r Record) error {
	if err := m.Validate(r); err != nil {
		return err
	}
	m.fold(at, r)
	m.promoteDelayed(at.Boot)
	return nil
}

// Validate returns the error with which Apply would reject a record now, or nil.
func (m *Machine) Validate(r Record) error {
	if r == nil {
		return errors.New("apply a record: the record is nil")
	}
	if err := m.validate(r); err != nil {
		return fmt.Errorf("apply a record of type %q: %w", TypeOf(r), err)
	}
	return nil
}

// Seq returns the sequence number of the last record, 0 before the first. The next record
// is encoded with Seq()+1.
func (m *Machine) Seq() uint64 { return m.Records }

// BootID returns the boot id of the last Attached, "" if there was none.
func (m *Machine) BootID() string {
	if m.Supervisor == nil {
		return ""
	}
	return m.Supervisor.BootID
}

// Full reports whether the disk is full.
func (m *Machine) DiskFull() bool { return m.diskFull }

// SetDiskFull records whether the disk is full. While it is, Decide starts nothing.
func (m *Machine) SetDiskFull(full bool) { m.diskFull = full }

// Live returns the runs that have not ended.
func (m *Machine) Live() []task.RunID {
	var ids []task.RunID
	for i := m.alive.next(0); i >= 0; i = m.alive.next(i + 1) {
		if run := m.procs[i].live(); run != nil {
			ids = append(ids, m.procs[i].id(run))
		}
	}
	return ids
}

// Orphans returns the ended runs that have left live descendants.
func (m *Machine) Orphans() []task.RunID {
	var ids []task.RunID
	for i := m.alive.next(0); i >= 0; i = m.alive.next(i + 1) {
		for _, run := range m.procs[i].orphaned {
			ids = append(ids, m.procs[i].id(run))
		}
	}
	return ids
}

// Run returns a copy of one run; ok is false if the machine does not keep it.
func (m *Machine) Run(id task.RunID) (Run, bool) {
	if _, run := m.find(id); run != nil {
		return run.clone(), true
	}
	return Run{}, false
}

// RetainsRun reports whether a run's directory and logs are retained: true for the last 20 runs of a
// process, its first failure, the failure that began its current outage, and all
// runs with live processes.
func (m *Machine) RetainsRun(id task.RunID) bool {
	_, run := m.find(id)
	return run != nil
}

// find returns the named process and run. Each is nil if it is not known.
func (m *Machine) find(id task.RunID) (*process, *Run) {
	i, known := m.index[id.Process]
	if !known {
		return nil, nil
	}
	p := &m.procs[i]
	for j := len(p.history) - 1; j >= 0; j-- {
		if p.history[j].Run == id.Run {
			return p, p.history[j]
		}
	}
	return p, nil
}

func (m *Machine) terminal() bool { return m.TaskState.IsTerminal() }
