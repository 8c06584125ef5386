package shim_test

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
)

// TestMemory measures the memory of a shim with sleeping runs. It logs the result, and fails
// only at twice the documented value, because kernels differ.
func TestMemory(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	f := start(t, withBinary(t))
	started := 0
	for _, c := range []struct{ runs, private, pss int }{{1, 800, 2200}, {10, 800, 2200}, {50, 1200, 2200}} {
		for ; started < c.runs; started++ {
			id := f.spawn("p"+strconv.Itoa(started), "", withArgs("/bin/sleep", "1000"))
			f.waitEvent(protocol.EventStarted, id)
		}
		if err := exec.Command("/bin/sleep", "0.5").Run(); err != nil { // let it become idle
			t.Fatal(err)
		}
		private, pss := mustReadMemory(t, f.cmd.Process.Pid)
		t.Logf("%d runs: private %d kB (target %d), PSS %d kB (target %d)", c.runs, private, c.private, pss, c.pss)
		if private > 2*c.private || pss > 2*c.pss {
			t.Errorf("%d runs: private %d kB, PSS %d kB, want at most twice the target", c.runs, private, pss)
		}
	}
}

// mustReadMemory returns private anonymous memory and PSS, in kB.
func mustReadMemory(t *testing.T, pid int) (private, pss int) {
	t.Helper()
	private, pss = readMemory(pid)
	if pss == 0 {
		t.Fatal("smaps_rollup has no Pss")
	}
	return private, pss
}

func readMemory(pid int) (private, pss int) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/smaps_rollup", pid))
	if err != nil {
		return 0, 0
	}
	for _, line := range strings.Split(string(b), "\n") {
		f := strings.Fields(line)
		if len(f) < 2 {
			continue
		}
		n, err := strconv.Atoi(f[1])
		if err != nil {
			continue
		}
		switch f[0] {
		case "Anonymous:":
			private = n
		case "Pss:":
			pss = n
		}
	}
	return private, pss
}

// TestMemoryAfterManyRuns checks that memory does not grow with the number of ended runs, of
// which half have failed.
func TestMemoryAfterManyRuns(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	const (
		warmup = 100
		growth = 200 // allowed growth after the warm-up, in kB
	)
	f := start(t, withBinary(t))
	f.churnRuns(0, warmup)
	before, _ := f.idleMemory()
	runs := soak.Promised(t, 600, 100_000)
	f.churnRuns(warmup, runs)
	private, pss := f.idleMemory()
	t.Logf("private memory is %d kB after %d runs; after %d it is %d kB, PSS %d kB", before, warmup, runs, private, pss)
	if private > before+growth {
		t.Errorf("private memory grew from %d to %d kB in %d runs", before, private, runs)
	}
}

// churnRuns starts the runs numbered from to to-1, a few at a time, and waits for them to exit.
// Every second one fails and writes to stderr.
func (f *fixture) churnRuns(from, to int) {
	f.t.Helper()
	const atOnce = 8
	live, next := 0, from
	for live > 0 || next < to {
		for ; live < atOnce && next < to; live, next = live+1, next+1 {
			command := withArgs("/bin/true")
			if next%2 == 1 {
				command = withArgs("/bin/cat", "/no/such/file")
			}
			if err := f.trySpawn(run("p", next), "", command, func(s *protocol.Spec) { s.Notify = true }); err != nil {
				f.t.Fatal(err)
			}
		}
		event, ok := <-f.conn.Events()
		if !ok {
			f.t.Fatal(f.conn.Err())
		}
		if event.Kind != protocol.EventEnded {
			continue
		}
		if err := f.conn.Do(client.Seen(event.RunID)); err != nil {
			f.t.Fatal(err)
		}
		for _, dir := range []string{f.dir.Run(event.RunID), f.dir.Logs(event.RunID)} {
			if err := os.RemoveAll(dir); err != nil {
				f.t.Fatal(err)
			}
		}
		live--
	}
}

func (f *fixture) idleMemory() (private, pss int) {
	f.t.Helper()
	time.Sleep(500 * time.Millisecond)
	if private, pss = readMemory(f.cmd.Process.Pid); pss == 0 {
		f.t.Fatal("smaps_rollup has no Pss")
	}
	return private, pss
}

// TestMemoryAfterGC checks that the garbage collections caused by failed spawns do not
// request huge pages.
func TestMemoryAfterGC(t *testing.T) {
	needs.Time(t)
	const failures = 3000
	f := start(t, withBinary(t))
	for n := range failures {
		if f.conn.Do(client.Spawn(run("none", n))) == nil {
			t.Fatal("a run without a spec was started")
		}
	}
	private, pss := f.idleMemory()
	t.Logf("after %d failures: private %d kB, PSS %d kB", failures, private, pss)
	if private > 1600 {
		t.Errorf("private memory is %d kB after %d failures", private, failures)
	}
	// The kernel allocates huge pages asynchronously, so look for the request instead.
	maps, err := os.ReadFile(fmt.Sprintf("/proc/%d/smaps", f.cmd.Process.Pid))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(maps)) {
		if flags, ok := strings.CutPrefix(line, "VmFlags:"); ok && slices.Contains(strings.Fields(flags), "hg") {
			t.Errorf("the shim requested huge pages:%s", flags)
		}
	}
}

// TestIdle checks that no thread of the shim wakes up while 50 runs sleep.
func TestIdle(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	t.Parallel() // it mostly waits
	f := start(t, withBinary(t))
	for i := range 50 {
		f.waitEvent(protocol.EventStarted, f.spawn("p"+strconv.Itoa(i), "", withArgs("/bin/sleep", "1000")))
	}
	pid := f.cmd.Process.Pid
	var before string
	waitFor(t, "the shim to become idle", func() bool {
		previous := before
		before = contextSwitches(t, pid)
		// Compare the counters at an interval of half a second.
		cmd := exec.Command("/bin/sleep", "0.5")
		if err := cmd.Run(); err != nil {
			t.Fatal(err)
		}
		return previous == before && !strings.Contains(before, "(running)") // a thread may be waiting for a CPU
	})
	if err := exec.Command("/bin/sleep", "2").Run(); err != nil {
		t.Fatal(err)
	}
	if after := contextSwitches(t, pid); after != before {
		t.Errorf("context switches while nothing happened:\n%s\nthen\n%s", before, after)
	}
}

// contextSwitches returns the state and the context-switch counters of every thread.
func contextSwitches(t *testing.T, pid int) string {
	t.Helper()
	dir := fmt.Sprintf("/proc/%d/task", pid)
	tasks, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	var all bytes.Buffer
	for _, task := range tasks {
		b, err := os.ReadFile(dir + "/" + task.Name() + "/status")
		if err != nil {
			t.Fatal(err)
		}
		for _, line := range strings.Split(string(b), "\n") {
			if strings.Contains(line, "ctxt_switches") || strings.HasPrefix(line, "State:") {
				fmt.Fprintf(&all, "%s %s\n", task.Name(), line)
			}
		}
	}
	return all.String()
}

// TestSize limits the size of the program, because every task runs one.
func TestSize(t *testing.T) {
	st, err := os.Stat(shimBinary(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%d bytes", st.Size())
	if st.Size() > 2_100_000 {
		t.Errorf("dewar-shim has %d bytes, want at most 2,100,000; check for new imports", st.Size())
	}
}
