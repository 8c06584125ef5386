package supervisor

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// limitFileSize limits the size of the files that the supervisor writes.
func limitFileSize(t *testing.T, supervisorPid int, size uint64) {
	t.Helper()
	if err := unix.Prlimit(supervisorPid, unix.RLIMIT_FSIZE, &unix.Rlimit{Cur: size, Max: unix.RLIM_INFINITY}, nil); err != nil {
		t.Fatal(err)
	}
}

// Run exits that do not fit in the journal's reserve stay with the shim until there is space.
// In the meantime, a kill is rejected with a reason and can be retried.
func TestExhaustedReserve(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	var processes []task.Process
	var ids []task.RunID
	var want []string
	for i := range 6 {
		p := shellProcess(fmt.Sprint("ends", i), fmt.Sprintf(`until [ -e "$HOME/go" ]; do sleep 0.01; done; exit %d`, i))
		processes = append(processes, p)
		ids = append(ids, task.RunID{Process: p.Name})
		want = append(want, fmt.Sprintf("%s FAILED %d 0 ", ids[i], i))
	}
	want[0] = "ends0/0 SUCCESS 0 0 "
	spec := taskOf(processes...)
	spec.MaxFailures = 0
	f := newFixture(t, spec)
	f.start()
	for _, id := range ids {
		f.waitStarted(id.Process)
	}
	supervisorPid := f.lockHolder(f.dir.Lock())
	info, err := os.Stat(f.dir.Journal())
	if err != nil {
		t.Fatal(err)
	}
	limitFileSize(t, supervisorPid, uint64(info.Size()))
	f.write(f.sandbox("go"), "")
	for _, id := range ids {
		f.waitFor("the run exits", func() bool {
			s, err := client.ReadStatus(f.dir, id)
			return err == nil && s.State == protocol.Ended
		})
	}
	var status control.Status
	f.waitFor("the supervisor reports a full disk", func() bool {
		if err := json.Unmarshal([]byte(f.request(control.PathStatus, "", http.StatusOK)), &status); err != nil {
			t.Fatal(err)
		}
		return status.State.DiskFull
	})
	if status.State.Counts.Live != len(ids) {
		t.Errorf("got %d live runs, want all of them because no exit can be recorded", status.State.Counts.Live)
	}
	f.request(control.PathKill, `{}`, http.StatusInsufficientStorage)
	limitFileSize(t, supervisorPid, unix.RLIM_INFINITY)
	if diff := cmp.Diff(want, describeRuns(f.waitFinished())); diff != "" {
		t.Errorf("mismatch (-want +got):\n%s", diff)
	}
}

// A kill request that does not fit in the journal's reserve stays in its file and is executed
// when there is space.
func TestShutdownWithExhaustedReserve(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	f := newFixture(t, taskOf(shellProcess("web", "exec sleep 1000")))
	f.start()
	f.waitStarted("web")
	supervisorPid := f.lockHolder(f.dir.Lock())
	info, err := os.Stat(f.dir.Journal())
	if err != nil {
		t.Fatal(err)
	}
	limitFileSize(t, supervisorPid, uint64(info.Size()))
	request := string(f.dir) + "/request"
	f.write(request, "grace=20\x00by=somebody\x00")
	requestShutdown(f, request)
	var status control.Status
	f.waitFor("the supervisor reports a full disk", func() bool {
		if err := json.Unmarshal([]byte(f.request(control.PathStatus, "", http.StatusOK)), &status); err != nil {
			t.Fatal(err)
		}
		return status.State.DiskFull
	})
	if status.State.Kill != nil || status.Pid != supervisorPid {
		t.Errorf("want supervisor %d and no kill while the journal is full; got supervisor %d, kill %+v", supervisorPid, status.Pid, status.State.Kill)
	}
	limitFileSize(t, supervisorPid, unix.RLIM_INFINITY)
	if s := f.waitFinished(); s.State != machine.Killed || s.Kill.By != "somebody" {
		t.Errorf("got state %s, kill %+v; want KILLED by somebody", s.State, s.Kill)
	}
}
