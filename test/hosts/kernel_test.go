package hosts

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/registry"
	"github.com/dewarhq/dewar/test/support/wait"
)

const service = `processes:
  - name: main
    cmdline: echo "run $DEWAR_RUN"; touch ready; exec sleep 300
    restart: always
    check: {file: {path: ready, max_age: 1h}, interval: 1s}
`

// failNewCalls rejects every system call that was added in Linux 5.1 or later. Their numbers
// start with that of pidfd_send_signal on all architectures.
func (h *host) failNewCalls(errno unix.Errno) {
	h.failCalls(errno, loadCallNumber, unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JGE, K: unix.SYS_PIDFD_SEND_SIGNAL, Jf: 1})
}

func TestWithoutPidfds(t *testing.T) {
	h := newHost(t)
	h.failNewCalls(unix.ENOSYS)
	h.wantText(h.dewar(0, "run", "--logs", h.write("once.yaml", "processes: [{name: main, cmdline: 'echo $((6*7))x'}]")), "42x")

	h.start(service, "--wait")
	h.waitForLog("run 0")
	h.wantText(h.dewar(7, "exec", "svc", "--", "sh", "-c", "echo in $DEWAR_PROCESS; exit 7"), "in main")

	// The supervisor must kill the processes that a dead shim has left.
	dir := task.Dir(filepath.Join(h.root, "svc"))
	first, err := client.ReadStatus(dir, task.RunID{Process: "main"})
	h.must(err)
	shim, err := filelock.Holder(dir.ShimLock())
	h.must(err)
	wait.KillTogether(t, shim)
	h.waitForLog("run 1")
	if proc.Alive(first.Pid, first.Start) {
		t.Error("the first run has survived its shim")
	}

	waiter := h.command("wait", "svc")
	h.must(waiter.Start())
	h.dewar(0, "stop", "svc")
	const killed = 3
	if err := waiter.Wait(); waiter.ProcessState.ExitCode() != killed {
		t.Errorf("dewar wait: got %v, want exit status %d", err, killed)
	}
}

// Linux 5.10 has no ID-mapped mounts. The warning must appear exactly if the write fails.
func TestStorageWithoutIDMappedMounts(t *testing.T) {
	needs.Root(t)
	programs.Container(t)
	h := newHost(t)
	r := registry.Start(t)
	r.Push("app", registry.Config{User: "1000"})
	run := func(name string, wantStatus int, flags ...string) {
		t.Helper()
		file := h.write("app.yaml", fmt.Sprintf(`name: %s
image: %s/app
storage: [{name: data, size: 1MB, path: /srv}]
processes: [{name: main, cmdline: touch /srv/file}]`, name, r.Host))
		output := h.dewar(wantStatus, append([]string{"run", "--logs", file}, flags...)...)
		if warned := strings.Contains(output, "cannot write to storage data"); warned != (wantStatus != 0) {
			t.Errorf("%s: exit status %d, but warned is %t:\n%s", name, wantStatus, warned, output)
		}
	}
	run("mapped", 0)
	h.failCalls(unix.ENOSYS, loadCallNumber, unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ, K: unix.SYS_MOUNT_SETATTR, Jf: 1})
	run("unmapped", 1)
	run("remedied", 0, "--user", "nobody")
}

func TestClusterWithoutPidfds(t *testing.T) {
	needs.Root(t)
	h := newHost(t)
	h.failCalls(unix.ENOSYS, loadCallNumber, unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ, K: unix.SYS_PIDFD_OPEN, Jf: 1})
	h.startCluster()
	h.runJob("nobody", "true")
}
