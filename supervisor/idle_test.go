package supervisor

import (
	"bufio"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// startIdleTask starts a task of n sleeping processes with the real dewar-executor.
func startIdleTask(t testing.TB, n int) (f *fixture, supervisorPid int) {
	t.Helper()
	var sleepers []task.Process
	for i := range n {
		p := shellProcess(fmt.Sprintf("sleeper%d", i), "")
		p.Argv = []string{"sleep", "1000"}
		sleepers = append(sleepers, p)
	}
	f = newFixture(t, taskOf(sleepers...))
	f.supervisorBinary = executor()
	f.start()
	f.waitFor("all processes are sleeping", func() bool {
		for _, p := range f.state().Processes {
			if p.State != machine.Running {
				return false
			}
		}
		return true
	})
	return f, f.lockHolder(f.dir.Lock())
}

func TestIdleSupervisorSleeps(t *testing.T) {
	t.Parallel()
	needs.Time(t)
	f, supervisorPid := startIdleTask(t, 50)
	shimPid := f.lockHolder(f.dir.ShimLock())
	// Startup work tapers off, later on a busy host, and no event signals its end. The
	// measurement therefore starts over until the supervisor is quiet.
	var since time.Time
	var beforeSupervisor, beforeShim, n int
	for deadline := time.Now().Add(testTimeout); ; time.Sleep(250 * time.Millisecond) {
		total := contextSwitches(t, supervisorPid)
		n = total - beforeSupervisor
		if n > 1 || since.IsZero() {
			if time.Now().After(deadline) {
				t.Fatalf("the supervisor still had %d context switches in %v, want at most 1 in 10 s", n, time.Since(since))
			}
			since, beforeSupervisor, beforeShim = time.Now(), total, contextSwitches(t, shimPid)
		} else if time.Since(since) >= 10*time.Second {
			break
		}
	}
	t.Logf("context switches in 10 s with 50 sleeping processes: supervisor %d, shim %d", n, contextSwitches(t, shimPid)-beforeShim)
}

// contextSwitches counts the context switches of all threads of a process.
func contextSwitches(t testing.TB, pid int) int {
	t.Helper()
	files, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", pid))
	if err != nil || len(files) == 0 {
		t.Fatalf("no threads found for %d: %v", pid, err)
	}
	sum := 0
	for _, file := range files {
		for key, value := range readNumericFields(t, file) {
			if strings.HasSuffix(key, "voluntary_ctxt_switches") {
				sum += value
			}
		}
	}
	return sum
}

// readNumericFields reads lines of the form "key: number …".
func readNumericFields(t testing.TB, path string) map[string]int {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	values := make(map[string]int)
	for lines := bufio.NewScanner(f); lines.Scan(); {
		key, rest, _ := strings.Cut(lines.Text(), ":")
		var n int
		if _, err := fmt.Sscan(rest, &n); err == nil {
			values[key] = n
		}
	}
	return values
}

func TestSupervisorIsSmall(t *testing.T) {
	needs.Time(t)
	for _, n := range []int{1, 50} {
		f, supervisorPid := startIdleTask(t, n)
		start := readNumericFields(t, fmt.Sprintf("/proc/%d/smaps_rollup", supervisorPid))
		for range 20 {
			f.request(control.PathStatus, "", http.StatusOK)
		}
		probes := readNumericFields(t, fmt.Sprintf("/proc/%d/smaps_rollup", supervisorPid))
		t.Logf("%d sleeping processes: supervisor %d kB (private %d kB), after 20 requests %d kB (private %d kB)",
			n, start["Pss"], start["Pss_Anon"], probes["Pss"], probes["Pss_Anon"])
		if probes["Pss"] > 3*10_000 {
			t.Errorf("the supervisor uses %d kB", probes["Pss"])
		}
	}
}
