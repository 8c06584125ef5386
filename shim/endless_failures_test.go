package shim_test

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
)

// TestMemoryLevelsOff repeats each failure that a shim can meet without end. After a warm-up,
// twice as many failures again must not raise the shim's peak memory.
func TestMemoryLevelsOff(t *testing.T) {
	needs.FullCheck(t)
	needs.Time(t)
	// In kB. The runtime's tables grow by up to this much during the first ten collections, which
	// the warm-up may not cover. A shim that never collects grows by twice as much or more.
	const maxGrowth = 1100
	for _, c := range []struct {
		name  string
		setUp func(*testing.T) (f *fixture, fail func())
	}{
		{"full disk", printToFullDisk},
		{"blocked log directory", printToBlockedDirectory},
		{"closed console", printToClosedConsole},
		{"missing spec", startWithoutSpec},
		{"missing command", startMissingCommand},
		{"crashing supervisor", crashSupervisor},
		{"invalid requests", sendInvalidRequests},
		{"invalid notifications", sendInvalidNotifications},
	} {
		t.Run(c.name, func(t *testing.T) {
			f, fail := c.setUp(t)
			peakMemory := func(rounds int) (peak int) {
				for range rounds {
					fail()
					private, _ := mustReadMemory(t, f.cmd.Process.Pid)
					peak = max(peak, private)
				}
				return peak
			}
			rounds := soak.Promised(t, 300, 10_000)
			early := peakMemory(rounds)
			late := peakMemory(2 * rounds)
			t.Logf("private memory peaked at %d kB in %d rounds, and at %d kB in %d more", early, rounds, late, 2*rounds)
			if late > early+maxGrowth {
				t.Errorf("private memory grew by %d kB, want at most %d", late-early, maxGrowth)
			}
		})
	}
}

func printToFullDisk(t *testing.T) (*fixture, func()) {
	f := startIn(t, newSmallDir(t, "tmpfs"), withBinary(t))
	printLines := f.startLosingOutput(withDest("file"))
	fillDisk(t, f.dir)
	return f, printLines
}

func printToBlockedDirectory(t *testing.T) (*fixture, func()) {
	f := start(t, withBinary(t))
	printLines := f.startLosingOutput(withDest("file"))
	logs := f.dir.Sandbox() + "/.logs"
	if err := os.RemoveAll(logs); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(logs, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	printLines()
	waitFor(t, "the shim to read the pipes again", func() bool { return f.status(run("p0", 0)).Dropped > 0 })
	return f, printLines
}

func printToClosedConsole(t *testing.T) (*fixture, func()) {
	readEnd, console, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	readEnd.Close()
	defer console.Close()
	f := start(t, withBinary(t), withStdout(console))
	return f, f.startLosingOutput(withDest("console"))
}

// startLosingOutput starts runs, and returns a function that prints a line in the name of each and
// waits for the shim. At the end of the test, each run must have lost output.
func (f *fixture) startLosingOutput(change func(*protocol.Spec)) (printLines func()) {
	const runs = 24 // the shim waits between reads of one pipe, so a single run would be slow
	var pipes []*os.File
	for i := range runs {
		id := f.spawn("p"+itoa(i), "", withArgs("/bin/sleep", "1000"), change)
		f.waitEvent(protocol.EventStarted, id)
		pipe, err := os.OpenFile(fmt.Sprintf("/proc/%d/fd/1", f.status(id).Pid), os.O_WRONLY, 0)
		if err != nil {
			f.t.Fatal(err)
		}
		pipes = append(pipes, pipe)
		f.t.Cleanup(func() {
			pipe.Close()
			f.checkLostOutput(id)
		})
	}
	return func() {
		for _, pipe := range pipes {
			if _, err := pipe.WriteString("GET /index.html 200\n"); err != nil {
				f.t.Fatal(err)
			}
		}
		f.roundTrip()
	}
}

// checkLostOutput kills a run, and checks that it has dropped output.
func (f *fixture) checkLostOutput(id task.RunID) {
	if err := f.conn.Do(client.Kill(id)); err != nil {
		f.t.Fatal(err)
	}
	if f.waitEnded(id).Dropped == 0 {
		f.t.Errorf("run %v dropped no output, so the shim has not met the failure", id)
	}
}

// roundTrip waits for one iteration of the shim's loop, with a request that has no effect.
func (f *fixture) roundTrip() {
	if err := f.conn.Do(client.Seen(run("none", 0))); err != nil {
		f.t.Fatal(err)
	}
}

func startWithoutSpec(t *testing.T) (*fixture, func()) {
	f := start(t, withBinary(t))
	return f, func() {
		for n := range 15 {
			if f.conn.Do(client.Spawn(run(strings.Repeat("p", 200), n))) == nil {
				t.Fatal("a run without a spec was started")
			}
		}
	}
}

func startMissingCommand(t *testing.T) (*fixture, func()) {
	f := start(t, withBinary(t))
	return f, func() {
		id := f.spawn("p", "", withArgs(strings.Repeat("/missing", 200)))
		if s := f.waitEnded(id); s.Error == "" {
			t.Fatalf("got status %+v, want a failed start", s)
		}
		if err := errors.Join(f.conn.Do(client.Seen(id)), os.RemoveAll(f.dir.Run(id))); err != nil {
			t.Fatal(err)
		}
	}
}

// crashSupervisor uses a supervisor that writes one byte to a FIFO and exits.
func crashSupervisor(t *testing.T) (*fixture, func()) {
	path := t.TempDir() + "/starts"
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	starts, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { starts.Close() })
	f := start(t, withBinary(t), withEnv("DEWAR_BRAIN_RETRY=1us"), withSupervisor("/bin/sh", "-c", `echo >"$0"; exit 3`, path))
	return f, func() {
		starts.SetReadDeadline(time.Now().Add(waitTimeout))
		if _, err := starts.Read(make([]byte, 1)); err != nil {
			t.Fatalf("wait for the next supervisor: %v", err)
		}
	}
}

// sendInvalidRequests ends each connection with an invalid frame, after which the shim closes it.
func sendInvalidRequests(t *testing.T) (*fixture, func()) {
	f := start(t, withBinary(t))
	requests := protocol.AppendFrame(nil, "unknown")
	requests = protocol.AppendFrame(requests, protocol.RequestKill, "runs/none/0")
	requests = protocol.AppendFrame(requests, protocol.RequestSpawn, strings.Repeat("x", 1000))
	requests = append(requests, "not a frame"...)
	return f, func() {
		c := f.dialRaw()
		defer c.Close()
		if _, err := c.Write(requests); err != nil {
			t.Fatal(err)
		}
		rejected := 0
		for _, frame := range readFrames(t, c, 100) {
			if frame[0] == protocol.FrameRejected {
				rejected++
			}
		}
		if rejected != 4 {
			t.Fatalf("the shim rejected %d requests, want 4", rejected)
		}
	}
}

func sendInvalidNotifications(t *testing.T) (*fixture, func()) {
	f := start(t, withBinary(t))
	id := f.spawn("p", "echo $NOTIFY_SOCKET; exec sleep 1000", func(s *protocol.Spec) { s.Notify = true })
	waitFor(t, "the path of the socket", func() bool { return f.log(id, "stdout") != "" })
	socket, err := net.Dial("unixgram", strings.TrimSpace(f.log(id, "stdout")))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { socket.Close() })
	return f, func() {
		if _, err := io.WriteString(socket, strings.Repeat("EXTEND_TIMEOUT_USEC=soon\n", 100)); err != nil {
			t.Fatal(err)
		}
		f.roundTrip()
	}
}
