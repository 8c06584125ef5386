package machine

import (
	"compress/gzip"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"testing"
)

// stopHistory is what a release has made of a stopWorld.
type stopHistory struct {
	Seed    uint64
	Journal []string
	Results []string // see stopWorld.results
}

// results describes how the task and each of its runs have ended.
func (w *stopWorld) results() []string {
	s := w.m.State()
	results := []string{fmt.Sprintln(s.State, s.Reason)}
	for _, p := range s.Processes {
		results = append(results, fmt.Sprintln(p.Name, p.Retired, p.Failures))
		for _, run := range p.History {
			results = append(results, fmt.Sprintln(run.Run, run.State, run.Reason, run.StoppedFor()))
		}
	}
	return results
}

func readStopHistories(t *testing.T, path string) (histories []stopHistory) {
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	decompressed, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	if err := json.NewDecoder(decompressed).Decode(&histories); err != nil {
		t.Fatal(err)
	}
	return histories
}

// Release 0.8 has written these journals under its own rules for stops. This version must find the same
// results in each, and must be able to take over in the middle of every stop.
func TestStopsOfOldRelease(t *testing.T) {
	for _, h := range readStopHistories(t, "testdata/stops-0.8.json.gz") {
		whole := newStopWorld(t, h.Seed).run(h.Journal)
		if got := whole.results(); !slices.Equal(got, h.Results) {
			whole.fatalf("got the results\n%s\nwant\n%s", got, h.Results)
		}
		for i, e := range whole.journal {
			stop, ok := e.Record.(Stopping)
			if !ok {
				continue
			}
			w := newStopWorld(t, h.Seed).run(h.Journal[:i+1])
			got, _ := w.m.Run(stop.RunID)
			want, _ := whole.m.Run(stop.RunID)
			if got.State != want.State {
				w.fatalf("after a takeover at record %d, %s is %s, want %s", e.Seq, stop.RunID, got.State, want.State)
			}
		}
	}
}
