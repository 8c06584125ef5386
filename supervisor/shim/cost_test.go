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

	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/test/soak"
)

// TestMemory measures the memory of the resident shim with sleeping runs. It prints the
// result, and fails only at twice the documented value, because kernels differ.
func TestMemory(t *testing.T) {
	r := start(t, withBinary(t))
	have := 0
	for _, c := range []struct{ runs, own, pss int }{{1, 800, 2200}, {10, 800, 2200}, {50, 1200, 2200}} {
		for ; have < c.runs; have++ {
			id := r.spawn("p"+strconv.Itoa(have), "", argv("/bin/sleep", "1000"))
			r.hear(shim.EventStarted, id)
		}
		if err := exec.Command("/bin/sleep", "0.5").Run(); err != nil { // let it become idle
			t.Fatal(err)
		}
		own, pss := memory(t, r.cmd.Process.Pid)
		t.Logf("%d runs: own %d kB (to reach %d), PSS %d kB (to reach %d)", c.runs, own, c.own, pss, c.pss)
		if own > 2*c.own || pss > 2*c.pss {
			t.Errorf("%d runs: own %d kB, PSS %d kB", c.runs, own, pss)
		}
	}
}

// memory returns private anonymous and proportional memory, in kB.
func memory(t *testing.T, pid int) (own, pss int) {
	t.Helper()
	own, pss = memoryOf(pid)
	if pss == 0 {
		t.Fatal("smaps_rollup has no Pss")
	}
	return own, pss
}

func memoryOf(pid int) (own, pss int) {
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
			own = n
		case "Pss:":
			pss = n
		}
	}
	return own, pss
}

// TestMemoryAfterMany checks that memory does not grow with the number of ended runs, of
// which half have failed.
func TestMemoryAfterMany(t *testing.T) {
	const (
		few    = 100
		growth = 200 // kB that may be added to what it has after a few
	)
	r := start(t, withBinary(t))
	r.comeAndGo(0, few)
	before, _ := r.memoryAtRest()
	runs := soak.Promised(t, 600, 100_000)
	r.comeAndGo(few, runs)
	own, pss := r.memoryAtRest()
	t.Logf("own memory is %d kB after %d runs; after %d it is %d kB, PSS %d kB", before, few, runs, own, pss)
	if own > before+growth {
		t.Errorf("own memory has grown from %d to %d kB in %d runs", before, own, runs)
	}
}

// comeAndGo starts the runs with the numbers from from to to-1, a few at a time, and waits
// for their ends. Every second one fails and writes to stderr.
func (r *rig) comeAndGo(from, to int) {
	r.t.Helper()
	const atOnce = 8
	live, next := 0, from
	for live > 0 || next < to {
		for ; live < atOnce && next < to; live, next = live+1, next+1 {
			command := argv("/bin/true")
			if next%2 == 1 {
				command = argv("/bin/cat", "/no/such/file")
			}
			if err := r.try(run("p", next), "", command, func(s *shim.Spec) { s.Notify = true }); err != nil {
				r.t.Fatal(err)
			}
		}
		event, ok := <-r.conn.Events()
		if !ok {
			r.t.Fatal(r.conn.Err())
		}
		if event.Kind != shim.EventEnded {
			continue
		}
		if err := r.conn.Seen(event.RunID); err != nil {
			r.t.Fatal(err)
		}
		for _, dir := range []string{r.dir.Run(event.RunID), r.dir.Logs(event.RunID)} {
			if err := os.RemoveAll(dir); err != nil {
				r.t.Fatal(err)
			}
		}
		live--
	}
}

func (r *rig) memoryAtRest() (own, pss int) {
	r.t.Helper()
	time.Sleep(500 * time.Millisecond)
	if own, pss = memoryOf(r.cmd.Process.Pid); pss == 0 {
		r.t.Fatal("smaps_rollup has no Pss")
	}
	return own, pss
}

// TestMemoryAfterCollecting checks that garbage collections, to which runs that cannot be
// started lead, do not request huge pages.
func TestMemoryAfterCollecting(t *testing.T) {
	const failures = 3000
	r := start(t, withBinary(t))
	for n := range failures {
		if r.conn.Spawn(run("none", n)) == nil {
			t.Fatal("a run without a spec was started")
		}
	}
	own, pss := r.memoryAtRest()
	t.Logf("after %d failures: own %d kB, PSS %d kB", failures, own, pss)
	if own > 1600 {
		t.Errorf("own memory is %d kB after %d failures", own, failures)
	}
	// The kernel creates huge pages at a time of its own choice, so look for the request.
	maps, err := os.ReadFile(fmt.Sprintf("/proc/%d/smaps", r.cmd.Process.Pid))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(maps)) {
		if flags, ok := strings.CutPrefix(line, "VmFlags:"); ok && slices.Contains(strings.Fields(flags), "hg") {
			t.Errorf("it has asked for huge pages:%s", flags)
		}
	}
}

// TestIdle: with 50 sleeping runs no thread of the shim wakes up.
func TestIdle(t *testing.T) {
	r := start(t, withBinary(t))
	for i := range 50 {
		r.hear(shim.EventStarted, r.spawn("p"+strconv.Itoa(i), "", argv("/bin/sleep", "1000")))
	}
	pid := r.cmd.Process.Pid
	var before string
	until(t, "the shim has come to rest", func() bool {
		was := before
		before = switches(t, pid)
		// Compare the counters at an interval of half a second.
		cmd := exec.Command("/bin/sleep", "0.5")
		if err := cmd.Run(); err != nil {
			t.Fatal(err)
		}
		return was == before
	})
	if err := exec.Command("/bin/sleep", "2").Run(); err != nil {
		t.Fatal(err)
	}
	if after := switches(t, pid); after != before {
		t.Errorf("context switches while nothing happened:\n%s\nthen\n%s", before, after)
	}
}

// switches returns the context-switch counters of every thread.
func switches(t *testing.T, pid int) string {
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
			if strings.Contains(line, "ctxt_switches") {
				fmt.Fprintf(&all, "%s %s\n", task.Name(), line)
			}
		}
	}
	return all.String()
}

// TestSize limits the size of the program, because every task runs one.
func TestSize(t *testing.T) {
	st, err := os.Stat(binary(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%d bytes", st.Size())
	if st.Size() > 2_100_000 {
		t.Errorf("dewar-shim has %d bytes, and should have at most 2,100,000: what was imported?", st.Size())
	}
}
