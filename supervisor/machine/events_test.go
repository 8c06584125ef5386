package machine

import (
	"maps"
	"slices"
	"strings"

	"pgregory.net/rapid"

	"github.com/dewarhq/dewar/task"
)

// step chooses one of the events that are possible now.
func (w *world) step() {
	events := map[string]func(){
		"time": w.advanceClock, "kill": w.kill, "person": w.userRequest, "room": w.setDiskFull,
		"recover": w.runRecovery, "compact": w.compact, "shim dies": w.shimDies, "reboot": w.reboot,
		"pause": w.pause, "resize": w.resize, "task fault": w.injectTaskFault,
	}
	weights := []string{"time", "time", "time", "person", "person", "room", "recover", "compact", "shim dies", "reboot", "kill",
		"pause", "resize", "task fault"}
	if len(w.live) > 0 {
		events["run"], events["thinned"] = w.run, w.oomKilled
		weights = append(weights, "thinned", "run", "run", "run", "run", "run", "run", "run", "run")
	}
	if len(w.orphans) > 0 {
		events["emptied"] = w.emptied
		weights = append(weights, "emptied", "emptied")
	}
	if w.m.Clearing {
		events["cleared"] = w.cleared
		weights = append(weights, "cleared", "cleared", "cleared")
	}
	if w.m.callsPending() || w.runInPreStop() != nil {
		events["lifecycle"] = w.lifecycleCalls
		weights = append(weights, "lifecycle", "lifecycle", "lifecycle")
	}
	if len(w.m.ActiveChecks()) > 0 {
		events["probe"], events["snooze"] = w.probe, w.snooze
		weights = append(weights, "snooze", "probe", "probe", "probe", "probe", "probe", "probe", "probe")
	}
	events[drawOne(w.t, "event", weights)]()
	w.settle()
}

// advanceClock advances the clock: to the deadline, to just before it, or by a random time.
func (w *world) advanceClock() {
	if boot, ok := w.m.Deadline(); ok && rapid.Bool().Draw(w.t, "to the deadline") {
		w.now = max(w.now, boot-int64(draw(w.t, "early", 0, 1)))
		return
	}
	w.now += int64(draw(w.t, "ms", 0, 6000)) * 1e6
}

func (w *world) kill() {
	if draw(w.t, "spare", 0, 6) > 0 {
		return
	}
	for range draw(w.t, "kills", 1, 2) {
		w.killOnce()
	}
}

func (w *world) killOnce() {
	if w.m.terminal() {
		return
	}
	d, err := w.m.HandleRequest(KillRequested{
		Grace: task.Duration(draw(w.t, "grace", 0, 12) * 1e9),
		Lose:  rapid.Bool().Draw(w.t, "lose"), By: "p", Reason: "r",
	})
	if err != nil {
		w.t.Fatalf("%v", err)
	}
	before := w.m.StopDeadline
	w.write(d.Record)
	if before != 0 && w.m.StopDeadline > before {
		w.t.Fatalf("a kill extended the budget from %d to %d", before, w.m.StopDeadline)
	}
}

func (w *world) userRequest() {
	name := drawOne(w.t, "process", w.task.Processes).Name
	r := drawOne(w.t, "request", []Record{
		RestartRequested{name, "p"}, StopRequested{name, "p"}, StartRequested{Process: name, By: "p"},
		SignalRequested{task.RunID{Process: name}, "TERM", "p"}, SignalRequested{task.RunID{Process: name}, "HUP", "p"},
	})
	d, err := w.m.HandleRequest(r)
	if err != nil {
		return
	}
	if _, signal := r.(SignalRequested); w.paused && !signal {
		w.t.Fatalf("%#v was accepted while the task is paused", r)
	}
	w.write(d.Record)
	if rapid.Bool().Draw(w.t, "crash before the act") {
		w.runRecovery()
		return
	}
	if d.Action != nil {
		w.perform(d.Action)
	}
}

func (w *world) setDiskFull() { w.m.SetDiskFull(rapid.Bool().Draw(w.t, "full")) }

// pick chooses one element, the same in each repetition of the test.
func pick[V any](w *world, from map[task.RunID]V) task.RunID {
	ids := slices.SortedFunc(maps.Keys(from), func(a, b task.RunID) int { return strings.Compare(a.String(), b.String()) })
	return drawOne(w.t, "run", ids)
}

// run chooses an event for a run.
func (w *world) run() {
	id := pick(w, w.live)
	run, known := w.m.Run(id)
	if !known {
		w.t.Fatalf("running run %s was pruned", id)
	}
	switch {
	case !w.live[id].spawned:
		w.end(id, Exit{Unspawned: true})
	case run.State == Forked && draw(w.t, "unstartable", 0, 5) == 0:
		w.end(id, Exit{Error: "no such file"})
	case run.State == Forked && draw(w.t, "starts", 0, 5) > 0:
		w.write(Started{RunID: id, Pid: 5, Start: 6, At: w.earlier()})
	case run.State == Running && run.Ready == Instant{} && rapid.Bool().Draw(w.t, "ready"):
		w.write(Ready{id})
	default:
		w.exit(id)
	}
}

// earlier returns a past time by the shim's clock, or none.
func (w *world) earlier() Instant {
	if rapid.Bool().Draw(w.t, "no time") {
		return Instant{}
	}
	at := w.instant()
	at.Boot = max(1, at.Boot-int64(draw(w.t, "ms ago", 0, 2000))*1e6)
	return at
}

func (w *world) exit(id task.RunID) {
	e := Exit{Signals: w.live[id].delivered, At: w.earlier(), Tail: drawOne(w.t, "tail", []string{"", "tail"})}
	if n := len(e.Signals); n > 0 && draw(w.t, "undelivered", 0, 5) == 0 {
		e.Signals = e.Signals[:n-1]
	}
	switch draw(w.t, "how", 0, 9) {
	case 0:
		e.Signal = 11
	case 1, 2:
		e.Exit = intPtr(1)
	case 3, 4:
		e.Signal = 15
	default:
		e.Exit = intPtr(0)
	}
	e.OOM = w.oom()
	if draw(w.t, "leaves", 0, 4) == 0 {
		e.Orphans = draw(w.t, "left", 1, 3)
	}
	w.end(id, e)
}

func (w *world) end(id task.RunID, e Exit) {
	e.RunID = id
	w.write(w.m.ExitRecord(w.instant(), e))
	delete(w.live, id)
	if e.Orphans > 0 {
		w.orphans[id] = true
	}
}

func (w *world) emptied() {
	id := pick(w, w.orphans)
	delete(w.orphans, id)
	w.write(OrphansExited{id})
}

// cleared ends everything, as a Clear does.
func (w *world) cleared() {
	for _, id := range w.m.Live() {
		w.end(id, Exit{Signal: 9, Signals: append(w.live[id].delivered, 9), At: w.instant()})
	}
	clear(w.orphans)
	w.knownEmpty = true
	w.write(Cleared{})
}

// shimDies simulates the death of the shim: all processes are killed, and live runs are
// lost.
func (w *world) shimDies() {
	for _, id := range w.m.Live() {
		w.end(id, Exit{Lost: "the shim died"})
	}
	for _, id := range w.m.Orphans() {
		delete(w.orphans, id)
		w.write(OrphansExited{id})
	}
}

// reboot simulates a reboot: live runs are lost, or had ended before.
func (w *world) reboot() {
	if draw(w.t, "stay up", 0, 3) > 0 {
		return
	}
	w.boot++
	before, old := w.now, w.m.Live()
	w.now = int64(draw(w.t, "boot time", 1, 60)) * 1e9
	w.write(Attached{Pid: 2, Version: "v", BootID: w.bootID()})
	clear(w.orphans)
	if rapid.Bool().Draw(w.t, "decide too early") {
		w.settle()
	}
	for _, id := range old {
		if rapid.Bool().Draw(w.t, "had ended") {
			w.end(id, Exit{Exit: intPtr(draw(w.t, "status", 0, 1)), At: Instant{Boot: before, Wall: 1}})
		} else {
			w.end(id, Exit{Lost: "the machine was rebooted"})
		}
	}
}
