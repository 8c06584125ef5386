package chaos

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/soak"
	"github.com/dewarhq/dewar/test/support/wait"
)

// exitSuccess is the expected status of dewar wait. Some processes of the graphs fail
// permanently, but their tasks tolerate that.
const exitSuccess = 0

// TestKillSupervisor kills the supervisor at random moments. Nothing may be lost.
func TestKillSupervisor(t *testing.T) {
	needs.Repeat(t, needs.InViews|needs.InOtherGuests)
	needs.Smoke(t)
	want := soak.Times(t, scaleForGuest(50))
	soak.Record(t, "SIGKILL to the supervisor at a random moment, 60 processes", want, "every run, exit status and log line accounted for")
	rng := soak.NewRand(t)
	for kills := 0; kills < want && !t.Failed(); {
		f := newFixture(t, programs.Dir(t))
		g := sixtyProcesses(10 * time.Millisecond)
		f.launch(g)
		kills += f.killSupervisorsUntilDone(rng)
		f.check(g, false)
		t.Logf("%d kills so far", kills)
	}
}

// killSupervisorsUntilDone kills supervisors until the task has finished. The intervals grow,
// so that supervisors make progress on a host of any speed.
func (f *fixture) killSupervisorsUntilDone(rng soak.Rand) int {
	maxPause := 40 * time.Millisecond
	if inGuest() {
		maxPause = 4 * time.Second
	}
	kills := 0
	done := f.wait()
	for {
		pause := rng.Duration(maxPause)
		select {
		case code := <-done:
			if code != exitSuccess {
				f.t.Errorf("dewar wait: got exit status %d, want 0", code)
			}
			return kills
		case <-time.After(pause):
			if kill(f.supervisorPID()) {
				kills++
				maxPause += maxPause / 20
			}
		}
	}
}

// TestExitsWithoutSupervisor lets runs exit while there is no supervisor. Their statuses and
// times must still be recorded correctly.
func TestExitsWithoutSupervisor(t *testing.T) {
	needs.Repeat(t, needs.InViews)
	needs.AnyUser(t)
	f := newFixture(t, programs.Dir(t), "DEWAR_BRAIN_RETRY=700ms")
	gate := filepath.Join(t.TempDir(), "gate")
	g := graph{}
	for i := range 20 {
		g.nodes = append(g.nodes, node{
			name: "p" + strconv.Itoa(i), codes: []int{i}, maxFailures: 1, lines: 10,
			gate: gate, duration: time.Duration(i) * 20 * time.Millisecond,
		})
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
	done := f.wait()
	if !kill(f.supervisorPID()) {
		t.Fatal("no supervisor to kill")
	}
	if err := os.WriteFile(gate, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	if code := <-done; code != exitSuccess {
		t.Errorf("dewar wait: got exit status %d, want 0", code)
	}
	f.check(g, false)
}

// TestCrashPoints kills the supervisor just before and after each journal write and each
// request to the shim, at one point for each task.
func TestCrashPoints(t *testing.T) {
	needs.AnyUser(t)
	g := sixtyProcesses(time.Millisecond)
	total := countPoints(t, g)
	if total < 500 {
		t.Fatalf("only %d crash points in a task of %d processes", total, len(g.nodes))
	}
	usual := scaleForGuest(15)
	times := soak.Times(t, usual)
	if times > usual && !inGuest() {
		times = total // a soak uses all of them
	}
	soak.Record(t, "SIGKILL to the supervisor at one crash point, 60 processes", times, "every run, exit status and log line accounted for")
	step := max(1, total/times)
	tried := 0
	for point := 1 + soak.NewRand(t).IntN(step); point <= total && !t.Failed(); point += step {
		once := filepath.Join(t.TempDir(), "crashed")
		f := newFixture(t, programs.WithCrashPoints(t), "DEWAR_CRASH_AT="+strconv.Itoa(point), "DEWAR_CRASH_ONCE="+once)
		f.launch(g)
		if code := <-f.wait(); code != exitSuccess {
			t.Errorf("crash point %d: dewar wait: got exit status %d, want 0", point, code)
		}
		f.check(g, false)
		tried++
	}
	t.Logf("%d of %d crash points", tried, total)
}

// countPoints returns how many crash points one undisturbed run of g passes.
func countPoints(t *testing.T, g graph) int {
	t.Helper()
	count := filepath.Join(t.TempDir(), "points")
	f := newFixture(t, programs.WithCrashPoints(t), "DEWAR_CRASH_COUNT="+count)
	f.launch(g)
	if code := <-f.wait(); code != exitSuccess {
		t.Fatalf("without a crash dewar wait: got exit status %d, want 0", code)
	}
	f.check(g, false)
	info, err := os.Stat(count)
	if err != nil {
		t.Fatal(err)
	}
	return int(info.Size())
}
