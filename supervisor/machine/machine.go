package machine

import (
	"errors"
	"fmt"
	"slices"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
)

// Machine is the state of one task, computed from the task's definition and the records of its
// journal. It is not safe for concurrent use.
//
// Other packages may read the exported fields of head, but must not change them.
type Machine struct {
	// task is the definition of the task. It never changes; see Resized.
	task task.Task

	// procs has one entry for each of task.Processes, in file order. Edges, sets and timers
	// identify a process by its index here.
	procs []process

	// plannedCalls are the lifecycle calls to make when the task ends, in order. Calls holds those
	// that have been made.
	plannedCalls []plannedCall

	// awaitsEphemeralFinals is true if the task has task.RequireFinal, and no final process that is not
	// ephemeral. See isAwaited.
	awaitsEphemeralFinals bool

	// index maps the name of a process to its index in procs.
	index map[string]int

	head

	// pendingSnapshotParts is the number of SnapshotRest records that must still follow a
	// Snapshot. While it is positive, the state is incomplete: Decide returns nothing, and other
	// known records are invalid.
	pendingSnapshotParts int

	// at is the time of the last record. The fold uses it as the current time.
	at Instant

	// checks are the task-level checks, which belong to no process. There is at most one.
	checks []check

	checkedProcs  []int  // indexes of the processes that have checks
	hasChecks     bool   // the task or a process has checks
	checksVersion uint64 // see ActiveChecksVersion

	// unknownType is the type of the last record that this version does not know, or "". It
	// prevents a Snapshot, which would discard that record.
	unknownType string

	// diskFull prevents all starts. It is set by SetDiskFull and not by a record, because a full
	// disk may have no space for one.
	diskFull bool

	// budgetTimeout is how long the task waits for a silent scheduler before it restarts without
	// permission. It is 0 if the job has no restart budget.
	budgetTimeout task.Duration

	// oneOff makes a lost run count as failed, and keeps a shutdown from marking the task to be
	// resumed, so that its command is not simply repeated.
	oneOff bool

	// The remaining fields are the index, which is derived from the fields above and never stored;
	// see index.go.
	plans        [2]plan // indexed by the constants ordinary and final
	timeouts     timers  // for each process, the result of nextTimeout
	pendingStops bitSet  // processes for which mustStop is true
	alive        bitSet  // processes that have a live run or orphans
}

// head is the state of the task as a whole, as opposed to that of its processes. It is a separate
// type so that a Snapshot can store it. Its JSON names must therefore never change.
//
// The task moves through these states. The records that move it are on the right:
//
//	(none)
//	  │ Created
//	ACTIVE        the ordinary plan runs
//	  │ Cleaning
//	CLEANING      lifecycle calls are made, and the ordinary processes are stopped
//	  │ Finalizing, once no process is alive
//	FINALIZING    the task is cleared, the final plan runs, and the task is
//	  │           cleared again if a final process has started
//	  │ Finished
//	SUCCESS, FAILED, KILLED or LOST
//
// A task that is still CLEANING at its stop deadline is cleared and finishes, without ever being
// FINALIZING.
type head struct {
	// ID and Name come from the Created record.
	ID   string `json:"id"`
	Name string `json:"name"`

	// Records is the sequence number of the last record; see Seq. A SnapshotRest shares the number
	// of its Snapshot.
	Records uint64 `json:"records"`

	// TaskState is one of the states above, or "" before the first record. Since is when the task
	// entered it.
	TaskState TaskState `json:"state"`
	Since     Instant   `json:"since"`

	// Created is the time of the Created record. It is preserved when the task starts over.
	Created Instant `json:"created"`

	// Supervisor is the supervisor that attached last, or nil. It need not be running. Its BootID
	// identifies the boot to which the deadlines belong.
	Supervisor *Supervisor `json:"brain,omitempty"`

	// Kill is the first request to kill the task, or nil. It decides Result if it arrives while
	// the task is ACTIVE. Later requests can only shorten StopDeadline and clear Kill.Shutdown.
	Kill *KillRequest `json:"kill,omitempty"`

	// GraceEnd is the boot time at which the shortest grace period of all kill requests ends. It is 0
	// without a request, and in snapshots from before version 0.11.
	GraceEnd int64 `json:"grace_end,omitempty"`

	// StopDeadline is the boot time at which the task is cleared, whatever is still running. It is
	// the end of a kill's grace period, or of the finalization_wait that begins with CLEANING.
	// Cleared.Delay can postpone it, up to GraceEnd. A reboot sets it to past.
	//
	// Invariant: it is 0 exactly while the task has neither left ACTIVE nor been asked to end by a
	// kill.
	StopDeadline int64 `json:"budget,omitempty"`

	// Result is the terminal state that the task will have, or "" while it is ACTIVE. After
	// the Cleaning record, only the Finished record can change it: from SUCCESS to FAILED, because of a
	// final process (finals.go). That sets FinalFailed.
	Result      TaskState `json:"result,omitempty"`
	FinalFailed bool      `json:"final_failed,omitempty"`

	// Reason is a sentence that explains Result. It is set with Result, and the Finished record
	// may extend it. Its wording differs between versions; programs use FailureRule instead.
	Reason string `json:"reason,omitempty"`

	// Clearing is true from a Clearing record until the Cleared record, while the loop kills all
	// processes. Decide returns nothing meanwhile.
	//
	// Invariant: an ACTIVE task is never Clearing.
	Clearing bool `json:"clearing,omitempty"`

	// Empty is true if the task has been cleared and no run has begun since, so that it certainly
	// has no processes. Only an empty task can finish.
	Empty bool `json:"cleared,omitempty"`

	// MayFinalize is true once the task has been cleared at all. No final process starts before
	// that, because a descendant that the supervisor does not know of could still be using the
	// files that the final process cleans up.
	//
	// Invariant: Empty implies MayFinalize.
	MayFinalize bool `json:"swept,omitempty"`

	// Pause is the request that has frozen the task, or nil. A paused task starts no run and
	// probes no check, and its ready_timeout and max_runtime are suspended.
	//
	// Invariant: only an ACTIVE task is paused. A kill also ends the pause, so that the processes
	// can react to their stop signals.
	Pause *PauseRequest `json:"pause,omitempty"`

	// UnpausedAt is the boot time at which the last pause ended, or 0 if none has in this boot.
	// Probes that measure the age of a heartbeat count from here at the earliest.
	UnpausedAt int64 `json:"awake,omitempty"`

	// Resized holds the limits that users have changed, by process name, with "" for the whole
	// task. Snapshots share the map, so it is replaced and never modified.
	Resized map[string]task.Resources `json:"resized,omitempty"`

	// Disk is the last report that the task has exceeded its disk limit, or nil. It fails an
	// ACTIVE task, unless the task has disk_action: warn.
	Disk *DiskExceeded `json:"disk,omitempty"`

	// OOMRun is the last ordinary run that failed after the kernel had OOM-killed one of its own
	// processes, or nil. It fails an ACTIVE task that has oom: task. In a snapshot from a version up
	// to 0.8, it can be a run of a final process.
	OOMRun *task.RunID `json:"starved,omitempty"`

	// Denied explains why the task's sandbox could not be set up, or is "". It fails an ACTIVE
	// task.
	Denied string `json:"denied,omitempty"`

	// Unkillable lists the OS processes that have survived SIGKILL. It is only displayed. An empty
	// Unkillable record, Cleared and Attached reset it.
	Unkillable []UnkillableProcess `json:"undead,omitempty"`

	// Checks holds the states of the task-level checks that have a result. The checks of a process
	// are in Run.Checks.
	Checks []CheckState `json:"checks,omitempty"`

	// Snoozes are the snoozes in effect, at most one for each pair of process and check. An
	// expired one remains until its Unsnoozed record. A reboot removes them all.
	Snoozes []Snooze `json:"snoozes,omitempty"`

	// Unhealthy is the first verdict that fails the whole task, or nil. It ends all probing. A
	// verdict that only restarts a process is in Run.Unhealthy.
	Unhealthy *UnhealthyVerdict `json:"sick,omitempty"`

	// Permission is the task's request to act on an unhealthy check under a restart budget, or
	// nil.
	Permission *Permission `json:"permission,omitempty"`

	// StorageWait explains why the task does not have one of its volumes yet, or is "". While it
	// is set, no run starts, and a task that ends skips its final processes.
	StorageWait string `json:"storage_wait,omitempty"`

	// Detached is the last report on the links to the task's volumes. If it is Fatal, it fails an
	// ACTIVE task.
	Detached StorageDetached `json:"detached,omitzero"`

	// FailedWhileDetached is true if Detached was already Fatal when the task failed. A link can also be
	// replaced while the task stops. Read it with FailureRule.
	FailedWhileDetached bool `json:"failed_while_detached,omitempty"`

	// LastFailure is the last failed run of a required process that ended while the task was
	// ACTIVE, or the zero value. Health reports it.
	LastFailure health.Failure `json:"last_failure,omitzero"`

	// SkippedFailure is true if such a run failed after the task had left ACTIVE, while
	// LastFailure was empty. It tells restoreLastFailure that LastFailure is empty on purpose, and
	// not because an older version wrote the snapshot.
	SkippedFailure bool `json:"skipped_failure,omitempty"`

	// PreviousKill is the Kill that the task had before it last started over, or nil. It is only
	// displayed.
	PreviousKill *KillRequest `json:"back,omitempty"`

	// Undo explains why a deployment was undone and this task brought back, or is "". It is only
	// displayed; see AfterUndo.
	Undo string `json:"undo,omitempty"`

	// UndoneTask is the ID of the task whose failure has caused that undo. It is "" if no task has failed.
	UndoneTask string `json:"undone_task,omitempty"`

	// Calls are the lifecycle calls that have begun, in the order of plannedCalls. Only the last
	// one can be in progress.
	Calls []LifecycleCall `json:"calls,omitempty"`

	// CallsDone is true once the last of the calls is over, so that the stop signals can be sent.
	// It stays false if the task has no calls, or if its processes exit first.
	CallsDone bool `json:"parted,omitempty"`
}

// past is a boot time that has always passed. It is not 0, because 0 means that there is no
// deadline.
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
	m.awaitsEphemeralFinals = t.Has(task.RequireFinal) && !slices.ContainsFunc(t.Processes, isRequiredFinal)
	var longest task.Duration
	for i, stopTime := range t.StopTimes() {
		m.procs[i].stopTime = stopTime
		longest = max(longest, stopTime)
	}
	m.plannedCalls = planCalls(&m.task, longest)
	m.initChecks()
	m.buildGraph(t.Edges())
	m.assignRoles(nil, nil)
	m.reindexAll()
	return m
}

// NewForLaunch is like New, but also applies the settings that are made at launch: the restart
// budget, whether the task is a one-off, and the port numbers, on which Health depends.
func NewForLaunch(l *task.Launch) *Machine {
	m := New(l.Task)
	m.budgetTimeout = l.RestartBudgetTimeout
	m.oneOff = l.OneOff
	if len(l.Ports) > 0 {
		m.assignRoles(portNumbers(l), announcedPorts(l))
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

// BootID returns the boot ID of the last Attached record, or "" if there was none.
func (m *Machine) BootID() string {
	if m.Supervisor == nil {
		return ""
	}
	return m.Supervisor.BootID
}

// DiskFull returns the value of the last call to SetDiskFull.
func (m *Machine) DiskFull() bool { return m.diskFull }

// SetDiskFull tells the machine whether the disk is full. While it is, Decide starts no run, but
// still stops and kills runs and ends the task.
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

// Run returns a copy of a run, and false if the run is unknown or no longer retained.
func (m *Machine) Run(id task.RunID) (Run, bool) {
	if _, run := m.find(id); run != nil {
		return run.clone(), true
	}
	return Run{}, false
}

// RunWithoutChecks is like Run, but omits Checks. It is for code that runs once for each check,
// of which a process may have a thousand.
func (m *Machine) RunWithoutChecks(id task.RunID) (Run, bool) {
	_, run := m.find(id)
	if run == nil {
		return Run{}, false
	}
	stripped := *run
	stripped.Checks = nil
	return stripped.clone(), true
}

// RetainsRun reports whether a run is still in the history of its process; see pruneHistory. The
// loop deletes the directories and logs of other runs.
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

// ending reports whether the task is not ACTIVE, or is about to end because of a kill or a verdict.
func (m *Machine) ending() bool {
	return m.TaskState != Active || m.Kill != nil || m.Unhealthy != nil
}

func (m *Machine) terminal() bool { return m.TaskState.IsTerminal() }
