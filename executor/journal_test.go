package executor

import (
	"os"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	api "github.com/mesos/mesos-go/api/v1/lib/executor"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/dewarhq/dewar/executor/session"
	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// newSessionReader returns an executor that has read the file session, and does nothing else.
func newSessionReader(t *testing.T, dir string) *executor {
	t.Helper()
	b := &executor{session: session.New(session.Rules{Random: newUUID})}
	b.Supervisor.Dir = task.Dir(dir)
	if err := b.openJournal(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { b.journal.Close() })
	return b
}

// A session with many updates is compacted to a short file.
func TestCompaction(t *testing.T) {
	dir := t.TempDir()
	b := newSessionReader(t, dir)
	at := machine.Instant{Boot: 1, Wall: 1}
	step := func(e session.Event) {
		at.Boot, at.Wall = at.Boot+int64(time.Second), at.Wall+int64(time.Second)
		b.writeRecords(at, b.session.Step(at, e).Records)
		b.compactIfDue()
	}
	step(session.Started{BootID: "b"})
	step(session.Received{Event: &api.Event{Type: api.Event_SUBSCRIBED, Subscribed: &api.Event_Subscribed{}}})
	step(session.Received{Event: &api.Event{Type: api.Event_LAUNCH, Launch: &api.Event_Launch{Task: mesos.TaskInfo{TaskID: mesos.TaskID{Value: "t1"}}}}})
	largest := int64(0)
	for i := range 5000 {
		healthy := i%2 == 0
		step(session.StatusChanged{Status: mesos.TaskStatus{State: mesos.TASK_RUNNING.Enum(), Healthy: &healthy}})
		for _, u := range b.session.State().Updates {
			step(session.Received{Event: &api.Event{Type: api.Event_ACKNOWLEDGED, Acknowledged: &api.Event_Acknowledged{UUID: u.UUID}}})
		}
		largest = max(largest, b.journal.Size())
	}
	if reported := b.session.State().Reported; reported < 5000 || largest > compactThreshold+10<<10 {
		t.Errorf("after %d updates the file had up to %d bytes", reported, largest)
	}
	replayed := newSessionReader(t, dir)
	if diff := cmp.Diff(b.session.State(), replayed.session.State(), cmpopts.IgnoreUnexported(session.Update{}), cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("replayed state mismatch (-want +got):\n%s", diff)
	}
}

// After a downgrade, a session file may have records of a later release. They keep the file from being
// compacted, but not from being replaced if it is corrupt.
func TestCorruptSessionOfLaterRelease(t *testing.T) {
	dir := t.TempDir()
	e := newSessionReader(t, dir)
	at := machine.Instant{Boot: 1, Wall: 1}
	e.writeRecords(at, []session.Record{session.Started{BootID: "b"}, session.Launched{Task: "t1"}, session.Unknown{Type: "later"}})
	if _, err := newSessionReader(t, dir).snapshot(); err == nil {
		t.Fatal("a snapshot would drop the record of a later release")
	}
	if err := e.journal.Append(journal.Ordinary, []byte("corrupt")); err != nil {
		t.Fatal(err)
	}
	for _, reader := range []string{"first", "next"} {
		if launched := newSessionReader(t, dir).session.State().Task; launched == nil || launched.ID != "t1" {
			t.Errorf("the %s executor has the task %+v, want t1", reader, launched)
		}
	}
	if _, err := os.Stat(task.Dir(dir).Session() + ".damaged"); err != nil {
		t.Errorf("the corrupt file was not kept: %v", err)
	}
}
