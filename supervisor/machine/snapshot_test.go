package machine

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
)

func TestSnapshotOfLargeTask(t *testing.T) {
	needs.Time(t)
	def := wideTask(2000, 0)
	_, m := runToCompletion(t, def)
	for i := range m.procs {
		m.procs[i].history[0].Tail = string(bytes.Repeat([]byte{'\n'}, 4096))
	}
	records, err := m.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	if len(records) < 4 {
		t.Fatalf("the snapshot has %d records", len(records))
	}
	again := New(def)
	for i, r := range records {
		payload := Encode(m.Seq(), Instant{}, r)
		if len(payload) > 2*snapshotPartSize {
			t.Errorf("record %d has %d bytes", i, len(payload))
		}
		if err := again.Replay(payload); err != nil {
			t.Fatal(err)
		}
		if i == 1 {
			if err := again.Apply(Instant{}, Attached{}); err == nil || again.Decide(Instant{}) != nil {
				t.Errorf("an incomplete snapshot accepted other records (%v), or made decisions", err)
			}
		}
	}
	if !reflect.DeepEqual(m.State(), again.State()) {
		t.Error("the snapshot restores a different state")
	}
	if err := again.Replay(Encode(m.Seq(), Instant{}, records[1])); err == nil {
		t.Error("an extra snapshot part was accepted")
	}
}

// An invalid snapshot is rejected and leaves the machine unchanged.
func TestInvalidSnapshots(t *testing.T) {
	def := wideTask(2, 0)
	ended := Run{State: RunSuccess}
	for description, s := range map[string]Snapshot{
		"format":                   {Format: 2, Head: head{TaskState: Active}},
		"state":                    {Format: 1, Head: head{TaskState: "x"}},
		"rest":                     {Format: 1, Head: head{TaskState: Active}, Rest: -1},
		"process":                  {Format: 1, Head: head{TaskState: Active}, Procs: []SnapshotProcess{{Name: "x"}}},
		"twice":                    {Format: 1, Head: head{TaskState: Active}, Procs: []SnapshotProcess{{Name: "p00000"}, {Name: "p00000"}}},
		"over":                     snapshotWith(SnapshotProcess{Retired: "x"}),
		"finished without runs":    snapshotWith(SnapshotProcess{Retired: RetiredFailed}),
		"finished with a live run": snapshotWith(SnapshotProcess{Retired: RetiredFailed, Runs: 1, History: []Run{{State: Running}}}),
		"two live runs":            snapshotWith(SnapshotProcess{Runs: 2, History: []Run{{State: Running}, {Run: 1, State: Running}}}),
		"run state":                snapshotWith(SnapshotProcess{Runs: 1, History: []Run{{State: "x"}}}),
		"order":                    snapshotWith(SnapshotProcess{Runs: 1, History: []Run{ended, ended}}),
		"left":                     snapshotWith(SnapshotProcess{Runs: 1, History: []Run{{State: RunSuccess, Orphans: -1}}}),
		"runs":                     snapshotWith(SnapshotProcess{Runs: 2, History: []Run{ended}}),
		"no runs":                  snapshotWith(SnapshotProcess{Runs: 2}),
		"failures":                 snapshotWith(SnapshotProcess{Failures: -1}),
	} {
		m := New(def)
		if err := m.Apply(Instant{}, s); err == nil || !reflect.DeepEqual(m.State(), New(def).State()) {
			t.Errorf("%s: %v, and the state is %+v", description, err, m.State())
		}
	}
}

func snapshotWith(p SnapshotProcess) Snapshot {
	p.Name = "p00000"
	return Snapshot{Format: 1, Head: head{TaskState: Active}, Procs: []SnapshotProcess{p}}
}
