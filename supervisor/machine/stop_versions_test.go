package machine

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

// This version and 0.8 can read and continue each other's journals. The reserve for processes
// behind a step brings no deadline forward by more than two seconds.
func TestStopsAcrossVersions(t *testing.T) {
	needs.Time(t)
	released := exchangeHistories(t, programs.Releases[7], encodeHistories(t, 500))
	for _, h := range checkHistories(t, released) {
		before := newStopWorld(t, h.Seed).run(h.Journal)
		after := newStopWorld(t, h.Seed).run(h.Journal[:before.cleaningIndex()+1])
		deadlines := before.firstDeadlines()
		for stop, deadline := range after.firstDeadlines() {
			if earlier := time.Duration(deadlines[stop] - deadline); earlier > 2*time.Second {
				after.fatalf("the deadline of %s is %s earlier than in 0.8", stop, earlier)
			}
		}
	}
}

// firstDeadlines returns the deadline of each run's pre_stop, and of its first stop signal.
func (w *stopWorld) firstDeadlines() map[string]int64 {
	deadlines := make(map[string]int64)
	for _, e := range w.journal {
		stop := asStop(e.Record)
		if key := TypeOf(e.Record) + " " + stop.RunID.String(); deadlines[key] == 0 {
			deadlines[key] = stop.Deadline
		}
	}
	return deadlines
}

// exchangeTest runs in the released source. It checks the histories in a file, and replaces them.
const exchangeTest = `package machine

import ("os"; "testing")

func TestExchange(t *testing.T) {
	encoded, err := os.ReadFile("histories.json")
	if err == nil {
		n := len(checkHistories(t, encoded))
		err = os.WriteFile("histories.json", encodeHistories(t, n), 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
}
`

// exchangeHistories lets the machine of a release check histories, and returns its own.
func exchangeHistories(t *testing.T, release programs.Release, histories []byte) []byte {
	dir := filepath.Join(release.Source(t), "supervisor", "machine")
	world, err := os.ReadFile("stop_world_test.go")
	err = errors.Join(err,
		os.WriteFile(filepath.Join(dir, "stop_world_test.go"), world, 0o644),
		os.WriteFile(filepath.Join(dir, "exchange_test.go"), []byte(exchangeTest), 0o644),
		os.WriteFile(filepath.Join(dir, "histories.json"), histories, 0o644))
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("go", "test", "-trimpath", "-vet=off", "-count=1", "-run=^TestExchange$")
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "GOWORK=off")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("release %s: %v\n%s", release, err, out)
	}
	histories, err = os.ReadFile(filepath.Join(dir, "histories.json"))
	if err != nil {
		t.Fatal(err)
	}
	return histories
}
