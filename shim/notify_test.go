package shim_test

import (
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// withNotifier installs the ./notify helper and returns a spec change that gives a run a notify
// socket.
func (f *fixture) withNotifier() func(*protocol.Spec) {
	f.t.Helper()
	exe, err := os.Executable()
	if err != nil {
		f.t.Fatal(err)
	}
	if err := os.Symlink(exe, filepath.Join(f.dir.Sandbox(), "notify")); err != nil {
		f.t.Fatal(err)
	}
	return func(s *protocol.Spec) { s.Notify, s.Watchdog = true, true }
}

// spawnAfterStart is like spawn, but the script begins only after the shim has reported the start.
// An earlier message to the notify socket is part of that report, and has no event of its own.
func (f *fixture) spawnAfterStart(process, script string, change func(*protocol.Spec)) task.RunID {
	f.t.Helper()
	id := f.spawn(process, "until [ -e started ]; do sleep 0.01; done; "+script, change)
	f.waitEvent(protocol.EventStarted, id)
	if err := os.WriteFile(filepath.Join(f.dir.Sandbox(), "started"), nil, 0o644); err != nil {
		f.t.Fatal(err)
	}
	return id
}

// TestNotifyDirRemoved checks that the next run gets a socket after the directory was
// removed.
func TestNotifyDirRemoved(t *testing.T) {
	f := start(t)
	notify := f.withNotifier()
	id := f.spawnAfterStart("early", "echo $NOTIFY_SOCKET; ./notify READY=1; sleep 1000", notify)
	f.waitEvent(protocol.EventReady, id)
	lost := filepath.Dir(strings.TrimSpace(f.log(id, "stdout")))
	if filepath.Base(filepath.Dir(lost)) != "dewar" && !strings.HasPrefix(lost, "/tmp/dewar-") {
		t.Fatalf("the socket is in %q", lost)
	}
	if err := os.RemoveAll(lost); err != nil {
		t.Fatal(err)
	}
	if s := f.waitEnded(f.spawn("late", "./notify READY=1", notify)); !s.Ready || s.Exit != 0 {
		t.Errorf("got %+v, want ready and exit status 0", s)
	}
	if s := f.status(id); s.State != protocol.Running {
		t.Errorf("got %+v, want a running process", s)
	}
}

// TestNotifyAfterSharedSocket checks that a run gets its socket after one with a longer path, as a process
// of the host does after one with an image.
func TestNotifyAfterSharedSocket(t *testing.T) {
	f := start(t)
	notify := f.withNotifier()
	f.waitEnded(f.spawn("image", "true", func(s *protocol.Spec) {
		notify(s)
		s.NotifyShared = true
	}))
	if s := f.waitEnded(f.spawn("host", "./notify READY=1", notify)); !s.Ready || s.Exit != 0 {
		t.Errorf("got %+v, want ready and exit status 0", s)
	}
}

// blockNotifyDirs puts files where the shim would create its notify directories.
func blockNotifyDirs(t *testing.T, dir string) {
	t.Helper()
	for _, place := range protocol.NotifyDirs(dir, os.Getuid(), os.Getenv("XDG_RUNTIME_DIR")) {
		if err := os.MkdirAll(filepath.Dir(place), 0o711); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(place, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { os.Remove(place) }) // usually KillOrphans has removed it already
	}
}

// TestNotifyDirFallback checks that the shim falls back to a directory with a random name.
func TestNotifyDirFallback(t *testing.T) {
	dir := newDir(t)
	blockNotifyDirs(t, string(dir))
	f := startIn(t, dir)
	id := f.spawnAfterStart("p", "echo $NOTIFY_SOCKET; ./notify READY=1; sleep 1000", f.withNotifier())
	f.waitEvent(protocol.EventReady, id)
	place := filepath.Dir(strings.TrimSpace(f.log(id, "stdout")))
	if !strings.HasPrefix(place, protocol.NotifyFallbackPrefix(string(dir))) {
		t.Fatalf("the socket is in %q", place)
	}
	if info, err := os.Stat(place); err != nil || info.Mode().Perm() != 0o711 {
		t.Errorf("got %v, %v; want mode 0711", info, err)
	}
	if err := f.cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	f.cmd.Wait()
	f.killOrphans()
	if exists(place) {
		t.Errorf("%s is left after the shim's death", place)
	}
}

// withScript lets a shell prepare the shim's file systems, in a mount namespace of its own.
func withScript(script string) option {
	return func(c *exec.Cmd) {
		c.Args = append([]string{"unshare", "-m", "/bin/bash", "-ec", script + "\nexec -a dewar-shim \"$0\" \"$@\"", c.Path}, c.Args[1:]...)
		c.Path = "/usr/bin/unshare"
	}
}

// TestNoNotifySocket checks that a run starts without a socket if none can be created.
func TestNoNotifySocket(t *testing.T) {
	needs.Root(t)
	dir := newDir(t)
	blockNotifyDirs(t, string(dir))
	f := startIn(t, dir, withScript("mount --bind /tmp /tmp; mount --bind "+string(dir)+" "+string(dir)+
		"; mount -o remount,ro,bind /tmp; cd "+string(dir)))
	for _, name := range []string{"p", "q"} {
		id := f.spawn(name, "echo socket=$NOTIFY_SOCKET; exit 5", func(s *protocol.Spec) { s.Notify = true })
		if s := f.waitEnded(id); s.Exit != 5 || s.Ready {
			t.Errorf("got %+v, want not ready and exit status 5", s)
		}
		if got := f.log(id, "stdout"); got != "socket=\n" {
			t.Errorf("got output %q, want an empty socket", got)
		}
	}
	output, err := os.ReadFile(dir.Console())
	if err != nil || strings.Count(string(output), "without a notify socket") != 1 {
		t.Errorf("got console %q, %v; want exactly one warning", output, err)
	}
}

// TestReadyAfterLongStatus checks that READY=1 is recognized after a long STATUS in the same
// message.
func TestReadyAfterLongStatus(t *testing.T) {
	f := start(t)
	id := f.spawnAfterStart("p", "./notify STATUS=$(printf %07000d 0) READY=1; sleep 1000", f.withNotifier())
	f.waitEvent(protocol.EventReady, id)
}

// TestWatchdog checks that the time of each WATCHDOG=1 is recorded, without a supervisor or a
// notification.
func TestWatchdog(t *testing.T) {
	f := start(t)
	before := proc.BootTime()
	id := f.spawnAfterStart("p", "./notify WATCHDOG=1 READY=1; read x < go; ./notify STATUS=fine WATCHDOG=1; ./notify READY=1; sleep 1000", func(s *protocol.Spec) {
		f.withNotifier()(s)
		if err := syscall.Mkfifo(filepath.Join(f.dir.Sandbox(), "go"), 0o666); err != nil {
			t.Fatal(err)
		}
	})
	f.waitEvent(protocol.EventReady, id)
	first := f.waitWatchdog(id, 0)
	if first < before || first > proc.BootTime() {
		t.Errorf("%d is not between %d and now", first, before)
	}
	if err := os.WriteFile(filepath.Join(f.dir.Sandbox(), "go"), []byte("\n"), 0); err != nil {
		t.Fatal(err)
	}
	if second := f.waitWatchdog(id, first); second <= first || second > proc.BootTime() {
		t.Errorf("%d after %d", second, first)
	}
	info, err := os.Stat(filepath.Join(f.dir.Run(id), protocol.WatchdogName))
	if err != nil || info.Mode().Perm()&0o022 != 0 {
		t.Errorf("got %v, %v; want no write access for group or others", info, err)
	}
}

// waitWatchdog waits for a WATCHDOG=1 later than after, and returns its time.
func (f *fixture) waitWatchdog(id task.RunID, after int64) int64 {
	f.t.Helper()
	var w protocol.Watchdog
	waitFor(f.t, "WATCHDOG=1 from "+id.String(), func() bool {
		var err error
		if w, err = protocol.ReadWatchdog(f.dir.Run(id)); err != nil {
			f.t.Fatal(err)
		}
		return w.At > after
	})
	return w.At
}

// TestExtendTimeout checks that a timeout extension sends a notification and never shortens the
// deadline.
func TestExtendTimeout(t *testing.T) {
	f := start(t)
	before := proc.BootTime()
	id := f.spawnAfterStart("p", "./notify EXTEND_TIMEOUT_USEC=x; ./notify EXTEND_TIMEOUT_USEC=60000000; until [ -e go ]; do sleep 0.01; done; ./notify EXTEND_TIMEOUT_USEC=1; ./notify EXTEND_TIMEOUT_USEC=99999999999999999; sleep 1000", f.withNotifier())
	f.waitEvent(protocol.EventReady, id)
	if s := f.status(id); s.Ready || s.Extended < before+int64(time.Minute) {
		t.Errorf("got %+v, want not ready and extended by a minute", s)
	}
	// Without this gate, both extensions could be reported in one notification.
	if err := os.WriteFile(filepath.Join(f.dir.Sandbox(), "go"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	f.waitEvent(protocol.EventReady, id)
	if s := f.status(id); s.Extended < before+int64(50*365*24*time.Hour) {
		t.Errorf("got %+v, want an extension of at least 50 years", s)
	}
}

// sendNotify sends lines to $NOTIFY_SOCKET as one message.
func sendNotify(lines []string) {
	c, err := net.Dial("unixgram", os.Getenv("NOTIFY_SOCKET"))
	if err == nil {
		_, err = io.WriteString(c, strings.Join(lines, "\n"))
	}
	if err != nil {
		os.Stderr.WriteString(err.Error())
		os.Exit(1)
	}
}

// TestNotify checks that a run can send READY=1 on its own socket.
func TestNotify(t *testing.T) {
	f := start(t)
	f.linkHelper("notify")
	notify := func(s *protocol.Spec) { s.Notify = true; s.Env = append(s.Env, "NOTIFY_SOCKET=/the/wrong/one") }
	id := f.spawnAfterStart("late", "./notify STATUS=x READY=1 Y=z; sleep 1000", notify)
	f.waitEvent(protocol.EventReady, id)
	if s := f.status(id); !s.Ready || s.State != protocol.Running {
		t.Errorf("got %+v, want ready and running", s)
	}
	// The last message of a run that ends at once is read too.
	if s := f.waitEnded(f.spawn("brief", "./notify READY=1", notify)); !s.Ready || s.Exit != 0 {
		t.Errorf("got %+v, want ready and exit status 0", s)
	}
	if s := f.waitEnded(f.spawn("not", "./notify READY=0 XREADY=1 READY=11", notify)); s.Ready || s.Exit != 0 {
		t.Errorf("got %+v, want not ready and exit status 0", s)
	}
	id = f.spawn("where", "echo $NOTIFY_SOCKET; ls -l $NOTIFY_SOCKET | cut -c1-10", notify)
	f.waitEnded(id)
	out := strings.Fields(f.log(id, "stdout"))
	if len(out) != 2 || len(out[0]) > 60 || out[1] != "srw-------" {
		t.Fatalf("got %q, want a short path and mode srw-------", out)
	}
	if exists(out[0]) {
		t.Error("the socket is still there")
	}
}
