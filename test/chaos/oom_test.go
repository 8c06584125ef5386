package chaos

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// With oom: task or group, one process that exhausts the task's memory takes the others with it,
// and only that process is blamed.
func TestOOMKillNamesVictim(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest)
	requireCgroups(t, "memory")
	const allocate = "exec dd if=/dev/zero of=/dev/null bs=128M count=1 iflag=fullblock"
	for _, c := range []struct {
		name, oom, hog, rule string
		noSupervisor         bool
	}{
		{name: "task", oom: "task", rule: "(oom: task)", hog: allocate},
		{name: "group, child process", oom: "group", rule: "no retries left", hog: "(" + allocate + "); sleep 1000"},
		{name: "task, child process", oom: "task", rule: "(oom: task)", hog: "(" + allocate + "); sleep 1000"},
		{name: "task, no supervisor", oom: "task", rule: "(oom: task)", hog: allocate, noSupervisor: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newFixture(t, programs.Dir(t), "DEWAR_BRAIN_RETRY=3600s")
			if err := syscall.Mkfifo(f.fifo(), 0o666); err != nil {
				t.Fatal(err)
			}
			f.run(fmt.Appendf(nil, `{"oom": %q, "resources": {"ram": %d}, "processes": [
				{"name": "first", "argv": ["sleep", "1000"]},
				{"name": "hog", "cmdline": %q},
				{"name": "last", "argv": ["sleep", "1000"]}]}`, c.oom, memoryLimit, "read go < "+f.fifo()+"; "+c.hog))
			for _, name := range []string{"first", "hog", "last"} {
				f.waitForRunState(name, protocol.Running)
			}
			if c.noSupervisor {
				kill(f.supervisorPID())
				wait.UntilWithin(t, waitTimeout, "the supervisor to exit", func() bool { return f.supervisorPID() == 0 })
			}
			f.releaseFIFO()
			if c.noSupervisor {
				f.waitForRunState("hog", protocol.Ended)
				f.startSupervisor()
			}
			if code, out := f.dewar("wait", f.id); code != 1 {
				t.Errorf("dewar wait: exit status %d: %s", code, out)
			}
			_, why := f.dewar("why", f.id)
			headline, _, _ := strings.Cut(why, "\n")
			t.Log(headline)
			if !strings.Contains(headline, "FAILED: hog ran out of memory") || !strings.Contains(why, c.rule) {
				t.Errorf("dewar why does not name hog and %q:\n%s", c.rule, why)
			}
			if _, status := f.dewar("status", f.id); strings.Count(status, "out of memory (") != 1 {
				t.Errorf("dewar status does not blame exactly one process:\n%s", status)
			}
			f.checkNoLeaks()
		})
	}
}

// waitForRunState waits until the shim reports a state for the first run of a process.
func (f *fixture) waitForRunState(process string, state protocol.State) {
	f.t.Helper()
	wait.UntilWithin(f.t, waitTimeout, fmt.Sprint(process, " to be ", state), func() bool {
		s, err := client.ReadStatus(f.dir(), task.RunID{Process: process})
		return err == nil && s.State == state
	})
}
