package main

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/soak"
	"github.com/dewarhq/dewar/test/support/wait"
)

// vmCommand runs the real program, because a test binary may be linked dynamically and then
// cannot be an init. These guests run side by side, so with priority they would starve other tests.
func vmCommand(t *testing.T, args ...string) *exec.Cmd {
	t.Helper()
	needs.Guest(t)
	cmd := exec.Command(programs.Path(t, "test/vm"), append([]string{"-nice", "0"}, args...)...)
	cmd.Dir = "/"
	return cmd
}

// TestGuests boots several guests in parallel.
func TestGuests(t *testing.T) {
	needs.Guest(t)
	if out, err := vmCommand(t, "-fetch").CombinedOutput(); err != nil {
		t.Fatalf("vm -fetch: %v\n%s", err, out)
	}
	t.Run("together", func(t *testing.T) {
		for _, c := range []struct {
			name      string
			args      []string
			status    int
			out, errs string
		}{
			{"output and status", []string{"sh", "-c", "echo to out; echo to err >&2; cat /proc/self/cgroup; exit 7"}, 7, "to out\n0::/vm\n", "to err\n"},
			{"signal", []string{"sh", "-c", "kill -9 $$"}, 137, "", ""},
			{"not found", []string{"dewar-not-there"}, 127, "", "vm: find dewar-not-there: exec: \"dewar-not-there\": executable file not found in $PATH\n"},
			{"panic", []string{"sh", "-c", "echo c >/proc/sysrq-trigger"}, 125, "", "vm: the guest's kernel panicked: sysrq triggered crash\n"},
			{"delegated", []string{"-delegate", "-user", "nobody", "sh", "-c", "id -un; mkdir /sys/fs/cgroup/vm/a && echo 0 >/sys/fs/cgroup/vm/a/cgroup.procs && echo +memory >/sys/fs/cgroup/vm/cgroup.subtree_control && cat /proc/self/cgroup"}, 0, "nobody\n0::/vm/a\n", ""},
		} {
			t.Run(c.name, func(t *testing.T) {
				t.Parallel()
				cmd := vmCommand(t, c.args...)
				var out, errs strings.Builder
				cmd.Stdout, cmd.Stderr = &out, &errs
				err := cmd.Run()
				if got := cmd.ProcessState.ExitCode(); got != c.status || out.String() != c.out || errs.String() != c.errs {
					t.Errorf("exit status %d (%v), out %q, err %q\nwant %d, out %q, err %q", got, err, out.String(), errs.String(), c.status, c.out, c.errs)
				}
			})
		}
	})
}

// The kernel patches its scheduler whenever the first CPU limit is set or the last is removed.
// With a host thread per CPU, a guest hangs after a few hundred changes.
func TestGuestSurvivesKernelPatching(t *testing.T) {
	const script = `mkdir /sys/fs/cgroup/limited
while :; do /bin/true; done >/dev/null 2>&1 &
for i in $(seq "$0"); do
	echo 50000 >/sys/fs/cgroup/limited/cpu.max
	echo max >/sys/fs/cgroup/limited/cpu.max
done`
	if out, err := vmCommand(t, "sh", "-ec", script, strconv.Itoa(soak.Times(t, 100))).CombinedOutput(); err != nil {
		t.Errorf("vm: %v\n%s", err, out)
	}
}

// TestTimeoutStopsGuest runs a command that never exits.
func TestTimeoutStopsGuest(t *testing.T) {
	cmd := vmCommand(t, "-timeout", "5s", "sleep", "1000")
	var errs bytes.Buffer
	cmd.Stderr = &errs
	start := time.Now()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	wait.Until(t, "qemu and virtiofsd", func() bool { return len(children(t, cmd.Process.Pid)) == 2 })
	started := children(t, cmd.Process.Pid)
	err := cmd.Wait()
	if got := cmd.ProcessState.ExitCode(); got != statusTimeout || !strings.Contains(errs.String(), "timed out (5s)") {
		t.Errorf("exit status %d (%v) after %v: %s", got, err, time.Since(start), errs.String())
	}
	if remaining := alive(started); len(remaining) > 0 {
		t.Errorf("leaked processes: %v", remaining)
	}
}

// TestGuestDiesWithVM kills vm, as go test does after its timeout.
func TestGuestDiesWithVM(t *testing.T) {
	cmd := vmCommand(t, "sleep", "1000")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	wait.Until(t, "qemu and virtiofsd", func() bool { return len(children(t, cmd.Process.Pid)) == 2 })
	started := children(t, cmd.Process.Pid)
	if err := cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); err == nil {
		t.Error("Wait() succeeded after SIGKILL")
	}
	t.Cleanup(func() {
		for _, pid := range alive(started) {
			t.Logf("kill process %d: %v", pid, syscall.Kill(pid, syscall.SIGKILL))
		}
	})
	wait.Until(t, "its child processes to exit", func() bool { return len(alive(started)) == 0 })
}

// children returns the processes whose parent is pid.
func children(t *testing.T, pid int) []int {
	t.Helper()
	lists, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
	if err != nil {
		t.Fatal(err)
	}
	var pids []int
	for _, list := range lists {
		text, err := os.ReadFile(list)
		if err != nil {
			return nil // the thread has exited; the caller polls
		}
		for word := range strings.FieldsSeq(string(text)) {
			n, err := strconv.Atoi(word)
			if err != nil {
				t.Fatal(err)
			}
			pids = append(pids, n)
		}
	}
	return pids
}

func alive(pids []int) []int {
	var remaining []int
	for _, pid := range pids {
		if syscall.Kill(pid, 0) == nil {
			remaining = append(remaining, pid)
		}
	}
	return remaining
}
