package evidence

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// testTimeout limits a collection that is not expected to time out.
const testTimeout = time.Minute

// hangEnv makes the test binary hang when it runs as the evidence child.
const hangEnv = "DEWAR_TEST_HANG"

// listenEnv makes the test binary listen on a port, print "up", and block.
const listenEnv = "DEWAR_TEST_LISTENS"

func TestMain(m *testing.M) {
	if port := os.Getenv(listenEnv); port != "" {
		_, err := net.Listen("tcp4", "0.0.0.0:"+port)
		fmt.Println("up", err)
		time.Sleep(time.Hour)
	}
	if len(os.Args) == 3 && os.Args[1] == ChildArgument {
		if os.Getenv(hangEnv) != "" {
			time.Sleep(time.Hour) // the runtime would report a deadlock
		}
		os.Exit(Main(os.Args[2]))
	}
	needs.QuickTests()
	os.Exit(m.Run())
}

// newTestCase returns the Case of a run with a real main process.
func newTestCase(t *testing.T, cmdline string) Case {
	t.Helper()
	c := Case{Dir: task.Dir(t.TempDir()), Run: task.RunID{Process: "web", Run: 3}, Trigger: StopTimeout, Reason: "it hangs", UID: os.Geteuid()}
	for _, dir := range []string{c.Dir.Run(c.Run), c.Dir.Logs(c.Run)} {
		if err := os.MkdirAll(dir, 0o711); err != nil {
			t.Fatal(err)
		}
	}
	cmd := exec.Command("/bin/bash", "-c", cmdline)
	cmd.Dir = c.Dir.Sandbox()
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // it may have ended already
		_ = cmd.Wait()
	})
	if _, err := io.ReadFull(out, make([]byte, 3)); err != nil {
		t.Fatal("the command did not print \"up\"", err)
	}
	s, err := proc.ReadStat(cmd.Process.Pid)
	if err != nil {
		t.Fatal(err)
	}
	c.Pid, c.Start = s.Pid, s.Start
	return c
}

// collectWithin collects evidence and fails the test if that takes longer than limit.
func collectWithin(t *testing.T, limit time.Duration, c Case) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	start := time.Now()
	err := Collect(ctx, c)
	if elapsed := time.Since(start); elapsed > limit+10*time.Second {
		t.Errorf("Collect took %s with a timeout of %s", elapsed, limit)
	}
	return err
}

func (c Case) file(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(string(c.Dir), c.Run.EvidenceDir(string(c.Trigger)), name))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		t.Fatal(err)
	}
	return string(text)
}

func (c Case) log(t *testing.T, stream, text string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(c.Dir.Logs(c.Run), stream), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// The bundle shows the state of a run: its processes, where each of them waits, what they
// have open, and their output. It has no environments.
func TestCollect(t *testing.T) {
	t.Setenv("SECRET", "verysecret")
	c := newTestCase(t, "exec 7>witness; sleep 1000 & until grep -q sleep /proc/$!/comm; do :; done; echo up; exec sleep 1001")
	for end := time.Now().Add(10 * time.Second); readComm(procDir(c.Pid)) != "sleep" && time.Now().Before(end); {
		runtime.Gosched()
	}
	c.log(t, "stdout", "the last of stdout\n")
	c.CheckResults = []byte(`[{"outcome":"fail"}]`)
	c.Capture = func(_ context.Context, w io.Writer) error {
		fmt.Fprintln(w, "captured")
		c.log(t, "stdout", "the last of stdout\nand what was said when asked\n")
		return errors.New("exit status 3")
	}
	if err := collectWithin(t, testTimeout, c); err != nil {
		t.Fatal(err)
	}
	for name, wants := range map[string][]string{
		"reason.txt":   {"run 3 of web: it hangs\n", "environment variables", "missing: the capture command: exit status 3\n"},
		"answers.json": {`[{"outcome":"fail"}]`},
		"groups.txt":   {"MemAvailable"},
		"stdout.tail":  {"the last of stdout\n", "and what was said when asked\n"},
		"capture.txt":  {"captured\n"},
		"procs.txt": {fmt.Sprintf("== process %d (sleep)", c.Pid), "fd 7 -> " + c.Dir.Sandbox() + "/witness\n", "Max open files",
			"nanosleep"},
		"cmdlines.txt": {fmt.Sprintf("%d: sleep 1001\n", c.Pid), ": sleep 1000\n"},
	} {
		for _, want := range wants {
			if got := c.file(t, name); !strings.Contains(got, want) {
				t.Errorf("%s lacks %q:\n%s", name, want, got)
			}
		}
	}
	if os.Geteuid() == 0 && !strings.Contains(c.file(t, "procs.txt"), "[<0>]") {
		t.Error("the kernel stack is missing")
	}
	if entries, err := os.ReadDir(filepath.Dir(filepath.Join(string(c.Dir), c.Run.EvidenceDir(string(c.Trigger))))); err != nil || len(entries) != 1 {
		t.Errorf("unexpected files next to the bundle: %v, %v", entries, err)
	}
	out, err := exec.Command("grep", "-r", "verysecret", string(c.Dir)).CombinedOutput()
	if err == nil {
		t.Errorf("the bundle contains a secret: %s", out)
	}
}

// A listening socket is shown with the number of connections that wait to be accepted.
func TestCollectSockets(t *testing.T) {
	c := newTestCase(t, "echo up; exec sleep 1000")
	c.Pid, c.Start = os.Getpid(), 0
	s, err := proc.ReadStat(c.Pid)
	if err != nil {
		t.Fatal(err)
	}
	c.Start = s.Start
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for range 2 {
		conn, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
	}
	if err := collectWithin(t, testTimeout, c); err != nil {
		t.Fatal(err)
	}
	shown := ""
	for line := range strings.Lines(c.file(t, "sockets.txt")) {
		if strings.Contains(line, "LISTEN") && strings.Contains(line, l.Addr().String()) {
			shown = line
		}
	}
	if f := strings.Fields(shown); len(f) != 7 || f[4] != "2" || !strings.HasPrefix(f[6], fmt.Sprint(c.Pid, ":fd")) {
		t.Errorf("want a listener with two pending connections: %q", shown)
	}
}

// The sockets of a process in another network namespace are shown too. A run with isolation
// has such processes, while its main process is outside.
func TestCollectSocketsInOtherNamespaces(t *testing.T) {
	needs.Root(t)
	unshare := needs.Program(t, "unshare")
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	c := newTestCase(t, fmt.Sprintf("%s=7171 %s -n '%s' & wait", listenEnv, unshare, self))
	if err := collectWithin(t, testTimeout, c); err != nil {
		t.Fatal(err)
	}
	if text := c.file(t, "sockets.txt"); !strings.Contains(text, " 0.0.0.0:7171 ") {
		t.Errorf("the listener is missing:\n%s", text)
	}
}

// Huge logs do not make a huge bundle, and their tails are included.
func TestCollectHugeLogs(t *testing.T) {
	c := newTestCase(t, "echo up; exec sleep 1000")
	for _, stream := range []string{"stdout", "stderr"} {
		c.log(t, stream, "the end")
		f, err := os.OpenFile(filepath.Join(c.Dir.Logs(c.Run), stream), os.O_WRONLY, 0)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := f.WriteAt([]byte("the end of "+stream), 200<<20); err != nil {
			t.Fatal(err)
		}
		if err := f.Close(); err != nil {
			t.Fatal(err)
		}
	}
	c.CheckResults = make([]byte, 1<<20)
	c.Capture = func(ctx context.Context, w io.Writer) error {
		if deadline, _ := ctx.Deadline(); time.Until(deadline) > testTimeout-testTimeout/10 {
			t.Error("an endless capture command would leave no time to read the logs")
		}
		for range 20 {
			if _, err := w.Write(make([]byte, 1<<20)); err != nil {
				return err
			}
		}
		return context.DeadlineExceeded
	}
	if err := collectWithin(t, testTimeout, c); err != nil {
		t.Fatal(err)
	}
	total := int64(0)
	err := filepath.WalkDir(filepath.Join(string(c.Dir), c.Run.EvidenceDir(string(c.Trigger))), func(_ string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		info, err := d.Info()
		if err == nil {
			total += info.Size()
		}
		return err
	})
	if err != nil {
		t.Fatalf("measure the evidence: %v", err)
	}
	if total < 2<<20 || total > 5e6 {
		t.Errorf("the evidence has %d bytes, want %d to 5000000", total, 2<<20)
	}
	for _, stream := range []string{"stdout", "stderr"} {
		if !strings.HasSuffix(c.file(t, stream+".tail"), "the end of "+stream) {
			t.Errorf("%s lacks the end of the log", stream)
		}
	}
	if !strings.HasSuffix(c.file(t, "capture.txt"), truncationMarker) {
		t.Error("the capture command's output was not truncated")
	}
}

// A blocked child does not delay the bundle, which contains everything that does not depend on
// the child.
func TestCollectTimesOut(t *testing.T) {
	needs.Time(t)
	c := newTestCase(t, "echo up; exec sleep 1000")
	t.Setenv(hangEnv, "1")
	if err := collectWithin(t, time.Second, c); err != nil {
		t.Fatal(err)
	}
	if got := c.file(t, "reason.txt"); !strings.Contains(got, "missing: some process and log data: timed out") {
		t.Errorf("reason.txt: %s", got)
	}
	if c.file(t, "groups.txt") == "" {
		t.Error("the cgroup statistics are missing")
	}
}

// A link that the user has put in the place of a log, or of a directory above it, is not
// followed. Nor can the user write to the bundle.
func TestCollectHostileFiles(t *testing.T) {
	needs.Root(t)
	const user = 12345
	c := newTestCase(t, "echo up; exec sleep 1000")
	c.UID = user
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte("rootsecret"), 0o600); err != nil {
		t.Fatal(err)
	}
	logs := c.Dir.Logs(c.Run)
	if err := errors.Join(os.Symlink(secret, filepath.Join(logs, "stdout")), syscall.Mkfifo(filepath.Join(logs, "stderr"), 0o666)); err != nil {
		t.Fatal(err)
	}
	if err := collectWithin(t, testTimeout, c); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("grep", "-r", "rootsecret", string(c.Dir.Runs())).CombinedOutput(); err == nil {
		t.Errorf("the forbidden file was read: %s", out)
	}
	if got := c.file(t, "reason.txt"); !strings.Contains(got, "missing: std") {
		t.Errorf("the missing data is not reported: %s", got)
	}
	bundle := filepath.Join(string(c.Dir), c.Run.EvidenceDir(string(c.Trigger)))
	if err := os.Chmod(filepath.Dir(string(c.Dir)), 0o711); err != nil { // other users cannot enter the test's own directory
		t.Fatal(err)
	}
	as := func(uid uint32, command string) error {
		cmd := exec.Command("/bin/sh", "-c", command)
		cmd.Dir = bundle
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uid, Gid: uid}}
		return cmd.Run()
	}
	if err := as(user, "cat reason.txt && ls && ls .."); err != nil {
		t.Errorf("the user cannot read the bundle: %v", err)
	}
	for uid, command := range map[uint32]string{user: "echo x >> reason.txt || rm reason.txt || touch new || mv ../stop-timeout ../x", user + 1: "cat reason.txt || ls"} {
		if as(uid, command) == nil {
			t.Errorf("uid %d was allowed to run one of: %s", uid, command)
		}
	}
}

// On a full disk, no bundle or partial bundle is left.
func TestCollectOnFullDisk(t *testing.T) {
	needs.Root(t)
	c := newTestCase(t, "echo up; exec sleep 1000")
	runs := c.Dir.Run(c.Run)
	if err := unix.Mount("small", string(c.Dir), "tmpfs", 0, "size=8m,mode=711"); err != nil {
		t.Skipf("%sa mount: %v", needs.Prefix, err)
	}
	t.Cleanup(func() {
		if err := unix.Unmount(string(c.Dir), unix.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	if err := os.MkdirAll(runs, 0o711); err != nil {
		t.Fatal(err)
	}
	err := collectWithin(t, testTimeout, c)
	if !errors.Is(err, ErrNoSpace) {
		t.Errorf("unexpected error: %v", err)
	}
	if entries, err := os.ReadDir(runs); err != nil || len(entries) != 0 {
		t.Errorf("leftover files: %v, %v", entries, err)
	}
}
