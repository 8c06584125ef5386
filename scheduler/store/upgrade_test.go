package store

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/dewarhq/dewar/internal/since"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
)

// A backup of an older format gets the same repairs as the state did when the log was upgraded.
func TestRestoreUpgradesBackup(t *testing.T) {
	s := mustOpen(t, Config{Dir: t.TempDir(), minFormat: 1})
	waitForTerm(t, s)
	now := time.Now()
	propose := func(e fsm.Event) {
		t.Helper()
		e.At = now
		if _, err := s.Propose(t.Context(), e); err != nil {
			t.Fatal(err)
		}
	}
	const key = "www/prod/web"
	first := func() (wanted fsm.Wanted) {
		s.View(func(state *fsm.State) { wanted = state.Instances[fsm.Slot{Job: key}].Wanted })
		return wanted
	}
	job := task.DefaultJob()
	job.Role, job.Environment, job.Name = fsm.Key(key).Parts()
	job.Service, job.Instances = true, 2
	propose(fsm.Event{Created: &fsm.Created{Job: job}})
	job.Everywhere, job.Instances = true, 1
	propose(fsm.Event{Updated: &fsm.Updated{Job: job}})
	now = now.Add(2 * time.Duration(task.DefaultUpdateConfig().StartTimeout))
	propose(fsm.Event{Woken: &fsm.Woken{}})
	propose(fsm.Event{UpdateControlled: &fsm.UpdateControlled{Job: key, Action: fsm.Abort}})
	if got := first(); got != fsm.Absent {
		t.Fatalf("in format %d the instance is %s, want absent", s.Format(), got)
	}
	var backup bytes.Buffer
	if err := s.Backup(&backup); err != nil {
		t.Fatal(err)
	}

	if err := s.UpgradeFormat(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := s.Restore(t.Context(), &backup); err != nil {
		t.Fatal(err)
	}
	if got := first(); got != fsm.Runs {
		t.Errorf("after the restore the instance is %s, want runs", got)
	}
}

// The events in testdata use every field that their format has added. Each is still read without
// loss, and accepted. An upgraded event begins a new history.
func TestStoredEvents(t *testing.T) {
	for format := 3; format <= fsm.Format; format++ {
		data, err := os.ReadFile(fmt.Sprintf("testdata/events-%d.jsonl", format))
		if err != nil {
			t.Fatal(err)
		}
		var state fsm.State
		for line := range bytes.Lines(data) {
			var e fsm.Event
			if err := unmarshalStrict(line, &e); err != nil {
				t.Fatal(err)
			}
			if encoded, err := json.Marshal(e); err != nil || !bytes.Equal(encoded, bytes.TrimSpace(line)) {
				t.Errorf("Encode() = %s, %v, want %s", encoded, err, line)
			}
			if e.Upgraded != nil {
				state = fsm.State{}
			}
			if o := state.Apply(e); o.Rejection != nil || o.Delta.Unwanted.Task != "" {
				t.Fatalf("Apply(%s) = %+v", line, o)
			}
		}
	}
}

// A node of the last release stops at a field that it does not know, in an entry or in a snapshot.
func TestRestoreKeepsLastReleaseFormat(t *testing.T) {
	backup, err := os.ReadFile(fmt.Sprintf("testdata/backup-%d.jsonl", fsm.LastReleaseFormat))
	if err != nil {
		t.Fatal(err)
	}
	s := mustOpen(t, Config{Dir: t.TempDir(), MaxFormat: fsm.LastReleaseFormat})
	waitForTerm(t, s)
	if err := s.Restore(t.Context(), bytes.NewReader(backup)); err != nil {
		t.Fatal(err)
	}
	for _, part := range loggedParts(t, s) {
		if field, format := since.NewestField(&part); format > fsm.LastReleaseFormat {
			t.Errorf("the log has %s, which requires format %d", field, format)
		}
	}
	for record := range stateOf(s).Records() {
		if field, format := since.NewestField(&record); format > fsm.LastReleaseFormat {
			t.Errorf("the state has %s, which requires format %d", field, format)
		}
	}
}
