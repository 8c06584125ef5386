package chaos

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/soak"
	"github.com/dewarhq/dewar/test/support/wait"
)

// listeners returns a graph of processes that each listen on a port, so that two
// simultaneous runs of the same process would fail.
func listeners(t *testing.T) graph {
	t.Helper()
	g := graph{}
	for i := range 8 {
		g.nodes = append(g.nodes, node{
			name: fmt.Sprintf("l%d", i), codes: []int{0}, maxFailures: 1,
			duration: time.Duration(100+40*i) * time.Millisecond, lines: 20, port: ports.Port(t),
		})
	}
	return g
}

// TestKillShim kills the shim. Its runs become LOST only after their processes have exited, and
// the next shim repeats them without counting a failure.
func TestKillShim(t *testing.T) {
	needs.Repeat(t, needs.InViews|needs.InOtherGuests)
	want := soak.Times(t, scaleForGuest(10))
	soak.Record(t, "SIGKILL to the shim at a random moment", want, "runs LOST after their processes exited, repeated without overlap")
	rng := soak.NewRand(t)
	for kills := 0; kills < want && !t.Failed(); {
		f := newFixture(t, programs.Dir(t))
		g := listeners(t)
		f.launch(g)
		done := f.wait()
		wait.UntilWithin(t, waitTimeout, "a supervisor that can restart the shim", func() bool {
			_, err := os.Stat(f.dir().Journal())
			return err == nil
		})
		for range 3 {
			time.Sleep(rng.Duration(150 * time.Millisecond))
			if kill(f.shimPID()) {
				kills++
			}
		}
		if code := <-done; code != exitSuccess {
			t.Errorf("dewar wait: got exit status %d, want 0", code)
		}
		f.check(g, true)
	}
}

// TestKillBoth kills the shim and the supervisor. The next command that changes the
// task resumes it.
func TestKillBoth(t *testing.T) {
	needs.Repeat(t, needs.InViews|needs.InOtherGuests)
	want := soak.Times(t, scaleForGuest(10))
	soak.Record(t, "SIGKILL to shim and supervisor together", want, "dewar resume recovered the task, no run overlapped")
	rng := soak.NewRand(t)
	for kills := 0; kills < want && !t.Failed(); {
		f := newFixture(t, programs.Dir(t))
		g := listeners(t)
		f.launch(g)
		time.Sleep(rng.Duration(150 * time.Millisecond))
		if !f.killBoth() {
			continue
		}
		kills++
		// In a guest, the supervisor can take longer to start than the command waits.
		code, out := f.dewar("resume", f.id)
		isSlow := inGuest() && strings.Contains(out, "supervisor is not responding")
		if code != 0 && !isSlow {
			t.Errorf("dewar resume: exit status %d: %s", code, out)
		}
		if code := <-f.wait(); code != exitSuccess {
			t.Errorf("dewar wait: got exit status %d, want 0", code)
		}
		f.check(g, true)
	}
}

// killBoth kills until neither is running, because each restarts the other. It reports whether
// it interrupted the task, which may have finished first.
func (f *fixture) killBoth() bool {
	killed := false
	wait.UntilWithin(f.t, waitTimeout, "the shim and the supervisor to exit", func() bool {
		shim, supervisor := f.shimPID(), f.supervisorPID()
		if shim == 0 && supervisor == 0 {
			return !f.isProgramRunning() // one that is starting is killed once it has its lock
		}
		killed = kill(shim) || killed
		killed = kill(supervisor) || killed
		return false
	})
	journal, _ := os.ReadFile(f.dir().Journal()) // it may not exist yet
	return killed && !bytes.Contains(journal, []byte(`"type":"finished"`))
}

// isProgramRunning reports whether the task has a shim or a supervisor, even one that does not
// hold its lock yet.
func (f *fixture) isProgramRunning() bool {
	for _, line := range f.leakedProcesses() {
		for _, program := range []string{"dewar-shim", "dewar-executor"} {
			if strings.Contains(line, program+" ") {
				return true
			}
		}
	}
	return false
}
