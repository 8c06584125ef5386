package machine

import (
	"errors"
	"fmt"

	"github.com/dewarhq/dewar/task"
)

// Machine is the folded state of one task. It is not safe for concurrent use.
type Machine struct {
	task  task.Task
	procs []process
	steps []lifecycleStep // the steps of the task's end before the stop signals
	index map[string]int

	head
	rest    int     // SnapshotRest records that are still missing
	at      Instant // time of the last record
	checks  []check // the task's own
	watched []int   // indexes of processes that have checks
	checked bool    // the task or a process has checks
	asking  uint64  // see AskingChanged
	unknown string  // type of a record that this version does not know, "" if there was none
	full    bool

	// The following fields are computed from those above. reindex keeps them up to date.
	plans [2]plan // ordinary, final
	wakes timers  // when a run, or what it left behind, has to be stopped or killed
	stops set     // processes of which a run has to be told to stop now
	alive set     // processes that have a live run or left descendants
}

// head is the folded state of the task as a whole. A Snapshot contains it.
type head struct {
	ID         string      `json:"id"`
	Name       string      `json:"name"`
	Records    uint64      `json:"records"`
	Stage      TaskState   `json:"state"`
	Since      Instant     `json:"since"`
	Created    Instant     `json:"created"`
	Supervisor *Supervisor `json:"brain,omitempty"`
	Kill       *AskedKill  `json:"kill,omitempty"`
	Budget     int64       `json:"budget,omitempty"` // boot time at which the time to end is used up; 0: not set yet
	Result     TaskState   `json:"result,omitempty"`
	Reason     string      `json:"reason,omitempty"`
	Clearing   bool        `json:"clearing,omitempty"` // a Clearing has not been answered with a Cleared yet
	Cleared    bool        `json:"cleared,omitempty"`  // there was a Cleared, and no start since
	Swept      bool        `json:"swept,omitempty"`    // there was a Cleared after the ordinary plan, so the final plan may run

	Pause   *AskedPause               `json:"pause,omitempty"`
	Awake   int64                     `json:"awake,omitempty"`   // boot time at which the last pause ended; 0: there was none
	Resized map[string]task.Resources `json:"resized,omitempty"` // limits that users have changed, by process; "": the task's. The map is replaced, never modified
	Disk    *OverDisk                 `json:"disk,omitempty"`    // the last one
	Starved *task.RunID               `json:"starved,omitempty"` // the last run that failed because of an OOM kill
	Denied  string                    `json:"denied,omitempty"`  // why the task's sandbox could not be made
	Undead  []Undead                  `json:"undead,omitempty"`  // processes that were killed and still live
	Checks  []CheckState              `json:"checks,omitempty"`  // of the task's own checks
	Snoozes []Snooze                  `json:"snoozes,omitempty"` // the slice is replaced, never modified
	Sick    *UnhealthyVerdict         `json:"sick,omitempty"`    // the verdict that ends the task

	Back *AskedKill `json:"back,omitempty"` // how the task ended before it began anew after a shutdown

	Calls     []LifecycleCall `json:"calls,omitempty"`  // life-cycle calls, while the task ends
	HooksDone bool            `json:"parted,omitempty"` // the calls are over
}

// past is a boot time that has always passed.
const past = 1

// New returns the machine of a task without any records.
func New(t task.Task) *Machine {
	n := len(t.Processes)
	m := &Machine{
		task:  t,
		procs: make([]process, n),
		index: make(map[string]int, n),
		wakes: newTimers(n),
		stops: newSet(n),
		alive: newSet(n),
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
		m.procs[i] = process{def: def, delay: floorOf(def), checks: checksOf(def.Checks...)}
		if _, taken := m.index[def.Name]; taken {
			m.procs[i].over = OverFinished // validation refuses a duplicate name; no record could name this process
			continue
		}
		m.index[def.Name] = i
		m.planOf(&m.procs[i]).size++
	}
	var longest task.Duration
	for i, took := range t.StopTimes() {
		m.procs[i].stops = took
		longest = max(longest, took)
	}
	m.steps = lifecycle(&m.task, longest)
	m.setChecks()
	m.link(t.Edges())
	m.reindexAll()
	return m
}

// Apply folds a record. If it returns an error, the machine is unchanged.
func (m *Machine) Apply(at Instant, r Record) error {
	if err := m.Legal(r); err != nil {
		return err
	}
	m.fold(at, r)
	m.releaseDue(at.Boot)
	return nil
}

// Legal says why Apply would refuse a record now; nil if it would accept it.
func (m *Machine) Legal(r Record) error {
	if r == nil {
		return errors.New("apply a record: there is none")
	}
	if err := m.legal(r); err != nil {
		return fmt.Errorf("apply a record of type %q: %w", TypeOf(r), err)
	}
	return nil
}

// Seq returns the sequence number of the last record, 0 before the first. The next record
// is encoded with Seq()+1.
func (m *Machine) Seq() uint64 { return m.Records }

// Phase returns the task's state, "" before the first record. It is the cheap form of
// State().State.
func (m *Machine) Phase() TaskState { return m.Stage }

// BootID returns the boot id of the last TakenUp, "" if there was none.
func (m *Machine) BootID() string {
	if m.Supervisor == nil {
		return ""
	}
	return m.Supervisor.BootID
}

// Full reports whether the disk is full.
func (m *Machine) Full() bool { return m.full }

// SetFull says whether the disk is full. While it is, Decide starts nothing.
func (m *Machine) SetFull(full bool) { m.full = full }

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

// Keeps says whether a run's directory and logs are kept. That is so for the last 20 runs
// of a process, its first failure, and all runs with live processes.
func (m *Machine) Keeps(id task.RunID) bool {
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

func (m *Machine) terminal() bool {
	switch m.Phase() {
	case Success, Failed, Killed, Lost:
		return true
	}
	return false
}
