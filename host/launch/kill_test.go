package launch

import (
	"context"
	"errors"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/test/support/needs"
)

func stopRequest(grace time.Duration, after time.Duration) taskdir.StopRequest {
	return taskdir.StopRequest{Grace: grace, By: "a test", Reason: "because", At: testTime.Add(after)}
}

func readShutdownFile(t *testing.T, dir task.Dir) string {
	t.Helper()
	text, err := os.ReadFile(dir.Shutdown())
	if err != nil {
		t.Fatal(err)
	}
	return strings.ReplaceAll(string(text), "\x00", "\n")
}

func TestShutdown(t *testing.T) {
	dir, err := CreateDir(t.TempDir(), newLaunch("t"), addNothing)
	if err != nil {
		t.Fatal(err)
	}
	steps := []struct {
		request taskdir.StopRequest
		want    string // the resulting grace
	}{
		{stopRequest(30*time.Second, 0), "grace=30\n"},
		{stopRequest(time.Minute, time.Second), "grace=30\n"},     // later: the first is kept
		{stopRequest(1500*time.Millisecond, 0), "grace=1.5\n"},    // earlier
		{stopRequest(1500*time.Millisecond, time.Second), "=1.5"}, // the same grace, but a later time
		{stopRequest(0, 0), "grace=0\n"},
	}
	for _, s := range steps {
		if err := Shutdown(dir, s.request); err != nil {
			t.Fatal(err)
		}
		if got := readShutdownFile(t, dir); !strings.Contains(got, s.want) || !strings.Contains(got, "by=a test\nreason=because\nwall=") {
			t.Errorf("after request %v, the file contains %q", s.request, got)
		}
	}
	for _, bad := range []string{"", "garbage", "grace=x\x00wall=1\x00", "grace=1\x00"} {
		if err := os.WriteFile(dir.Shutdown(), []byte(bad), 0o640); err != nil {
			t.Fatal(err)
		}
		if err := Shutdown(dir, stopRequest(time.Hour, 0)); err != nil || !strings.HasPrefix(readShutdownFile(t, dir), "grace=3600\n") {
			t.Errorf("after overwriting %q: %v, %q", bad, err, readShutdownFile(t, dir))
		}
	}
}

func TestShutdownSignalsShim(t *testing.T) {
	dir, err := CreateDir(t.TempDir(), newLaunch("t"), addNothing)
	if err != nil {
		t.Fatal(err)
	}
	checkShutdownSignalsShim(t, dir)
}

func TestShutdownSignalsShimWhenWriteFails(t *testing.T) {
	dir, err := CreateDir(t.TempDir(), newLaunch("t"), addNothing)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(dir.Shutdown(), 0o711); err != nil {
		t.Fatal(err)
	}
	if err := Shutdown(dir, stopRequest(0, 0)); err == nil || !strings.Contains(err.Error(), "is a directory") {
		t.Errorf("without a shim: %v", err)
	}
	checkShutdownSignalsShim(t, dir)
}

// checkShutdownSignalsShim checks that Shutdown sends SIGTERM to the holder of the shim lock.
func checkShutdownSignalsShim(t *testing.T, dir task.Dir) {
	t.Helper()
	cmd, _ := startLockHolder(t, dir.ShimLock())
	if err := Shutdown(dir, stopRequest(0, 0)); err != nil {
		t.Error(err)
	}
	var exit *exec.ExitError
	timer := time.AfterFunc(20*time.Second, func() { cmd.Process.Kill() })
	defer timer.Stop()
	if err := cmd.Wait(); !errors.As(err, &exit) || exit.Sys().(syscall.WaitStatus).Signal() != syscall.SIGTERM {
		t.Errorf("lock holder exited with %v, want SIGTERM", err)
	}
}

var errFinished = errors.New("it has finished")

// serveControlSocket serves a task's control socket, sending the same response to every
// request.
func serveControlSocket(t *testing.T, dir task.Dir, response string) {
	t.Helper()
	address, release, err := control.Address(dir)
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("unix", address)
	if err != nil {
		t.Fatal(err)
	}
	l.(*net.UnixListener).SetUnlinkOnClose(false)
	if err := release(); err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			c.Read(make([]byte, 4096))
			c.Write([]byte(response))
			c.Close()
		}
	}()
	t.Cleanup(func() { l.Close(); <-done })
}

func TestKill(t *testing.T) {
	needs.Repeat(t, needs.InOtherGuests)
	noop := func() error { return nil }
	for _, test := range []struct {
		name      string
		response  string // the supervisor's response; empty for no supervisor
		wake      func() error
		delivered bool
		want      string
		stored    bool
	}{
		{"supervisor responds", "HTTP/1.0 200 OK\r\n\r\n{}", noop, true, "", false},
		{"supervisor rejects", "HTTP/1.0 403 no\r\n\r\n{\"error\":\"you may not\"}", noop, false, "you may not", false},
		{"supervisor dies", "HT", noop, false, "", true},
		{"no supervisor", "", noop, false, "", true},
		{"it has finished", "", func() error { return errFinished }, false, "it has finished", false},
	} {
		t.Run(test.name, func(t *testing.T) {
			dir, err := CreateDir(t.TempDir(), newLaunch("t"), addNothing)
			if err != nil {
				t.Fatal(err)
			}
			if test.response != "" {
				serveControlSocket(t, dir, test.response)
			}
			timeout := 30 * time.Second
			if test.stored { // the only cases in which the timeout may expire
				timeout = 50 * time.Millisecond
			}
			delivered, err := Kill(context.Background(), dir, stopRequest(0, 0), timeout, test.wake)
			gotErr := ""
			if err != nil {
				gotErr = err.Error()
			}
			if delivered != test.delivered || gotErr != test.want {
				t.Errorf("Kill = %v, %q; want %v, %q", delivered, gotErr, test.delivered, test.want)
			}
			if _, err := os.Stat(dir.Shutdown()); (err == nil) != test.stored {
				t.Errorf("stat the stored request: %v", err)
			}
		})
	}
}

func TestCallWaitsForSupervisor(t *testing.T) {
	dir, err := CreateDir(t.TempDir(), newLaunch("t"), addNothing)
	if err != nil {
		t.Fatal(err)
	}
	woken := 0
	err = Call(context.Background(), dir, control.PathStop, control.Process{Process: "p"}, nil, func() error {
		woken++
		serveControlSocket(t, dir, "HTTP/1.0 200 OK\r\n\r\n{}")
		return nil
	})
	if err != nil || woken != 1 {
		t.Errorf("wake was called %d times, want 1; error: %v", woken, err)
	}
}

func TestCallTimesOut(t *testing.T) {
	dir, err := CreateDir(t.TempDir(), newLaunch("t"), addNothing)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Millisecond)
	defer cancel()
	if err := Call(ctx, dir, control.PathStop, control.Process{}, nil, func() error { return nil }); !errors.Is(err, control.ErrNoSupervisor) {
		t.Errorf("without a supervisor: %v", err)
	}
}

// blockOnStdin runs in the child process of holdLock. It restores the default SIGTERM action.
func blockOnStdin() {
	signal.Reset(syscall.SIGTERM)
	os.Stdin.Read(make([]byte, 1))
}
