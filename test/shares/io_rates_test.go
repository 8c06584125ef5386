package shares

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// io.read and io.write limit a task and a process, also a process with limits of its own, and
// also if a resize sets the first limit.
func TestIORates(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest|needs.InOtherGuests)
	hierarchy := requireController(t, "io")
	f := newFixture(t)
	f.useAnyDisk()
	l := newIOLoads(t)
	f.run("shared", fmt.Sprintf(`{resources: {io: {read: 128KB, write: 128KB}}, processes: [
  {%s}, {%s, resources: {pids: 100}}, {%s}]}`,
		l.process("first", writer), l.process("second", writer), l.process("reader", reader)))
	out := f.run("nested", fmt.Sprintf(`{resources: {io: {read: 128KB, write: 128KB}}, processes: [
  {%s, resources: {io: {read: 128KB}}}, {%s, resources: {io: {write: 128KB}}}]}`,
		l.process("nestedWriter", writer), l.process("nestedReader", reader)))
	if hierarchy == cgroup.V1 {
		checkContains(t, out, "not applied: io of process nestedWriter: cgroup v1 applies the task's I/O limits to this process separately")
	}
	f.run("open", fmt.Sprintf(`{processes: [{%s}, {%s, resources: {io: {write: 128KB}}}, {%s}]}`,
		l.process("free", writer), l.process("own", writer), l.process("resizedProcess", reader)))
	f.run("resized", fmt.Sprintf(`{processes: [{%s, resources: {io: {write: 50MB}}}]}`, l.process("resizedNested", reader)))
	l.transferred("resizedProcess", "resizedNested") // they must be running
	f.dewar("resize", "open", "resizedProcess", "--io-read", "128KB")
	f.dewar("resize", "resized", "--io-read", "128KB")
	f.dewar("resize", "shared", "--io-read", "128KB") // keeps io.write
	l.checkLimited("free", "first+second", "reader", "nestedWriter", "nestedReader", "own", "resizedProcess", "resizedNested")

	f.dewar("resize", "open", "--io-write", "128KB")
	f.dewar("resize", "resized", "--io-read", "50MB")
	l.checkLimited("resizedNested", "free", "resizedProcess")
}

// On v2, io.write limits the writeback of buffered writes. On v1, Dewar says that it does not.
func TestBufferedWrites(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest|needs.InOtherGuests)
	hierarchy := requireController(t, "io")
	f := newFixture(t)
	f.useAnyDisk()
	out := f.run("t", `{resources: {io: {write: 512KB}}, processes: [{name: p, cmdline: "head -c 1M /dev/zero >data; touch done; exec sleep 600"}]}`)
	checkContains(t, out, "io.write does not limit the task's logs")
	const warning = "io.write: cgroup v1 does not limit buffered writes"
	if hierarchy == cgroup.V1 {
		checkContains(t, out, "warning: not applied: "+warning)
		checkContains(t, f.dewar("status", "t"), "not applied", warning)
		checkContains(t, f.dewar("why", "t"), "not applied: "+warning)
		doctor, _ := f.try("doctor")
		checkContains(t, doctor, "task t: "+warning, "not applied: cgroup v1 does not limit buffered writes")
		foreground := f.dewar("run", "--isolation", "cgroup", f.writeTask(`{resources: {io: {write: 1MB}}, processes: [{name: p, cmdline: "true"}]}`))
		if n := strings.Count(foreground, warning); n != 1 {
			t.Errorf("dewar run warned %d times, want once:\n%s", n, foreground)
		}
		return
	}
	if strings.Contains(out, "not applied") {
		t.Errorf("dewar run warned: %s", out)
	}
	sandbox := task.Dir(filepath.Join(f.root, "t")).Sandbox()
	wait.Until(t, "the data", func() bool {
		_, err := os.Stat(filepath.Join(sandbox, "done"))
		return err == nil
	})
	data, err := os.Open(filepath.Join(sandbox, "data"))
	if err != nil {
		t.Fatal(err)
	}
	defer data.Close()
	start := time.Now()
	if err := data.Sync(); err != nil { // the test has no limit, but the pages belong to the task
		t.Fatal(err)
	}
	elapsed := time.Since(start)
	t.Logf("1 MB reached the disk in %v", elapsed)
	if elapsed < time.Second {
		t.Error("the writeback was not limited to 512 KB/s")
	}
}

// A process that is killed in a write that would take six minutes exits at once, and the limit
// then applies again.
func TestKillDoesNotWaitForIO(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest|needs.InOtherGuests)
	requireController(t, "io")
	f := newFixture(t)
	f.useAnyDisk()
	l := newIOLoads(t)
	start := func(id, fields string) {
		f.run(id, fmt.Sprintf(`{resources: {io: {read: 128KB, write: 32KB}}, processes: [{%s},
  {name: stuck, stop_timeout: 100ms, %s cmdline: 'test -e once && exec sleep 600; touch once; until test -s %s; do sleep 0.1; done; echo $$ >%s; exec dd if=/dev/zero of=data bs=12M count=1 oflag=direct'}]}`,
			l.process(id+"Reader", reader), fields, filepath.Join(l.dir, id+"Reader"), filepath.Join(l.dir, id)))
	}
	start("killed", "")
	start("stopped", "")
	start("leaving", "leave: true,")
	start("orphaned", "")
	f.run("open", fmt.Sprintf(`{processes: [{%s}]}`, l.process("free", reader)))
	ids := []string{"killed", "stopped", "leaving", "orphaned"}
	pids := map[string]string{}
	for _, id := range ids {
		wait.Until(t, id+" to wait for its write", func() bool {
			return strings.Contains(l.readProc(id, "stat"), "(dd) D") && !strings.Contains(l.readProc(id, "io"), "\nwrite_bytes: 0\n")
		})
		pids[id], _, _ = strings.Cut(l.readProc(id, "stat"), " ")
	}

	begin := time.Now()
	shim, err := filelock.Holder(task.Dir(filepath.Join(f.root, "orphaned")).ShimLock())
	if err != nil || shim == 0 {
		t.Fatalf("the shim is %d: %v", shim, err)
	}
	if err := syscall.Kill(shim, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	f.dewar("stop", "stopped", "stuck")
	f.dewar("stop", "leaving", "stuck")
	f.dewar("kill", "--now", "killed")
	for _, id := range ids {
		wait.Until(t, id+" to exit", func() bool {
			stat, err := os.ReadFile("/proc/" + pids[id] + "/stat")
			return err != nil || strings.Contains(string(stat), ") Z")
		})
	}
	elapsed := time.Since(begin)
	t.Logf("the processes exited after %v", elapsed)
	if elapsed > 3*time.Minute {
		t.Error("a kill waited for the I/O limit")
	}
	l.checkLimited("free", "stoppedReader", "leavingReader")
}
