package spawn

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"github.com/containerd/cgroups/v3"
	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/internal/sys"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// child is a process forked from an Plan by the test, which acts as the shim.
type child struct {
	t           *testing.T
	plan        *Plan
	pid         int
	handshakeFd int // our end of the handshake, -1 when closed
}

// newTestSpec returns the spec of /bin/sh -c script for the current user.
func newTestSpec(t *testing.T, script string) protocol.Spec {
	t.Helper()
	return protocol.Spec{
		Args: []string{"/bin/sh", "-c", script}, Env: []string{"PATH=/usr/bin:/bin"}, Cwd: t.TempDir(),
		UID: os.Getuid(), GID: os.Getgid(), User: "us", Umask: 0o27, NoNewPrivs: true,
		LogDir: "logs", Dest: "file", Mode: "standard",
	}
}

// newTestPlan returns a plan that has loaded spec.
func newTestPlan(t *testing.T, spec protocol.Spec) *Plan {
	t.Helper()
	path := filepath.Join(t.TempDir(), "spec")
	if err := os.WriteFile(path, spec.Append(nil), 0o600); err != nil {
		t.Fatal(err)
	}
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	plan := NewPlan(os.Getpid(), limit)
	if err := plan.Load([]byte(path + "\x00")); err != nil {
		t.Fatal(err)
	}
	return &plan
}

// forkPlan builds the plan's ops, lets change modify them, and forks. The child's standard
// streams are /dev/null.
func forkPlan(t *testing.T, plan *Plan, cgroup int, change func([]op)) *child {
	t.Helper()
	runtime.LockOSThread() // the child dies with the thread, which is never unlocked
	pair, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_SEQPACKET|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	null, err := os.OpenFile("/dev/null", os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer null.Close()
	fd := int(null.Fd())
	if err := plan.buildOps(&ChildIO{Handshake: pair[1], Stdin: fd, Stdout: fd, Stderr: fd}); err != nil {
		t.Fatal(err)
	}
	if change != nil {
		change(plan.ops)
	}
	pid, err := plan.fork(pair[1], cgroup)
	syscall.Close(pair[1])
	if err != nil {
		syscall.Close(pair[0])
		t.Fatal(err)
	}
	c := &child{t: t, plan: plan, pid: pid, handshakeFd: pair[0]}
	t.Cleanup(c.kill)
	return c
}

func (c *child) close() {
	if c.handshakeFd >= 0 {
		syscall.Close(c.handshakeFd)
		c.handshakeFd = -1
	}
}

func (c *child) kill() {
	c.close()
	if c.pid > 0 {
		syscall.Kill(c.pid, syscall.SIGKILL)
		syscall.Wait4(c.pid, nil, 0, nil)
	}
}

func (c *child) sendGoAhead() {
	c.t.Helper()
	if _, err := sys.SendNonblocking(c.handshakeFd, []byte{'G'}, nil); err != nil && err != syscall.EPIPE { // it may have failed before
		c.t.Fatal(err)
	}
}

// readHandshake reads the handshake until EOF. It returns whether there was an R, and the
// failure message.
func (c *child) readHandshake() (ready bool, failure string) {
	c.t.Helper()
	var buf [64]byte
	for {
		n, err := syscall.Read(c.handshakeFd, buf[:])
		if err == syscall.EINTR {
			continue
		}
		if err == syscall.ECONNRESET { // it died before it had read G
			continue
		}
		if err != nil {
			c.t.Fatal(err)
		}
		if n == 0 {
			return ready, failure
		}
		if index, errno, ok := ParseFailure(buf[:n]); ok {
			failure = c.plan.describeFailure(index, errno)
		} else if n == 2 && buf[0] == 'R' && buf[1] == 0 {
			ready = true
		} else {
			c.t.Fatalf("unexpected handshake packet %q", buf[:n])
		}
	}
}

func (c *child) wait() syscall.WaitStatus {
	c.t.Helper()
	var ws syscall.WaitStatus
	for {
		_, err := syscall.Wait4(c.pid, &ws, 0, nil)
		if err == syscall.EINTR {
			continue
		}
		if err != nil {
			c.t.Fatal(err)
		}
		c.pid = 0
		return ws
	}
}

// waitState waits until the child has the given state in /proc/<pid>/stat.
func (c *child) waitState(want byte) {
	c.t.Helper()
	for deadline := time.Now().Add(20 * time.Second); ; time.Sleep(time.Millisecond) {
		st, err := proc.ReadStat(c.pid)
		if err == nil && st.State == want {
			return
		}
		if time.Now().After(deadline) {
			c.t.Fatalf("got state %c, %v; want %c", st.State, err, want)
		}
	}
}

// waitBlocked waits until the child is blocked reading the go-ahead byte.
func (c *child) waitBlocked() {
	c.t.Helper()
	want := fmt.Sprintf(" 0x%x ", c.plan.ops[slices.IndexFunc(c.plan.ops, func(o op) bool { return o.nr == syscall.SYS_READ })].args[0])
	for deadline := time.Now().Add(20 * time.Second); ; time.Sleep(time.Millisecond) {
		b, err := os.ReadFile(fmt.Sprintf("/proc/%d/syscall", c.pid))
		if errors.Is(err, os.ErrPermission) || errors.Is(err, os.ErrNotExist) { // the kernel does not expose a process's current system call
			c.waitState('S')
			return
		}
		// The number of the system call is different under an emulator.
		if _, args, ok := strings.Cut(string(b), want); ok && strings.HasPrefix(strings.Join(strings.Fields(args)[1:], " "), "0x1 ") {
			return
		}
		if time.Now().After(deadline) {
			c.t.Fatalf("the child is not blocked reading %q: %q, %v", want, b, err)
		}
	}
}

// TestOpLayout checks the offsets and the size on which the assembly depends.
func TestOpLayout(t *testing.T) {
	var o op
	for name, c := range map[string]struct{ got, want uintptr }{
		"size of op":     {unsafe.Sizeof(o), 64},
		"offset of nr":   {unsafe.Offsetof(o.nr), 0},
		"offset of mode": {unsafe.Offsetof(o.mode), 4},
		"offset of args": {unsafe.Offsetof(o.args), 8},
		"offset of want": {unsafe.Offsetof(o.want), 56},
		"opOptional":     {uintptr(opOptional), 1},
		"opExpectResult": {uintptr(opExpectResult), 2},
		"opExec":         {uintptr(opExec), 3},
		"opAbsent":       {uintptr(opAbsent), 4},
		"opCountDown":    {uintptr(opCountDown), 5},
	} {
		if c.got != c.want {
			t.Errorf("%s = %d, want %d", name, c.got, c.want)
		}
	}
}

// describeOps returns the ops as text. It shows only the first argument of close_range, because
// the others vary.
func (p *Plan) describeOps() string {
	calls := map[uint32]string{
		syscall.SYS_SETSID: "setsid", syscall.SYS_DUP3: "dup3", unix.SYS_CLOSE_RANGE: "close_range", syscall.SYS_CLOSE: "close", syscall.SYS_READ: "read",
		syscall.SYS_CHDIR: "chdir", syscall.SYS_PRLIMIT64: "prlimit", syscall.SYS_SETGROUPS: "setgroups", syscall.SYS_SETRESGID: "setresgid",
		syscall.SYS_SETRESUID: "setresuid", syscall.SYS_UMASK: "umask", syscall.SYS_PRCTL: "prctl", syscall.SYS_GETPPID: "getppid",
		syscall.SYS_RT_SIGACTION: "sigaction", syscall.SYS_RT_SIGPROCMASK: "sigprocmask", syscall.SYS_WRITE: "write", syscall.SYS_EXECVE: "execve", unix.SYS_FACCESSAT: "access",
		syscall.SYS_SETPRIORITY: "setpriority", syscall.SYS_CAPSET: "capset",
	}
	text := map[string]int{"chdir": 0, "execve": 0, "access": 1}
	numbers := map[string]int{"dup3": 2, "close_range": 1, "close": 1, "read": 1, "setgroups": 1, "setresgid": 3, "setresuid": 3, "umask": 1, "prctl": 2, "sigaction": 1, "write": 1, "setpriority": 3}
	var all []string
	for _, o := range p.ops {
		line := calls[o.nr]
		if i, ok := text[line]; ok {
			line += " " + p.arena.stringAt(o.args[i])
		} else {
			for _, n := range o.args[:numbers[line]] {
				line += " " + strconv.Itoa(int(n))
			}
		}
		if o.mode == opExpectResult {
			line += "!"
		}
		if o.mode == opCountDown {
			line += " down to " + strconv.Itoa(int(o.want))
		}
		all = append(all, line)
	}
	return strings.Join(all, "\n")
}

func TestBuildOps(t *testing.T) {
	const before = "setsid\ndup3 4 0\ndup3 5 1\ndup3 6 2\nclose_range 3\nclose_range 8\nread 7!\nchdir /the/cwd\nprlimit\nsetpriority 0 0 0\n"
	const after = "prctl 1 9\ngetppid!\nsigaction 64 down to 1\nsigprocmask\nwrite 7!\n"
	cases := []struct {
		name   string
		change func(*protocol.Spec)
		want   string
	}{
		{"another user", func(s *protocol.Spec) { s.UID, s.GID, s.Groups = 77777, 7, []int{8, 9} },
			before + "setgroups 2\nsetresgid 7 7 7\nsetresuid 77777 77777 77777\nprctl 47 4\ncapset\numask 23\nprctl 38 1\n" + after + "execve /bin/sh\naccess /bin/sh"},
		{"PATH search", func(s *protocol.Spec) {
			s.UID, s.NoNewPrivs, s.Args, s.Env = 77777, false, []string{"x"}, []string{"A=PATH=/no", "PATH=/a::b/c:", "PATH=/never"}
		},
			before + fmt.Sprintf("setgroups 0\nsetresgid %[1]d %[1]d %[1]d\n", os.Getgid()) + "setresuid 77777 77777 77777\nprctl 47 4\ncapset\numask 23\n" + after +
				"execve /a/x\naccess /a/x\nexecve ./x\naccess ./x\nexecve b/c/x\naccess b/c/x"},
		{"no PATH", func(s *protocol.Spec) { s.UID, s.Args, s.Env = 77777, []string{"x"}, nil },
			before + fmt.Sprintf("setgroups 0\nsetresgid %[1]d %[1]d %[1]d\n", os.Getgid()) + "setresuid 77777 77777 77777\nprctl 47 4\ncapset\numask 23\nprctl 38 1\n" + strings.TrimSuffix(after, "\n")},
		{"explicit working directory", func(s *protocol.Spec) { s.UID, s.GID, s.CwdExplicit = 77777, 7, true },
			strings.Replace(before, "chdir /the/cwd\n", "", 1) + "setgroups 0\nsetresgid 7 7 7\nsetresuid 77777 77777 77777\nprctl 47 4\ncapset\numask 23\nprctl 38 1\nchdir /the/cwd\n" + after + "execve /bin/sh\naccess /bin/sh"},
		{"with limits", func(s *protocol.Spec) {
			s.UID, s.GID, s.Rlimits, s.Nice, s.Args = 77777, 7, []protocol.Rlimit{{Resource: 7, Soft: 10, Hard: 20}, {Resource: 4, Soft: 0, Hard: -1}}, 3, []string{"/x"}
		},
			strings.Replace(before, "prlimit\nsetpriority 0 0 0", "prlimit\nprlimit\nsetpriority 0 0 3", 1) +
				"setgroups 0\nsetresgid 7 7 7\nsetresuid 77777 77777 77777\nprctl 47 4\ncapset\numask 23\nprctl 38 1\n" + after + "execve /x\naccess /x"},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			spec := newTestSpec(t, "")
			spec.Cwd = "/the/cwd"
			c.change(&spec)
			plan := newTestPlan(t, spec)
			plan.NoCloseRange = false
			if err := plan.buildOps(&ChildIO{Handshake: 7, Stdin: 4, Stdout: 5, Stderr: 6}); err != nil {
				t.Fatal(err)
			}
			if got := plan.describeOps(); got != c.want {
				t.Errorf("got\n%s\nwant\n%s", got, c.want)
			}
			for i, o := range plan.ops { // after EACCES the assembly skips the next op
				if o.mode == opExec && (i+1 == len(plan.ops) || plan.ops[i+1].mode != opAbsent) {
					t.Errorf("op %d is not followed by an existence check", i)
				}
			}
			plan.Release()
		})
	}
	t.Run("an old kernel", func(t *testing.T) {
		plan := newTestPlan(t, newTestSpec(t, ""))
		plan.NoCloseRange = true
		if err := plan.buildOps(&ChildIO{Handshake: 7, Stdin: 4, Stdout: 5, Stderr: 6}); err != nil {
			t.Fatal(err)
		}
		if got := plan.describeOps(); !strings.Contains(got, "dup3 6 2\nclose 6 down to 3\nclose ") || !strings.Contains(got, " down to 8\nread") {
			t.Errorf("got %s, want all other descriptors to be closed", got)
		}
	})
}

// TestEachOpFails checks that every failure has its message and that nothing is executed.
func TestEachOpFails(t *testing.T) {
	messages := map[opStage]string{
		stageSession: "create a session: function not implemented", stageFiles: "set up file descriptors: function not implemented",
		stageParent: "the shim has exited", stageCwd: "enter the working directory ", stageLimit: "set the nofile limit: function not implemented",
		stageCaps:        "drop capabilities: function not implemented",
		stageCredentials: "switch to user us (uid ", stageNoNewPrivs: "set no_new_privs: function not implemented", stageDeathSignal: "set the parent-death signal: function not implemented",
		stageSignals: "reset signal handlers: function not implemented", stageReady: "notify the shim: function not implemented",
		stageCommand: `execute "/bin/sh": function not implemented`,
	}
	const noSuchCall = 1 << 20
	seen := map[opStage]bool{}
	for i, n := 0, 1; i < n; i++ {
		spec := newTestSpec(t, "touch ran")
		plan := newTestPlan(t, spec)
		c := forkPlan(t, plan, -1, func(ops []op) {
			n = len(ops)
			ops[i].nr = noSuchCall
		})
		o := plan.ops[i]
		c.sendGoAhead()
		ready, failure := c.readHandshake()
		ws := c.wait()
		_, err := os.Stat(spec.Cwd + "/ran")
		switch o.mode {
		case opOptional, opCountDown, opAbsent:
			if failure != "" || !ready || err != nil || ws.ExitStatus() != 0 {
				t.Errorf("op %d, which may fail: %v, %q, %v, %v", i, ready, failure, err, ws)
			}
		default:
			want, ok := messages[o.stage]
			seen[o.stage] = true
			if !ok {
				t.Errorf("op %d, stage %d: got failure %q, but the test lists no message for this stage", i, o.stage, failure)
			}
			if !strings.HasPrefix(failure, want) {
				t.Errorf("op %d, stage %d: failure = %q, want prefix %q", i, o.stage, failure, want)
			}
			if wantReady := o.stage == stageCommand; ready != wantReady {
				t.Errorf("op %d, stage %d: ready = %t, want %t", i, o.stage, ready, wantReady)
			}
			if err == nil {
				t.Errorf("op %d, stage %d: the command ran, want it not to start", i, o.stage)
			}
			if got := ws.ExitStatus(); got != protocol.ExitSystem {
				t.Errorf("op %d, stage %d: exit status = %v, want %v", i, o.stage, got, protocol.ExitSystem)
			}
		}
	}
	for stage := range messages {
		if root := os.Getuid() == 0; !seen[stage] && (stage != stageCredentials || root) && (stage != stageCaps || !root) {
			t.Errorf("no op has stage %d", stage)
		}
	}
}

// TestParentCheckFails covers a shim that is not the parent or has exited.
func TestParentCheckFails(t *testing.T) {
	spec := newTestSpec(t, "touch ran")
	plan := newTestPlan(t, spec)
	plan.parentPid = 1
	c := forkPlan(t, plan, -1, nil)
	c.sendGoAhead()
	if ready, failure := c.readHandshake(); ready || failure != "the shim has exited" {
		t.Errorf("got %v, %q; want a failure because the shim exited", ready, failure)
	}
	// The child must not hold the parent's end, or it would wait forever.
	c = forkPlan(t, newTestPlan(t, spec), -1, nil)
	c.waitBlocked()
	c.close()
	if ws := c.wait(); ws.ExitStatus() != protocol.ExitSystem {
		t.Errorf("got %v, want ExitSystem", ws)
	}
	if _, err := os.Stat(spec.Cwd + "/ran"); err == nil {
		t.Error("the command ran")
	}
}

// TestNoEffectsBeforeGoAhead checks that the child waits for the go-ahead byte with only three
// descriptors and its handshake socket, and without external side effects.
func TestNoEffectsBeforeGoAhead(t *testing.T) {
	for _, old := range []bool{false, true} {
		spec := newTestSpec(t, `touch ran; for f in /proc/self/fd/*; do echo; done; read x </dev/null; ls -l /proc/$$/fd >fds`)
		plan := newTestPlan(t, spec)
		plan.NoCloseRange = plan.NoCloseRange || old
		c := forkPlan(t, plan, -1, nil)
		c.waitBlocked()
		fds, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", c.pid))
		if err != nil {
			t.Fatal(err)
		}
		if len(fds) != 4 {
			t.Errorf("old %v: %d descriptors", old, len(fds))
		}
		if cwd, err := os.Readlink(fmt.Sprintf("/proc/%d/cwd", c.pid)); err != nil || cwd == spec.Cwd {
			t.Errorf("got working directory %s, %v", cwd, err)
		}
		if s, err := proc.ReadStat(c.pid); err != nil || s.Sid != c.pid || s.Ppid != os.Getpid() {
			t.Errorf("got %+v, %v; want a child that leads its session", s, err)
		}
		if _, err := os.Stat(spec.Cwd + "/ran"); err == nil {
			t.Error("the command ran")
		}
		c.sendGoAhead()
		if ready, failure := c.readHandshake(); !ready || failure != "" {
			t.Errorf("got %v, %q; want ready and no failure", ready, failure)
		}
		if ws := c.wait(); ws.ExitStatus() != 0 {
			t.Errorf("got %v, want exit status 0", ws)
		}
	}
}

// TestSignalsWhileWaiting checks that no Go signal handler runs in the child. A fatal signal
// takes effect only when the child unblocks signals, and other signals have no effect.
func TestSignalsWhileWaiting(t *testing.T) {
	for _, sig := range []syscall.Signal{syscall.SIGTERM, syscall.SIGUSR1, syscall.SIGSEGV, syscall.SIGPROF, syscall.SIGURG, syscall.SIGCHLD, syscall.SIGWINCH, 40} {
		spec := newTestSpec(t, "exit 7")
		c := forkPlan(t, newTestPlan(t, spec), -1, nil)
		c.waitBlocked()
		if err := syscall.Kill(c.pid, sig); err != nil {
			t.Fatal(err)
		}
		c.sendGoAhead()
		ready, failure := c.readHandshake()
		ws := c.wait()
		if failure != "" {
			t.Errorf("%v: got %q, want no failure", sig, failure)
		}
		switch sig {
		case syscall.SIGURG, syscall.SIGCHLD, syscall.SIGWINCH:
			if !ready || ws.ExitStatus() != 7 {
				t.Errorf("%v: ready %v, %x", sig, ready, ws)
			}
		default:
			if ready || !ws.Signaled() || ws.Signal() != sig {
				t.Errorf("%v: ready %v, %x", sig, ready, ws)
			}
		}
	}
}

// TestStoppedWhileWaiting checks that a stopped child resumes where it was.
func TestStoppedWhileWaiting(t *testing.T) {
	c := forkPlan(t, newTestPlan(t, newTestSpec(t, "exit 7")), -1, nil)
	c.waitBlocked()
	for range 3 {
		syscall.Kill(c.pid, syscall.SIGSTOP)
		c.waitState('T')
		syscall.Kill(c.pid, syscall.SIGCONT)
		c.waitState('S')
	}
	syscall.Kill(c.pid, syscall.SIGSTOP)
	c.waitState('T')
	c.sendGoAhead()
	syscall.Kill(c.pid, syscall.SIGCONT)
	if ready, failure := c.readHandshake(); !ready || failure != "" {
		t.Errorf("got %v, %q; want ready and no failure", ready, failure)
	}
	if ws := c.wait(); ws.ExitStatus() != 7 {
		t.Errorf("%x", ws)
	}
}

// TestForkLeavesParentUnchanged checks that the fork restores the parent's signal mask and leaves its
// ops unchanged, although the child changes counters in its copy.
func TestForkLeavesParentUnchanged(t *testing.T) {
	plan := newTestPlan(t, newTestSpec(t, "exit 0"))
	runtime.LockOSThread()
	const some = 1 << 39
	var before, mask unix.Sigset_t
	if err := unix.PthreadSigmask(unix.SIG_SETMASK, &unix.Sigset_t{Val: [16]uint64{some}}, &before); err != nil {
		t.Fatal(err)
	}
	var ops []op
	c := forkPlan(t, plan, -1, func(all []op) { ops = slices.Clone(all) })
	if err := unix.PthreadSigmask(unix.SIG_SETMASK, &before, &mask); err != nil || mask.Val[0] != some {
		t.Errorf("the mask is %x, %v", mask.Val[0], err)
	}
	c.sendGoAhead()
	c.readHandshake()
	if !slices.Equal(ops, plan.ops) {
		t.Error("the list has changed")
	}
}

// TestArenaSizes checks that a typical spec fits in the arena's reusable buffer, and that a larger
// one uses a mapping that is fully released.
func TestArenaSizes(t *testing.T) {
	for _, n := range []int{0, 1, 100, 1000, 5000, 9000} {
		spec := newTestSpec(t, "")
		spec.Args = []string{"sh", "-c", `[ "$V0" = v0 ] && [ "$NOTIFY_SOCKET" = /x/y ] && exit $(env | grep -c ^W)`}
		spec.Env = []string{"V0=v0", "PATH=" + strings.Repeat("/no/such/place:", 200) + "/bin"}
		for i := range n {
			spec.Env = append(spec.Env, "V"+strconv.Itoa(i)+"=v"+strconv.Itoa(i))
		}
		spec.Env = append(spec.Env, "NOTIFY_SOCKET=/wrong", "W1=", "W2=x")
		spec.Groups = make([]int, n)
		plan := newTestPlan(t, spec)
		c := forkPlanWithNotify(t, plan)
		c.sendGoAhead()
		if ready, failure := c.readHandshake(); !ready || failure != "" {
			t.Errorf("%d: got %v, %q; want ready and no failure", n, ready, failure)
		}
		if ws := c.wait(); ws.ExitStatus() != 2 {
			t.Errorf("%d: %x", n, ws)
		}
		mapped, at := len(plan.arena.buf) > smallArenaSize, uintptr(unsafe.Pointer(&plan.arena.buf[0]))
		if mapped != (n >= 1000) {
			t.Errorf("%d: mapped %v", n, mapped)
		}
		plan.Release()
		if _, _, e := syscall.RawSyscall(unix.SYS_MSYNC, at, 4096, unix.MS_ASYNC); (e == syscall.ENOMEM) != mapped {
			t.Errorf("%d: mapped %v, but msync returns %v", n, mapped, e)
		}
	}
	spec := newTestSpec(t, "")
	spec.Args, spec.Env = []string{"x"}, []string{"PATH=" + strings.Repeat("/a:", maxSearchPaths+1)}
	plan := newTestPlan(t, spec)
	if err := plan.buildOps(&ChildIO{Handshake: 10, Stdin: 4, Stdout: 5, Stderr: 6}); err == nil || !strings.Contains(err.Error(), `execute "x": PATH has too many`) {
		t.Errorf("too many names: %v", err)
	}
}

// forkPlanWithNotify is like forkPlan, with a notify socket and no supplementary groups.
func forkPlanWithNotify(t *testing.T, plan *Plan) *child {
	t.Helper()
	b := plan.arena.join("NOTIFY_SOCKET=", "/x/y")
	plan.envp[plan.notifyIndex] = stringAddr(sys.UnsafeString(b))
	return forkPlan(t, plan, -1, func(ops []op) {
		for i := range ops {
			if ops[i].nr == syscall.SYS_SETGROUPS { // the list has 9000 groups, to test that there is room for them
				ops[i].args[0] = 0
			}
		}
	})
}

// TestForkIntoCgroup checks that the child starts in the given cgroup.
func TestForkIntoCgroup(t *testing.T) {
	needs.Root(t)
	var mount string
	for _, path := range []string{"/sys/fs/cgroup", "/sys/fs/cgroup/unified"} {
		var fs unix.Statfs_t
		if unix.Statfs(path, &fs) == nil && fs.Type == unix.CGROUP2_SUPER_MAGIC {
			mount = path
		}
	}
	if mount == "" {
		t.Skip("needs: a mounted cgroup2")
	}
	_, own, err := cgroups.ParseCgroupFileUnified("/proc/self/cgroup")
	if err != nil {
		t.Fatal(err)
	}
	group := filepath.Join(mount, own, fmt.Sprintf("dewar-shim-test-%d", os.Getpid()))
	if err := os.Mkdir(group, 0o755); err != nil {
		t.Skip("needs: a cgroup2 that may be changed: " + err.Error())
	}
	defer wait.RemoveCgroup(t, group)
	fd, err := unix.Open(group, unix.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(fd)
	spec := newTestSpec(t, "exit 7")
	if _, _, e := syscall.RawSyscall(unix.SYS_CLONE3, 0, 0, 0); e == syscall.ENOSYS {
		t.Skip("needs: a kernel with clone3")
	}
	c := forkPlan(t, newTestPlan(t, spec), fd, nil)
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", c.pid))
	if err != nil || !strings.Contains(string(b), "0::"+strings.TrimPrefix(group, mount)+"\n") {
		t.Errorf("got cgroups %q, %v", b, err)
	}
	c.sendGoAhead()
	if ready, failure := c.readHandshake(); !ready || failure != "" {
		t.Errorf("got %v, %q; want ready and no failure", ready, failure)
	}
	if ws := c.wait(); ws.ExitStatus() != 7 {
		t.Errorf("%x", ws)
	}
	// If the group does not exist, the parent gets the error.
	plan := newTestPlan(t, spec)
	if err := plan.buildOps(&ChildIO{Handshake: 10, Stdin: 4, Stdout: 5, Stderr: 6}); err != nil {
		t.Fatal(err)
	}
	if pid, err := plan.fork(10, 0); err == nil {
		t.Errorf("forked %d into a descriptor that is not a cgroup", pid)
	}
}
