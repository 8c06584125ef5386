package session

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/executor"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/test/support/transcript"
)

// golden has the records of a session as version 1 writes them, one per line, and their meaning.
// Later versions must still read them, so these files are never rewritten.
const golden = "testdata/golden/1"

// goldenScript has the events of the golden session, with a snapshot in the middle.
const goldenScript = `started
subscribed killing-capability
launch t1
task-read grace=30s
accepted
ack 1
status RUNNING healthy
accepted
disconnected
launch t2
kill t1 grace=5s
compact
started
subscribed
ack 2
status KILLED message=stopped
journal-corrupt`

func TestGolden(t *testing.T) {
	g := newFixture()
	for line := range strings.Lines(goldenScript) {
		if line = strings.TrimSpace(line); line != "compact" {
			g.command(line)
			continue
		}
		snapshot, ok := g.s.Snapshot()
		if !ok {
			t.Fatal("there is no snapshot")
		}
		payload, err := Encode(g.at, snapshot)
		if err != nil {
			t.Fatal(err)
		}
		g.journal = append(g.journal, payload)
	}
	written := append(bytes.Join(g.journal, []byte("\n")), '\n')
	state, err := json.MarshalIndent(g.s.State(), "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(golden + ".records"); errors.Is(err, os.ErrNotExist) && *transcript.Rewrite {
		if err := os.MkdirAll("testdata/golden", 0o777); err != nil {
			t.Fatal(err)
		}
		for name, data := range map[string][]byte{".records": written, ".state": append(state, '\n')} {
			if err := os.WriteFile(golden+name, data, 0o666); err != nil {
				t.Fatal(err)
			}
		}
	}
	records, err := os.ReadFile(golden + ".records")
	if err != nil {
		t.Fatal(err)
	}
	s := New(g.rules)
	for line := range bytes.Lines(records) {
		if err := s.Replay(bytes.TrimSpace(line)); err != nil {
			t.Fatalf("%s: %v", line, err)
		}
	}
	want, err := os.ReadFile(golden + ".state")
	if err != nil {
		t.Fatal(err)
	}
	var read State
	if err := json.Unmarshal(want, &read); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(read, s.State(), cmpOptions...); diff != "" {
		t.Errorf("state mismatch (-want +got):\n%s", diff)
	}
}

// Records of a newer version are ignored, and prevent compaction.
func TestUnknownRecord(t *testing.T) {
	s := New(newFixture().rules)
	if err := s.Replay([]byte(`{"type":"danced","wall":1,"boot":1,"with":"whom"}`)); err != nil {
		t.Fatal(err)
	}
	if _, ok := s.Snapshot(); ok {
		t.Error("Snapshot() succeeded despite an unknown record")
	}
}

// No journal that can be read makes a later event panic.
func FuzzReplay(f *testing.F) {
	records, err := os.ReadFile(golden + ".records")
	if err != nil {
		f.Fatal(err)
	}
	f.Add(records)
	f.Fuzz(func(t *testing.T, records []byte) {
		g := newFixture()
		s := New(g.rules)
		for line := range bytes.Lines(records) {
			if s.Replay(line) != nil {
				return
			}
		}
		at := machine.Instant{Boot: 5, Wall: 5}
		for _, e := range []Event{
			Started{BootID: "b"}, TaskRead{}, Received{&executor.Event{Type: executor.Event_SUBSCRIBED, Subscribed: &executor.Event_Subscribed{}}},
			Received{&executor.Event{Type: executor.Event_LAUNCH, Launch: &executor.Event_Launch{Task: info("t1")}}},
			StatusChanged{Status: mesos.TaskStatus{State: mesos.TASK_RUNNING.Enum()}}, Disconnected{}, Tick{}, StatusChanged{Done: true}, SupervisorExited{Gone: true},
		} {
			s.Step(at, e)
			at.Boot, at.Wall = at.Boot+1e10, at.Wall+1e10
		}
	})
}
