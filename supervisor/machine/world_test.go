package machine

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"pgregory.net/rapid"

	"github.com/dewarhq/dewar/task"
)

// world simulates the kernel, the shim and the users around a machine. It performs the
// acts, creates events, and checks what must always hold.
type world struct {
	t    *rapid.T
	task task.Task
	m    *Machine
	now  int64
	boot int

	journal     [][]byte     // records since the last compaction
	entries     []Entry      // all records
	checkpoints []checkpoint // the state after each of them

	live            map[task.RunID]*simulatedRun
	orphans         map[task.RunID]bool
	knownEmpty      bool // nothing has lived since the last clear
	runs            map[string]int
	settled         Cleaning
	paused          bool // by a user, who has not unpaused it
	requestedLimits map[string]task.Resources

	checksVersion uint64                        // the last new value of ActiveChecksVersion
	activeChecks  []ActiveCheck                 // the result of ActiveChecks at that time
	replaced      bool                          // the machine was replaced
	buffered      map[ActiveCheck][]ProbeResult // not recorded yet; lost if the supervisor dies
}

// simulatedRun is a run that is running or about to start.
type simulatedRun struct {
	spawned   bool
	delivered []int
}

// checkpoint is the state of the machine after a record.
type checkpoint struct {
	state  State
	at     Instant
	decide []Decision
}

func newWorld(t *rapid.T, def task.Task) *world {
	w := &world{
		t: t, task: def, m: New(def), now: int64(draw(t, "boot time", 1, 100)) * 1e9, knownEmpty: true,
		live: make(map[task.RunID]*simulatedRun), orphans: make(map[task.RunID]bool), runs: make(map[string]int),
	}
	w.requestedLimits, w.buffered = make(map[string]task.Resources), make(map[ActiveCheck][]ProbeResult)
	w.write(Created{ID: "id", Name: "t", Format: 1})
	w.write(Attached{Pid: 1, Version: "v", BootID: w.bootID()})
	return w
}

func (w *world) bootID() string { return fmt.Sprint("boot", w.boot) }

func (w *world) instant() Instant { return Instant{Boot: w.now, Wall: w.now + 1753e15} }

// write appends a record to the journal and folds it.
func (w *world) write(r Record) {
	payload := Encode(w.m.Seq()+1, w.instant(), r)
	if err := w.m.Apply(w.instant(), r); err != nil {
		w.t.Fatalf("%v", err)
	}
	w.journal = append(w.journal, payload)
	w.entries = append(w.entries, Entry{w.m.Seq(), w.instant(), r})
	w.check(r)
	w.checkActiveChecksVersion()
	w.checkpoints = append(w.checkpoints, checkpoint{w.m.State(), w.instant(), w.m.Decide(w.instant())})
}

// check checks a record against what the world knows.
func (w *world) check(r Record) {
	switch r := r.(type) {
	case Forking:
		if r.Run != w.runs[r.Process] {
			w.t.Fatalf("run %s was forked, want run %d", r.RunID, w.runs[r.Process])
		}
		for id := range w.live {
			if id.Process == r.Process {
				w.t.Fatalf("run %s was forked while %s is running", r.RunID, id)
			}
		}
		if w.m.diskFull || w.paused {
			w.t.Fatalf("run %s was forked while the disk is full (%v) or the task is paused (%v)", r.RunID, w.m.diskFull, w.paused)
		}
		w.runs[r.Process]++
		w.live[r.RunID] = &simulatedRun{}
		w.knownEmpty = false
		if limit := w.task.MaxConcurrency; limit > 0 && len(w.live) > limit {
			w.t.Fatalf("%d runs are live (limit %d)", len(w.live), limit)
		}
	case Cleaning:
		if w.settled != (Cleaning{}) {
			w.t.Fatalf("a second %#v", r)
		}
		w.settled, w.paused = r, false
	case Finished:
		if len(w.live)+len(w.orphans) > 0 || !w.knownEmpty {
			w.t.Fatalf("the task finished while %v %v are live (cleared: %v)", w.live, w.orphans, w.knownEmpty)
		}
		if w.settled.Result == Success && r.State == Failed && w.task.Has(task.RequireFinal) {
			w.settled.Result = Failed // the reference has checked that a final process is the cause
		}
		if r.State != w.settled.Result {
			w.t.Fatalf("the task finished as %s, want %s", r.State, w.settled.Result)
		}
	}
	if w.settled != (Cleaning{}) && w.m.Result != w.settled.Result {
		w.t.Fatalf("the result is %s, want %s", w.m.Result, w.settled.Result)
	}
}

// settle does the work of the loop until there is nothing to decide. The loop may be killed
// at any point; then another one starts.
func (w *world) settle() {
	for range 3*len(w.task.Processes) + 20 {
		decisions := w.m.Decide(w.instant())
		w.compare(decisions)
		if len(decisions) == 0 {
			w.checkIdle()
			return
		}
		for _, d := range decisions { // a loop may check all of them before it writes them together
			if err := w.m.Validate(d.Record); err != nil {
				w.t.Fatalf("%v", err)
			}
		}
		crash := draw(w.t, "crash", 0, 15*(len(decisions)+1))
		for i, d := range decisions {
			if i == crash {
				break
			}
			before := w.m.StopDeadline
			w.write(d.Record)
			if before != 0 && w.m.StopDeadline > before {
				w.t.Fatalf("%T extended the budget from %d to %d", d.Record, before, w.m.StopDeadline)
			}
		}
		if crash <= len(decisions) {
			w.runRecovery()
			continue
		}
		for _, d := range decisions {
			w.perform(d.Action)
		}
	}
	w.t.Fatalf("the machine does not settle: %v", w.m.Decide(w.instant()))
}

func (w *world) compare(decisions []Decision) {
	want := newReference(w.task, w.entries, w.m.diskFull).decide(w.now)
	if got := withoutReasons(decisions); !reflect.DeepEqual(got, want) {
		w.t.Fatalf("the machine decides\n%v, the reference\n%v\nafter\n%s", got, want, w.dumpJournal())
	}
}

func (w *world) dumpJournal() string {
	var b strings.Builder
	for _, e := range w.entries {
		fmt.Fprintf(&b, "%d %s\n", e.At.Boot, Encode(e.Seq, e.At, e.Record))
	}
	return b.String()
}

// checkIdle checks a state in which there is nothing to decide: either the task has ended, or
// there is something to wait for and the deadline is neither late nor early.
func (w *world) checkIdle() {
	boot, ok := w.m.Deadline()
	if w.m.terminal() {
		if ok {
			w.t.Fatalf("the finished task has deadline %d", boot)
		}
		return
	}
	if ok {
		if boot <= w.now {
			w.t.Fatalf("deadline %d passed at %d without a decision", boot, w.now)
		}
		if d := w.m.Decide(Instant{Boot: boot - 1}); len(d) > 0 {
			w.t.Fatalf("decisions before deadline %d: %v", boot, d)
		}
		if d := w.m.Decide(Instant{Boot: boot}); len(d) == 0 {
			w.t.Fatalf("no decision at deadline %d", boot)
		}
		return
	}
	if d := w.m.Decide(Instant{Boot: 1 << 62}); len(d) > 0 {
		w.t.Fatalf("no deadline is set, but a later call decides %v", d)
	}
	if w.paused {
		return
	}
	held := slices.ContainsFunc(w.m.procs, func(p process) bool { return p.heldBy != "" })
	if len(w.live)+len(w.orphans) == 0 && !w.m.Clearing && !held && !w.m.diskFull {
		w.t.Fatalf("the task is %s but is not waiting for anything\n%s", w.m.TaskState, w.dumpJournal())
	}
}

func (w *world) perform(a Action) {
	switch a := a.(type) {
	case Spawn:
		w.live[a.RunID].spawned = true
	case Stop:
		w.deliver(a.RunID, a.Signal.Number())
	case Signal:
		w.deliver(a.RunID, a.Signal.Number())
	case Kill:
		w.deliver(a.RunID, sigkill)
	}
}

// deliver sends a signal to a run. The run's status lists each signal once.
func (w *world) deliver(id task.RunID, number int) {
	if run := w.live[id]; run != nil && !slices.Contains(run.delivered, number) {
		run.delivered = append(run.delivered, number)
	}
}

// runRecovery replaces the machine with one that has read the journal, and performs the
// outstanding acts.
func (w *world) runRecovery() {
	again := New(w.task)
	again.SetDiskFull(w.m.diskFull)
	for _, payload := range w.journal {
		if err := again.Replay(payload); err != nil {
			w.t.Fatalf("recover: %v", err)
		}
	}
	if a, b := w.m.State(), again.State(); !reflect.DeepEqual(a, b) {
		w.t.Fatalf("recovery restores %+v, want %+v", b, a)
	}
	w.m, w.replaced = again, true
	clear(w.buffered)
	for _, act := range again.Outstanding() {
		if spawn, ok := act.(Spawn); !ok || w.live[spawn.RunID] != nil {
			w.perform(act)
		}
	}
}

// compact replaces the journal with a snapshot.
func (w *world) compact() {
	records, err := w.m.Snapshot()
	if err != nil {
		w.t.Fatalf("%v", err)
	}
	w.journal = nil
	for _, r := range records {
		w.journal = append(w.journal, Encode(w.m.Seq(), w.instant(), r))
	}
	w.runRecovery()
}
