package hosts

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

var _ = needs.Package{NoRace: true}

// No test may change the main thread, which never exits and which /proc/self describes.
func init() { runtime.LockOSThread() }

const commandTimeout = 2 * time.Minute

// host is the thread of one test, with a directory that every user can search.
type host struct {
	t       *testing.T
	program string
	dir     string
	root    string               // the task root
	attr    *syscall.SysProcAttr // for dewar; may be nil
}

// newHost gives the calling goroutine a thread of its own, which exits with the test.
func newHost(t *testing.T) *host {
	t.Helper()
	h := &host{t: t, program: programs.Path(t, "dewar")}
	t.Parallel()
	runtime.LockOSThread()
	h.must(unix.Unshare(unix.CLONE_FS))
	unix.Umask(0o022)
	dir, err := os.MkdirTemp("", "dewar-hosts-")
	h.must(err)
	t.Cleanup(func() { h.must(os.RemoveAll(dir)) })
	h.must(os.Chmod(dir, 0o755))
	h.dir = dir
	h.root = filepath.Join(dir, "state", "tasks")
	return h
}

func (h *host) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

// privateMounts moves the thread into a new mount namespace.
func (h *host) privateMounts() {
	h.t.Helper()
	if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
		h.t.Skip(needs.Prefix + "a mount namespace: " + err.Error())
	}
	h.must(unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""))
}

// mount mounts until the test ends. It requires privateMounts.
func (h *host) mount(source, target, kind string, flags uintptr) {
	h.t.Helper()
	h.must(unix.Mount(source, target, kind, flags, ""))
	h.t.Cleanup(func() { h.must(unix.Unmount(target, unix.MNT_DETACH)) })
}

// failCalls installs a seccomp filter. Its instructions must end with a conditional jump whose
// true branch falls through; the system calls that get there fail with errno.
func (h *host) failCalls(errno unix.Errno, filter ...unix.SockFilter) {
	h.t.Helper()
	filter = append(filter,
		unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ERRNO | uint32(errno)},
		unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW})
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	h.must(unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0))
	if _, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, 0, uintptr(unsafe.Pointer(&program))); errno != 0 {
		h.t.Skip(needs.Prefix + "seccomp: " + errno.Error())
	}
}

// Instructions that load a field of struct seccomp_data.
var (
	loadCallNumber    = unix.SockFilter{Code: unix.BPF_LD | unix.BPF_ABS, K: 0}
	loadFirstArgument = unix.SockFilter{Code: unix.BPF_LD | unix.BPF_ABS, K: 16}
)

// switchUser runs the following commands as an ordinary user. It requires privateMounts.
func (h *host) switchUser(id int) {
	h.t.Helper()
	bin := filepath.Join(h.dir, "bin") // the programs may be in root's home directory
	h.must(errors.Join(os.Mkdir(bin, 0o755), os.MkdirAll(h.root, 0o755), os.Chown(h.root, id, id)))
	h.mount(filepath.Dir(h.program), bin, "", unix.MS_BIND)
	h.program = filepath.Join(bin, "dewar")
	h.attr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(id), Gid: uint32(id)}}
}

// write creates or overwrites a file in h.dir and returns its path.
func (h *host) write(name, content string) string {
	h.t.Helper()
	path := filepath.Join(h.dir, name)
	h.must(os.WriteFile(path, []byte(content), 0o644))
	return path
}

func (h *host) command(args ...string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(context.Background(), commandTimeout)
	h.t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, h.program, args...)
	cmd.Env = append(os.Environ(), "DEWAR_ROOT="+h.root, "DEWAR_SECRETS="+h.dir+"/secrets", "DEWAR_IMAGES="+h.dir+"/images")
	cmd.Env = append(cmd.Env, "USER=") // after switchUser, that of a login would be wrong
	cmd.SysProcAttr = h.attr
	return cmd
}

// try runs dewar and returns its exit status and all output.
func (h *host) try(args ...string) (int, string) {
	h.t.Helper()
	cmd := h.command(args...)
	out, err := cmd.CombinedOutput()
	if !errors.As(err, new(*exec.ExitError)) {
		h.must(err)
	}
	return cmd.ProcessState.ExitCode(), string(out)
}

// dewar runs dewar, requires an exit status, and returns all output.
func (h *host) dewar(status int, args ...string) string {
	h.t.Helper()
	got, out := h.try(args...)
	if got != status {
		h.t.Fatalf("dewar %s: got exit status %d, want %d:\n%s", strings.Join(args, " "), got, status, out)
	}
	return out
}

// start starts a task with the ID "svc", and kills it when the test ends.
func (h *host) start(file string, flags ...string) string {
	h.t.Helper()
	h.t.Cleanup(func() { h.try("kill", "--now", "svc") })
	args := append([]string{"run", "--detach", "--isolation", "none", "--task-id", "svc"}, flags...)
	return h.dewar(0, append(args, h.write("svc.yaml", file))...)
}

// waitForLog waits until the latest run of the process "main" of "svc" has printed exactly want.
func (h *host) waitForLog(want string) {
	h.t.Helper()
	wait.Until(h.t, "the output "+want, func() bool {
		got, _ := os.ReadFile(filepath.Join(h.root, "svc/sandbox/.logs/main/latest/stdout"))
		return string(got) == want+"\n"
	})
}

func (h *host) wantText(text string, parts ...string) {
	h.t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			h.t.Errorf("the output lacks %q:\n%s", part, text)
		}
	}
}

// startCluster starts "dewar local --switch-user" in its own network, where the other commands
// find it at the default address.
func (h *host) startCluster() {
	h.t.Helper()
	ip := needs.Program(h.t, "ip")
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		h.t.Skip(needs.Prefix + "a network namespace: " + err.Error())
	}
	h.must(exec.Command(ip, "link", "set", "lo", "up").Run())
	cmd := h.command("local", "--agents", "1", "--switch-user", "--dir", filepath.Join(h.dir, "cluster"))
	h.must(cmd.Start())
	h.t.Cleanup(func() { h.must(errors.Join(cmd.Process.Signal(unix.SIGTERM), cmd.Wait())) })
	wait.Until(h.t, "the scheduler", func() bool {
		status, _ := h.try("job", "list")
		return status == 0
	})
}

// runJob runs a command as a batch job of a role, and requires that it succeeds.
func (h *host) runJob(role, cmdline string) {
	h.t.Helper()
	h.dewar(0, "job", "run", h.write("job.yaml", `jobs:
  - name: once
    role: `+role+`
    environment: test
    task:
      resources: {cpu: 0.1, ram: 64MB}
      processes: [{name: main, cmdline: '`+cmdline+`'}]
`))
	h.dewar(0, "job", "wait", role+"/test/once")
}
