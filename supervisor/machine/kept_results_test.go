package machine

import (
	"encoding/json"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/task"
)

// The fold overwrites a check's results in place. That must keep the right ones, and must not change
// earlier views, snapshots or records.
func TestKeptResults(t *testing.T) {
	check := task.Check{Name: "up", Interval: 1}
	m := New(task.Task{Check: &check, Processes: []task.Process{{Name: "web", Checks: []task.Check{check}}}})
	apply := func(r Record) {
		if err := m.Apply(Instant{Boot: 1}, r); err != nil {
			t.Fatal(err)
		}
	}
	encode := func(v any) string {
		data, err := json.Marshal(v)
		if err != nil {
			t.Fatal(err)
		}
		return string(data)
	}
	apply(Created{Format: JournalFormat})
	apply(Forking{task.RunID{Process: "web"}})

	var all []ProbeResult
	for _, batchSize := range []int{1, 10, 10, 1, 10, 0, maxKeptResults, maxKeptResults + 5, 3} {
		snapshot, err := m.Snapshot()
		if err != nil {
			t.Fatal(err)
		}
		earlier := []any{m.State(), snapshot, all}
		before := encode(earlier)

		for range batchSize {
			all = append(all, ProbeResult{Outcome: judge.OK, Latency: int64(len(all))})
		}
		batch := all[len(all)-batchSize:]
		apply(Probed{CheckID: CheckID{Check: "up"}, Results: batch})
		apply(Probed{CheckID: CheckID{Process: "web", Check: "up"}, Results: batch})

		if diff := cmp.Diff(before, encode(earlier)); diff != "" {
			t.Fatalf("after %d results, earlier values have changed (-want +got):\n%s", len(all), diff)
		}
		want := all[max(0, len(all)-maxKeptResults):]
		state := m.State()
		for _, got := range []CheckState{state.Checks[0], state.Processes[0].Checks[0]} {
			if diff := cmp.Diff(want, got.Results); diff != "" {
				t.Fatalf("after %d results (-want +got):\n%s", len(all), diff)
			}
		}
	}
}
