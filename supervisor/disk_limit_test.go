package supervisor

import (
	"net/http"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// addBigFileScript adds 3 MB to the sandbox in one step. If the file were written in place, a
// measurement could find a part of it above the limit, and record that size.
const addBigFileScript = `head -c 3000000 /dev/zero > ../big; mv ../big .`

// A watched disk limit can be changed, but not to less than the measured usage, and the new limit
// is enforced. Processes have no disk limit.
func TestDiskResize(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	t.Parallel()
	spec := taskOf(shellProcess("a", `head -c 3000000 /dev/zero > big; until [ -e go ]; do sleep 0.05; done; head -c 3000000 /dev/zero > copy; exec sleep 1000`))
	spec.Resources = &task.Resources{Disk: 8 << 20}
	f := newFixture(t, spec)
	f.start()
	counted := func(allowed int64) func() bool {
		return func() bool {
			u, found, err := sandbox.ReadDiskUsage(f.dir)
			return err == nil && found && u.Bytes > 2<<20 && u.Limit == allowed && u.Quota == nil
		}
	}
	f.waitFor("disk usage is measured", counted(8<<20))
	if output := f.request("/v1/resize", `{"limits":{"disk":"1MB"}}`, http.StatusConflict); !strings.Contains(output, "the sandbox already uses") {
		t.Errorf("refused: %s", output)
	}
	if output := f.request("/v1/resize", `{"process":"a","limits":{"disk":"4MB"}}`, http.StatusConflict); !strings.Contains(output, "only for the whole task") {
		t.Errorf("refused: %s", output)
	}
	f.request("/v1/resize", `{"limits":{"disk":"4MB"}}`, http.StatusOK)
	f.waitFor("disk usage is measured again", counted(4<<20))
	f.write(f.sandbox("go"), "")
	if s := f.waitFinished(); s.State != machine.Failed || !f.isOverDisk() || !fileExists(f.sandbox("copy")) {
		t.Errorf("got %s: %s; want FAILED over the new disk limit", s.State, s.Reason)
	}
}

// Adding a disk limit to a task without one scans the sandbox to validate the limit.
func TestDiskResizeFromNone(t *testing.T) {
	f := newFixture(t, taskOf(shellProcess("a", `head -c 3000000 /dev/zero > big; : > done; exec sleep 1000`)))
	f.start()
	f.waitFor("the file is written", func() bool { return fileExists(f.sandbox("done")) })
	if output := f.request("/v1/resize", `{"limits":{"disk":"1MB"}}`, http.StatusConflict); !strings.Contains(output, "cannot set disk to 1MB: the sandbox already uses 29") {
		t.Errorf("refused: %s", output)
	}
	f.request("/v1/resize", `{"limits":{"disk":"8MB"}}`, http.StatusOK)
	f.waitFor("disk usage is measured", func() bool {
		u, found, err := sandbox.ReadDiskUsage(f.dir)
		return err == nil && found && u.Bytes > 2<<20 && u.Limit == 8<<20
	})
	f.request("/v1/kill", `{"grace":0}`, http.StatusOK)
	if s := f.waitFinished(); s.State != machine.Killed || f.isOverDisk() {
		t.Errorf("got %s: %s; want KILLED within the disk limit", s.State, s.Reason)
	}
}

// newConsoleFixture returns a task that logs to the console and has a disk limit of 1 MB. Its
// container's stdout has 2 MB.
func newConsoleFixture(t *testing.T) *fixture {
	spec := taskOf(shellProcess("a", `exec sleep 1000`))
	spec.Resources = &task.Resources{Disk: 1 << 20}
	spec.Processes[0].Logger.Destination = task.ToConsole
	f := newFixture(t, spec)
	f.fillContainerStdout()
	return f
}

func (f *fixture) fillContainerStdout() {
	f.write(f.dir.Session(), "")
	f.write(string(f.dir)+"/stdout", strings.Repeat("x", 2<<20))
}

func TestConsoleCountsTowardDisk(t *testing.T) {
	f := newConsoleFixture(t)
	f.start()
	if u := f.waitForDiskUsage(false); u.Bytes < 2<<20 {
		t.Fatalf("measured %d bytes, want the container's stdout too", u.Bytes)
	}
	if s := f.waitFinished(); s.State != machine.Failed || !f.isOverDisk() {
		t.Errorf("got %s: %s; want FAILED over the disk limit", s.State, s.Reason)
	}
}

// An upgrade must not stop a task whose console output the previous supervisor did not count.
func TestConsoleOfEarlierRelease(t *testing.T) {
	f := newConsoleFixture(t)
	f.write(f.dir.DiskUsage(), `{"bytes":4096,"files":1,"allowed":1048576}`)
	f.start()
	if u := f.waitForDiskUsage(false); u.Bytes > 1<<20 || u.Console {
		t.Errorf("got %+v, want only the sandbox, also for the next supervisor", u)
	}
}
