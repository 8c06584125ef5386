//go:build linux && cgo

package runtime

import (
	"errors"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// With any limit the command is either started or reported as not started: no exit
// status is invented, and the command's output contains no messages of Dewar.
func TestTightCgroupLimits(t *testing.T) {
	f := newFixture(t)
	host, err := cgroup.Detect()
	f.must(err)
	if _, err := os.Stat(host.Own[cgroup.UnifiedKey] + "/cgroup.type"); err == nil && host.Mode == cgroup.V2 {
		// Only the root can have both processes and controllers for its children. The program
		// that created this process's cgroup removes the new one too.
		loc, err := host.Locate("the tests")
		if err == nil {
			err = cgroup.Open(loc).Create(os.Getpid())
		}
		if err != nil {
			t.Skip(needs.Prefix + "a delegated cgroup: " + err.Error())
		}
	}
	for file, limits := range map[string][]string{
		"pids/pids.max":                {"1", "2", "3", "5", "8", "12", "100"},
		"memory/memory.limit_in_bytes": {"524288", "4194304", "8388608", "12582912", "67108864"},
	} {
		controller, name, _ := strings.Cut(file, "/")
		base := host.Own[controller]
		if host.Mode == cgroup.V2 && host.Controllers[controller].Usable {
			base, name = host.Own[cgroup.UnifiedKey], controller+".max"
			f.must(os.WriteFile(base+"/cgroup.subtree_control", []byte("+"+controller), 0))
		} else if base == "" {
			t.Skip(needs.Prefix + "the cgroup controller " + controller)
		}
		group := base + "/dewar-isolation-" + controller + strings.ReplaceAll(f.dir, "/", "-")
		f.must(os.Mkdir(group, 0o755))
		t.Cleanup(func() { wait.RemoveCgroup(t, group) })
		started := 0
		for _, limit := range limits {
			f.must(os.WriteFile(group+"/"+name, []byte(limit), 0))
			r := f.startIn(group, withPid(task.Private), nobody, "sh", "-c", "exit 42")
			code, out := r.wait()
			s := r.unstarted()
			if (code == 42) != (s == "") && code != -9 || out != "" {
				t.Errorf("%s %s: exit %d, %q, %q", file, limit, code, out, s)
			}
			if code == 42 {
				started++
			}
		}
		if started == 0 || started == len(limits) {
			t.Errorf("%s: %d of %d were started", file, started, len(limits))
		}
	}
}

// A command that is entered from a terminal controls it and gets its signals.
func TestEnterWithTerminal(t *testing.T) {
	f := newFixture(t)
	r := f.start(withPid(task.Private), nobody, "sh", "-c", "echo ready; exec sleep 1000")
	r.waitForOutput("ready")
	master, slave := openTerminal(t)
	cmd := exec.Command(programs.Path(t, container.Program), "enter", r.dir, "--", "sh", "-c", "test -t 0 && echo on >/dev/tty; exec cat")
	cmd.Stdin, cmd.Stdout, cmd.Stderr = slave, slave, slave
	cmd.Env = []string{"TERM=vt100"}
	f.must(cmd.Start())
	slave.Close()
	output := make([]byte, 0, 100)
	for buf := make([]byte, 100); !strings.Contains(string(output), "on\r\n"); {
		n, err := master.Read(buf)
		if err != nil {
			t.Fatalf("%v, after %q", err, output)
		}
		output = append(output, buf[:n]...)
	}
	if _, err := master.Write([]byte{3}); err != nil { // ^C
		t.Fatal(err)
	}
	var exit *exec.ExitError
	if err := cmd.Wait(); !errors.As(err, &exit) || exit.Sys().(syscall.WaitStatus).Signal() != syscall.SIGINT {
		t.Errorf("after ^C: %v", err)
	}
	f.must(r.cmd.Process.Kill())
	r.wait()
}

// openTerminal opens a pseudo-terminal without a session.
func openTerminal(t *testing.T) (master, slave *os.File) {
	t.Helper()
	master, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { master.Close() })
	if err := unix.IoctlSetPointerInt(int(master.Fd()), unix.TIOCSPTLCK, 0); err != nil {
		t.Fatal(err)
	}
	fd, _, errno := syscall.Syscall(syscall.SYS_IOCTL, master.Fd(), unix.TIOCGPTPEER, unix.O_RDWR|unix.O_NOCTTY|unix.O_CLOEXEC)
	if errno != 0 {
		t.Fatal(errno)
	}
	return master, os.NewFile(fd, "terminal")
}
