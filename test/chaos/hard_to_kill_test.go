package chaos

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/soak"
	"github.com/dewarhq/dewar/test/support/wait"
)

// hardPayload is a mode of the payload program that is hard to kill.
type hardPayload struct {
	name     string
	root     bool           // can only be started by root
	user     string         // empty: the user who runs the tests
	limits   map[string]any // resources of the task
	children int
}

// hardPayloads returns the cases that Dewar promises to handle.
func hardPayloads() []hardPayload {
	sleepers := 10_000
	if os.Getenv("DEWAR_SOAK") == "" { // so many processes would delay all other tests
		sleepers = 1000
	}
	return []hardPayload{
		{name: "bomb", limits: map[string]any{"pids": 64}},
		{name: "daemon"},
		{name: "setuid", root: true},
		{name: "regained", root: true, user: "nobody"},
		{name: "stubborn"},
		{name: "vforks"},
		{name: "stopped"},
		{name: "burrow"},
		{name: "sleepers", children: sleepers, limits: map[string]any{"pids": sleepers + 100}},
	}
}

// stopMethod is one of the ways in which a task finishes.
type stopMethod struct {
	name      string
	mainExits bool // the main process exits and leaves the others behind
	lost      bool // the run is lost before the task finishes
	stop      func(*fixture)
	state     machine.TaskState
	code      int // the expected exit status of dewar wait
}

var stopMethods = []stopMethod{
	{name: "killed", stop: (*fixture).killWithGrace, state: machine.Killed, code: 3},
	{name: "without its shim", lost: true, stop: (*fixture).killShim, state: machine.Killed, code: 3},
	{name: "left", mainExits: true, stop: (*fixture).releaseFIFO, state: machine.Success},
	{name: "without both", lost: true, stop: (*fixture).killBothThenTask, state: machine.Killed, code: 3},
}

// TestHardToKill starts processes that are hard to kill, and finishes their task in turn by a
// kill, by the exit of the main process, and after the death of the shim or of both shim and
// supervisor. When the journal records a finished task or a lost run, the task's cgroups must
// be empty, and afterward nothing of the task may be left.
func TestHardToKill(t *testing.T) {
	needs.Repeat(t, needs.InViews)
	for i, m := range hardPayloads() {
		t.Run(m.name, func(t *testing.T) {
			if m.root {
				needs.Root(t)
			}
			requireCgroups(t)
			if m.name == "bomb" {
				requireCgroups(t, "pids")
			}
			base, promised, first := len(stopMethods), 200, 0
			if m.children > 0 {
				base, promised = 2, 20 // each takes seconds
			}
			if inGuest() {
				base, first = 1, i
			}
			times := soak.Promised(t, base, promised)
			soak.Record(t, m.describe(), times, "all cgroups empty when the exit was recorded, nothing leaked")
			for n := range times {
				e := stopMethods[(first+n)%len(stopMethods)]
				t.Run(e.name, func(t *testing.T) { m.run(t, e) })
				if t.Failed() {
					return
				}
			}
		})
	}
}

// describe returns the description for the soak results.
func (p hardPayload) describe() string {
	text := map[string]string{
		"bomb": "a fork bomb with a limit of 64 pids", "daemon": "a double fork with two new sessions", "setuid": "a child that changes its user",
		"regained": "a child of nobody that becomes root", "stubborn": "processes that ignore signals", "vforks": "a chain of vforks",
		"stopped": "a process that stops itself", "burrow": "a process that moves into its own cgroups",
		"sleepers": fmt.Sprintf("%d sleeping children", p.children),
	}[p.name]
	return text + ", stopped in four ways in turn"
}

// run runs one task with the payload and stops it with e.
func (p hardPayload) run(t *testing.T, e stopMethod) {
	f := newFixture(t, programs.Dir(t))
	t.Cleanup(func() {
		if t.Failed() {
			f.logDiagnostics()
		}
	})
	f.startHardPayload(p, e.mainExits)
	wait.UntilWithin(t, waitTimeout, "the payload to start", func() bool { return len(f.ledger("p")) > 0 })
	if len(f.cgroupProcs()) == 0 {
		t.Fatal("the task's cgroups are empty")
	}
	observed := f.watchJournal()
	e.stop(f)
	code, out := f.dewar("wait", f.id)
	if code != e.code {
		t.Errorf("dewar wait: got exit status %d, want %d: %s", code, e.code, out)
	}
	obs := <-observed
	if obs.err != nil {
		t.Fatalf("follow the journal: %v", obs.err)
	}
	for _, problem := range obs.problems {
		t.Error(problem)
	}
	if obs.state != e.state || e.lost != obs.lost {
		t.Errorf("journal: got state %s, lost %v; want %s, %v", obs.state, obs.lost, e.state, e.lost)
	}
	f.checkNoLeaks()
}

// startHardPayload starts a task that is hard to kill.
func (f *fixture) startHardPayload(m hardPayload, mainExits bool) {
	f.t.Helper()
	ledger := filepath.Join(f.ledgerDir, "p")
	err := errors.Join(
		os.Chmod(filepath.Dir(filepath.Dir(f.root)), 0o755), // processes of other users write to the ledger
		os.WriteFile(ledger, nil, 0o666),
		os.Chmod(ledger, 0o666),
		syscall.Mkfifo(f.fifo(), 0o666),
		os.Chmod(f.fifo(), 0o666),
	)
	argv := []string{programs.Path(f.t, "test/payload"), "-torment", m.name, "-book", ledger, "-mark", f.id, "-children", fmt.Sprint(m.children)}
	if mainExits {
		argv = append(argv, "-leave", f.fifo())
	}
	if m.user != "" {
		argv = append(argv, "-setuid", f.setuidPayload())
	}
	type o = map[string]any
	task := o{
		"name": "torture", "no_new_privs": m.user == "",
		// The run is not retried soon, so no process may exist once it is lost.
		"processes": []o{{"name": "p", "argv": argv, "min_duration": "1h", "stop_timeout": "200ms"}},
	}
	if m.user != "" {
		task["user"] = m.user
	}
	if m.limits != nil && hasController(f.t, "pids") {
		task["resources"] = m.limits
	}
	data, jsonErr := json.MarshalIndent(task, "", " ")
	if err := errors.Join(err, jsonErr); err != nil {
		f.t.Fatal(err)
	}
	f.run(data)
}

func (f *fixture) fifo() string { return filepath.Join(filepath.Dir(f.root), "leave") }

// setuidPayload returns a copy of the payload that runs as root for every user.
func (f *fixture) setuidPayload() string {
	f.t.Helper()
	path := filepath.Join(filepath.Dir(f.root), "setuid")
	program, err := os.ReadFile(programs.Path(f.t, "test/payload"))
	if err == nil {
		err = os.WriteFile(path, program, 0o755)
	}
	if err == nil {
		err = os.Chmod(path, 0o755|os.ModeSetuid)
	}
	if err != nil {
		f.t.Fatal(err)
	}
	return path
}

func (f *fixture) killWithGrace() { f.mustKill("--grace", "500ms") }

func (f *fixture) releaseFIFO() {
	f.t.Helper()
	file, err := os.OpenFile(f.fifo(), os.O_WRONLY, 0)
	if err == nil {
		err = file.Close()
	}
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) killShim() {
	f.t.Helper()
	if !kill(f.shimPID()) {
		f.t.Fatal("no shim to kill")
	}
	f.waitForLost()
	f.mustKill("--now")
}

func (f *fixture) killBothThenTask() {
	f.t.Helper()
	f.killBoth()
	f.mustKill("--now")
}

func (f *fixture) mustKill(flags ...string) {
	f.t.Helper()
	if code, out := f.dewar(append(append([]string{"kill"}, flags...), f.id)...); code != 0 {
		f.t.Errorf("dewar kill: exit status %d: %s", code, out)
	}
}

// waitForLost waits until the run is recorded as lost, so that the following kill finds no
// processes.
func (f *fixture) waitForLost() {
	f.t.Helper()
	wait.UntilWithin(f.t, waitTimeout, "the run to be lost", func() bool {
		for _, e := range f.journal() {
			if e.Type == "ended" && e.State == string(machine.RunLost) {
				return true
			}
		}
		return false
	})
}

// logDiagnostics logs what is known about the task.
func (f *fixture) logDiagnostics() {
	for _, verb := range []string{"status", "why", "read"} {
		code, out := f.dewar(verb, f.id)
		f.t.Logf("dewar %s: exit status %d:\n%s", verb, code, out)
	}
	for _, path := range []string{f.dir().Console(), f.dir().SupervisorFailing(), f.dir().SupervisorLog(), f.dir().Cgroups()} {
		if text, err := os.ReadFile(path); err == nil {
			f.t.Logf("%s: %s", filepath.Base(path), strings.ReplaceAll(string(text), "\x00", " "))
		}
	}
	for _, name := range []string{"stdout", "stderr"} {
		if text, err := os.ReadFile(filepath.Join(f.dir().Sandbox(), ".logs", "p", "0", name)); err == nil && len(text) > 0 {
			f.t.Logf("%s: %s", name, text[:min(len(text), 2000)])
		}
	}
}
