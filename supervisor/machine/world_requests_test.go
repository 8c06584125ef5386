package machine

import (
	"reflect"
	"slices"

	"pgregory.net/rapid"

	"github.com/dewarhq/dewar/task"
)

// pause pauses or unpauses the task with equal probability, and checks that an invalid request
// is rejected.
func (w *world) pause() {
	var r Record = PauseRequested{"p"}
	if w.paused || rapid.Bool().Draw(w.t, "unpause") {
		r = UnpauseRequested{"p"}
	}
	d, err := w.m.HandleRequest(r)
	_, unpause := r.(UnpauseRequested)
	allowed := w.paused
	if !unpause {
		allowed = !w.paused && w.mayPause()
	}
	if (err == nil) != allowed {
		w.t.Fatalf("%T: allowed is %v, but the error is %v\n%s", r, allowed, err, w.dumpJournal())
	}
	if err != nil {
		return
	}
	w.write(d.Record)
	w.paused = !unpause
	if rapid.Bool().Draw(w.t, "crash after it") {
		w.runRecovery()
	}
}

// mayPause reports whether the task is active and that no process is being stopped.
func (w *world) mayPause() bool {
	r := newReference(w.task, w.entries, w.m.diskFull)
	if r.phase != Active || r.kill != nil {
		return false
	}
	for _, p := range r.procs {
		if run := p.live(); run != nil && (run.preStopDeadline != nil || run.stop != nil || run.killed) {
			return false
		}
		for _, run := range p.runs {
			if run.orphans > 0 && !p.def.Leave && (run.leftKill || run.leftStop != nil || p.mustStopOrphans(run)) {
				return false
			}
		}
	}
	return true
}

// resize requests new limits of the task or of a process, and checks that the last request
// applies.
func (w *world) resize() {
	name := drawOne(w.t, "process", append([]task.Process{{}}, w.task.Processes...)).Name
	r := ResizeRequested{Process: name, By: "p", Limits: task.Resources{Pids: draw(w.t, "pids", 1, 3)}}
	if rapid.Bool().Draw(w.t, "ram too") {
		r.Limits.RAM = task.Size(draw(w.t, "ram", 0, 3)) << 12
	}
	d, err := w.m.HandleRequest(r)
	taskLimits, limits := w.requestedLimits[""].With(r.Limits), w.requestedLimits[name].With(r.Limits)
	wantRejected := exceedsLimits(limits, w.requestedLimits[""])
	if name == "" {
		wantRejected = false
		for _, p := range w.task.Processes {
			wantRejected = wantRejected || exceedsLimits(w.requestedLimits[p.Name], taskLimits)
		}
	}
	if (err != nil) != wantRejected {
		w.t.Fatalf("resize %q to %+v with %+v: rejected is %v", name, r.Limits, w.requestedLimits, err)
	}
	if err != nil {
		return
	}
	before, encoded := w.snapshot()
	w.write(d.Record)
	if again := w.encode(before); !slices.Equal(again, encoded) {
		w.t.Fatalf("a resize modified an earlier snapshot: got %s, want %s", again, encoded)
	}
	w.requestedLimits[name] = limits
	if got := w.m.RequestedLimits(name); !reflect.DeepEqual(got, limits) {
		w.t.Fatalf("%q has %+v, want %+v", name, got, limits)
	}
	if got := w.m.Limits(name); got.RAM != limits.RAM || got.Pids != limits.Pids {
		w.t.Fatalf("%q is limited to %+v, want %+v", name, got, limits)
	}
}

func (w *world) snapshot() ([]Record, []string) {
	records, err := w.m.Snapshot()
	if err != nil {
		w.t.Fatalf("%v", err)
	}
	return records, w.encode(records)
}

func (w *world) encode(records []Record) []string {
	var encoded []string
	for _, r := range records {
		encoded = append(encoded, string(Encode(1, Instant{Boot: 1}, r)))
	}
	return encoded
}

// exceedsLimits reports whether a process has higher limits than its task.
func exceedsLimits(own, whole task.Resources) bool {
	return whole.RAM > 0 && own.RAM > whole.RAM || whole.Pids > 0 && own.Pids > whole.Pids
}

// injectTaskFault chooses a problem of the task as a whole. It does so rarely, because otherwise
// no task would live long.
func (w *world) injectTaskFault() {
	switch draw(w.t, "task fault", 0, 15) {
	case 0:
		w.write(Denied{"no"})
	case 1, 2:
		w.write(DiskExceeded{Used: 2, Allowed: 1})
	case 3, 4, 5:
		procs := []UnkillableProcess{{Pid: 7, Command: "c", State: "D", Channel: "w"}}
		w.write(Unkillable{procs})
		if !w.m.UnkillableEquals(procs) || w.m.UnkillableEquals(nil) {
			w.t.Fatalf("unkillable processes: %+v", w.m.Unkillable)
		}
	}
}

// oomKilled simulates an OOM kill that a live run survives, which has no effect on decisions.
func (w *world) oomKilled() {
	live := w.m.Live()
	if len(live) == 0 {
		return
	}
	id := drawOne(w.t, "run", live)
	before := w.m.Decide(w.instant())
	w.write(OOMKilled{id, OOM{Limit: LevelTask, Bytes: 4096, Kills: draw(w.t, "kills", 1, 3)}})
	if after := w.m.Decide(w.instant()); !reflect.DeepEqual(before, after) {
		w.t.Fatalf("after an OOM kill that %s survived, the decisions are %v, want %v", id, after, before)
	}
}

// oom returns a random OOM kill, usually nil.
func (w *world) oom() *OOM {
	if draw(w.t, "oom", 0, 9) > 0 {
		return nil
	}
	return &OOM{Limit: drawOne(w.t, "level", []Level{LevelProcess, LevelTask, LevelMachine}), Bytes: 4096, Kills: draw(w.t, "kills", 0, 2)}
}
