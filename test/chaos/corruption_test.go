package chaos

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/soak"
	"github.com/dewarhq/dewar/test/support/wait"
)

// Exit statuses of dewar wait.
const (
	exitKilled = 3
	exitLost   = 4
)

// corruption changes a file while no supervisor is running.
type corruption struct {
	name  string
	file  func(task.Dir) string
	apply func(soak.Rand, []byte) []byte
}

func truncate(rng soak.Rand, b []byte) []byte { return b[:rng.IntN(len(b)+1)] }

func flipByte(rng soak.Rand, b []byte) []byte {
	b[rng.IntN(len(b))] ^= byte(1 + rng.IntN(255))
	return b
}

func randomize(rng soak.Rand, b []byte) []byte {
	for i := range b {
		b[i] = byte(rng.Uint32())
	}
	return b
}

var corruptions = []corruption{
	{"journal cut", task.Dir.Journal, truncate},
	{"journal byte changed", task.Dir.Journal, flipByte},
	{"journal garbled", task.Dir.Journal, randomize},
	{"task.json cut", task.Dir.TaskJSON, truncate},
	{"task.json byte changed", task.Dir.TaskJSON, flipByte},
	{"status cut", statusFile, truncate},
	{"status byte changed", statusFile, flipByte},
	{"status garbled", statusFile, randomize},
	{"spec cut", specFile, truncate},
}

func statusFile(c task.Dir) string { return c.Status(task.RunID{Process: "s0"}) }
func specFile(c task.Dir) string   { return c.Spec(task.RunID{Process: "s0"}) }

// TestCorruptFiles corrupts a file of a task whose supervisor and shim were killed. Other tasks
// must be unaffected, every read-only command must print something, and a kill must stop the
// task and all its processes.
func TestCorruptFiles(t *testing.T) {
	needs.Repeat(t, needs.InViews)
	needs.AnyUser(t)
	rounds := soak.Times(t, 1)
	soak.Record(t, "a task's file truncated or changed at a random byte", rounds*len(corruptions), "reported, killed, nothing leaked, other tasks unaffected")
	for range rounds {
		for _, c := range corruptions {
			t.Run(strings.ReplaceAll(c.name, " ", "-"), func(t *testing.T) { corruptAndKill(t, c) })
		}
	}
}

func corruptAndKill(t *testing.T, c corruption) {
	f := newFixture(t, programs.Dir(t))
	g := graph{}
	for i := range 4 {
		g.nodes = append(g.nodes, node{name: fmt.Sprintf("s%d", i), codes: []int{0}, maxFailures: 1, duration: time.Hour})
	}
	f.launch(g)
	wait.UntilWithin(t, waitTimeout, "all processes to start", func() bool {
		for _, n := range g.nodes {
			if len(f.ledger(n.name)) == 0 {
				return false
			}
		}
		return true
	})
	f.killBoth()
	path := c.file(f.dir())
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	corrupted := c.apply(soak.NewRand(t), data)
	if err := os.WriteFile(path, corrupted, 0o640); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("%s was left with %d bytes: %q", filepath.Base(path), len(corrupted), corrupted)
		}
	})
	f.checkOtherTaskRuns()
	for _, verb := range []string{"status", "why"} {
		if code, out := f.dewar(verb, f.id); out == "" || strings.Contains(out, "goroutine ") {
			t.Errorf("dewar %s: exit status %d, output %q", verb, code, out)
		}
	}
	if code, out := f.dewar("resume", f.id); strings.Contains(out, "goroutine ") {
		t.Errorf("dewar resume: exit status %d, output %q", code, out)
	}
	if code, out := f.dewar("kill", "--now", f.id); code != 0 {
		t.Errorf("dewar kill --now: exit status %d: %s", code, out)
	}
	if code, out := f.dewar("wait", f.id); code != exitKilled && code != exitLost {
		t.Errorf("dewar wait: exit status %d: %s", code, out)
	}
	if leaked := f.leakedProcesses(); leaked != nil {
		t.Errorf("leaked processes: %s", strings.Join(leaked, "; "))
	}
}

// checkOtherTaskRuns runs another task in the same root.
func (f *fixture) checkOtherTaskRuns() {
	f.t.Helper()
	if code, out := f.dewar("simplerun", "--task-id", "other", "--", "true"); code != 0 {
		f.t.Errorf("another task: exit status %d: %s", code, out)
	}
	if code, out := f.dewar("status"); code != 0 || !strings.Contains(out, "other") {
		f.t.Errorf("dewar status: exit status %d: %s", code, out)
	}
}

// TestTruncatedJournal truncates the journal of a task whose supervisor and shim were killed,
// and resumes it. The task must finish without starting any run twice.
func TestTruncatedJournal(t *testing.T) {
	needs.AnyUser(t)
	rounds := soak.Times(t, 10)
	soak.Record(t, "journal truncated after killing supervisor and shim", rounds, "task finished, no run started twice")
	rng := soak.NewRand(t)
	bin := programs.Dir(t)
	for round := range rounds {
		t.Run(fmt.Sprint("round=", round), func(t *testing.T) {
			f := newFixture(t, bin)
			g := listeners(t)
			f.launch(g)
			time.Sleep(rng.Duration(250 * time.Millisecond))
			if !f.killBoth() {
				return // the task has already finished
			}
			data, err := os.ReadFile(f.dir().Journal())
			if err == nil {
				err = os.WriteFile(f.dir().Journal(), truncateAfterFirstRecord(rng, data), 0o640)
			}
			if err != nil && !errors.Is(err, os.ErrNotExist) {
				t.Fatal(err)
			}
			if code, out := f.dewar("resume", f.id); code != 0 {
				t.Errorf("dewar resume: exit status %d: %s", code, out)
			}
			if code := <-f.wait(); code != exitSuccess {
				t.Errorf("dewar wait: got exit status %d, want 0", code)
			}
			f.check(g, true)
		})
		if t.Failed() {
			return
		}
	}
}

// truncateAfterFirstRecord keeps the first record, because a journal without it is corrupt.
func truncateAfterFirstRecord(rng soak.Rand, b []byte) []byte {
	if len(b) < 8 {
		return nil
	}
	first := 8 + int(binary.BigEndian.Uint32(b))
	return b[:first+rng.IntN(len(b)-first+1)]
}
