package shim_test

import (
	"bytes"
	"errors"
	"net"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

func itoa(n int) string { return strconv.Itoa(n) }

// rawConn is a raw connection that can send anything.
type rawConn struct {
	net.Conn
	buf []byte
}

func (f *fixture) dialRaw() *rawConn {
	f.t.Helper()
	d, err := os.Open(string(f.dir))
	if err != nil {
		f.t.Fatal(err)
	}
	defer d.Close()
	c, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: "/proc/self/fd/" + itoa(int(d.Fd())) + "/shim.sock", Net: "unix"})
	if err != nil {
		f.t.Fatal(err)
	}
	f.t.Cleanup(func() { c.Close() })
	return &rawConn{Conn: c}
}

// readFrames reads n frames, or fewer if the shim closes the connection.
func readFrames(t *testing.T, c *rawConn, n int) [][]string {
	t.Helper()
	c.SetDeadline(time.Now().Add(waitTimeout))
	var all [][]string
	for len(all) < n {
		for len(all) < n {
			body, size, err := protocol.CutFrame(c.buf)
			if err != nil {
				t.Fatal(err)
			}
			if size == 0 {
				break
			}
			all = append(all, strings.Split(strings.TrimSuffix(string(body), "\x00"), "\x00"))
			c.buf = c.buf[size:]
		}
		if len(all) == n {
			break
		}
		chunk := make([]byte, 4096)
		k, err := c.Read(chunk)
		if err != nil {
			break
		}
		c.buf = append(c.buf, chunk[:k]...)
	}
	return all
}

// TestGreeting checks that the greeting is complete and that a new connection closes the
// previous one.
func TestGreeting(t *testing.T) {
	r := start(t)
	if r.hello.Version != protocol.Version || r.hello.ShimPid != r.cmd.Process.Pid || r.hello.SupervisorPid == 0 {
		t.Errorf("greeting %+v", r.hello)
	}
	live := r.spawn("live", "sleep 1000")
	r.waitEvent(protocol.EventStarted, live)
	dead := r.spawn("dead", "exit 1")
	r.waitEnded(dead)
	conn, hello, err := client.Dial(r.dir)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	got := map[task.RunID]client.Run{}
	for _, x := range hello.Runs {
		got[x.RunID] = x
	}
	if len(got) != 2 {
		t.Fatalf("runs = %+v, want 2", hello.Runs)
	}
	if got[live].State != protocol.Running {
		t.Errorf("state of the live run = %v, want %v", got[live].State, protocol.Running)
	}
	if want := r.status(live).Pid; got[live].Pid != want {
		t.Errorf("pid of the live run = %v, want %v", got[live].Pid, want)
	}
	if got[dead].State != protocol.Ended {
		t.Errorf("state of the exited run = %v, want %v", got[dead].State, protocol.Ended)
	}
	if got[dead].Pid != 0 {
		t.Errorf("pid of the exited run = %v, want 0", got[dead].Pid)
	}
	for range r.conn.Events() {
	}
	if err := r.conn.Do(client.Spawn(live)); !errors.Is(err, client.ErrGone) {
		t.Errorf("old connection: got %v, want ErrGone", err)
	}
	if err := conn.Do(client.Spawn(live)); err != nil {
		t.Errorf("a second spawn: %v", err)
	}
}

// TestRejectsOtherUser checks that a connection from another uid is closed without a response.
func TestRejectsOtherUser(t *testing.T) {
	needs.Root(t)
	const uid = 54778
	dir := newDir(t)
	if err := os.Chown(string(dir), uid, uid); err != nil {
		t.Fatal(err)
	}
	r := launch(t, dir, withBinary(t), withUID(uid))
	r.user = uid
	r.asUser(uid, r.connect)
	if f := readFrames(t, r.dialRaw(), 1); len(f) != 0 {
		t.Errorf("another user received %q", f)
	}
	if _, err := r.conn.List(); err != nil {
		t.Errorf("the supervisor's connection: %v", err)
	}
}

// TestSpawnTwice checks that spawn is idempotent.
func TestSpawnTwice(t *testing.T) {
	r := start(t)
	id := r.spawn("p", "echo once")
	if err := r.conn.Do(client.Spawn(id)); err != nil {
		t.Error(err)
	}
	r.waitEnded(id)
	for range 2 {
		if err := r.conn.Do(client.Seen(id)); err != nil {
			t.Error(err)
		}
		// The shim does not know the run any more, but its status exists.
		if err := r.conn.Do(client.Spawn(id)); err != nil {
			t.Error(err)
		}
	}
	if s := r.waitEnded(r.spawn("q", "true")); s.Exit != 0 {
		t.Error(s)
	}
	if got := r.log(id, "stdout"); got != "once\n" {
		t.Errorf("got %q, want the output of one run", got)
	}
}

// TestRejectedRequests checks that each rejection has an error message and leaves the connection open.
func TestRejectedRequests(t *testing.T) {
	r := start(t)
	c := r.dialRaw()
	greeting := readFrames(t, c, 3)
	if len(greeting) != 3 || greeting[2][0] != protocol.FrameListEnd {
		t.Fatalf("greeting %q", greeting)
	}
	long := strings.Repeat("x", 1000)
	requests := [][]string{
		{"what"}, {"spawn"}, {"spawn", ""}, {"spawn", "../etc"}, {"spawn", "runs/../../etc/0"}, {"spawn", "/etc"}, {"spawn", "runs/" + long},
		{"spawn", "runs/none/0"}, {"signal"}, {"signal", "runs/p/0", "9", "group"}, {"kill"}, {"kill", "runs/none/0"}, {"seen"}, {""},
	}
	var all []byte
	for _, q := range requests {
		all = protocol.AppendFrame(all, q...)
	}
	if _, err := c.Write(all); err != nil {
		t.Fatal(err)
	}
	for i, f := range readFrames(t, c, len(requests)) {
		if len(f) != 2 || f[0] != protocol.FrameRejected || len(f[1]) < 10 {
			t.Errorf("%q: got %q, want a rejection", requests[i], f)
		}
	}
}

// TestSpawnWhileClearing checks that a spawn is rejected while the task is being killed.
func TestSpawnWhileClearing(t *testing.T) {
	r := start(t)
	id := r.spawn("p", "sleep 1000")
	r.waitEvent(protocol.EventStarted, id)
	late := run("late", 0)
	if err := client.WriteSpec(r.dir, late, r.spec(late, "true")); err != nil {
		t.Fatal(err)
	}
	c := r.dialRaw()
	readFrames(t, c, 4)
	if _, err := c.Write(protocol.AppendFrame(protocol.AppendFrame(nil, "clear"), "spawn", late.Dir())); err != nil {
		t.Fatal(err)
	}
	f := readFrames(t, c, 4)
	if f[0][0] != protocol.FrameOK || f[1][0] != protocol.FrameRejected || f[2][1] != protocol.EventEnded || f[3][1] != protocol.EventCleared {
		t.Errorf("got %q; want OK, rejected, ended, cleared", f)
	}
}

// TestInvalidFrames checks that invalid data closes the connection and has no other effect.
func TestInvalidFrames(t *testing.T) {
	r := start(t)
	id := r.spawn("p", "sleep 1000")
	r.waitEvent(protocol.EventStarted, id)
	for name, b := range map[string][]byte{
		"random":    []byte("GET / HTTP/1.1\r\n\r\n"),
		"zero":      {0, 0, 0, 0},
		"oversized": {0, 0, 0x10, 1},
		"huge":      {0xff, 0xff, 0xff, 0xff},
		"not ended": {0, 0, 0, 2, 'a', 'b'},
	} {
		c := r.dialRaw()
		readFrames(t, c, 4)
		if _, err := c.Write(b); err != nil {
			t.Fatal(err)
		}
		f := readFrames(t, c, 1<<20)
		if len(f) != 1 || f[0][0] != protocol.FrameRejected {
			t.Errorf("%s: got %q, want a rejection", name, f)
		}
	}
	// Send half a frame, and then connect another supervisor.
	c := r.dialRaw()
	if _, err := c.Write([]byte{0, 0, 0, 9, 's', 'p'}); err != nil {
		t.Fatal(err)
	}
	// Send one byte at a time.
	c = r.dialRaw()
	readFrames(t, c, 4)
	for _, b := range protocol.AppendFrame(nil, "signal", id.Dir(), "10", "main") {
		if _, err := c.Write([]byte{b}); err != nil {
			t.Fatal(err)
		}
	}
	if f := readFrames(t, c, 1); f[0][0] != protocol.FrameOK {
		t.Errorf("got %q, want OK", f)
	}
	if s := r.status(id); s.State != protocol.Running && s.Signal != 10 {
		t.Errorf("got %+v, want a running process", s)
	}
}

// TestResponsesAreNotDropped checks that responses are never dropped, unlike notifications.
func TestResponsesAreNotDropped(t *testing.T) {
	r := start(t)
	for i := range 30 {
		r.waitEnded(r.spawn("p"+itoa(i), "true"))
	}
	c := r.dialRaw()
	// Each list has about 1 KB, and none is read.
	const lists = 3000
	sent := make(chan error, 1)
	go func() { // ends when all is written, at the latest when c is closed
		_, err := c.Write(bytes.Repeat(protocol.AppendFrame(nil, "list"), lists))
		sent <- err
	}()
	waitFor(t, "the shim to stop reading", func() bool {
		own, _ := readMemory(r.cmd.Process.Pid)
		return own > 0
	})
	frames := readFrames(t, c, (lists+1)*33)
	if err := <-sent; err != nil {
		t.Fatal(err)
	}
	if len(frames) != (lists+1)*33 {
		t.Fatalf("%d frames", len(frames))
	}
	for i, f := range frames {
		if (i%33 == 0) != (f[0] == protocol.FrameHello) || (i%33 == 32) != (f[0] == protocol.FrameListEnd) {
			t.Fatalf("frame %d is %q", i, f)
		}
	}
}

// TestDroppedEvents ends more runs than fit in the notification queue of a supervisor that does
// not read.
func TestDroppedEvents(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	r := start(t, withBinary(t))
	c := r.dialRaw()
	readFrames(t, c, 3)
	name := strings.Repeat("n", 190)
	const n = 1200
	var requests []byte
	for i := range n {
		id := run(name, i)
		if err := client.WriteSpec(r.dir, id, r.spec(id, "exit 3")); err != nil {
			t.Fatal(err)
		}
		requests = protocol.AppendFrame(requests, "spawn", id.Dir())
	}
	go c.Write(requests) // ends when the shim has read everything, or c is closed
	for i := range n {
		waitFor(t, "the run to end", func() bool {
			s, err := client.ReadStatus(r.dir, run(name, i))
			return err == nil && s.State == protocol.Ended
		})
	}
	lost := false
	responses, events := 0, 0
	for responses < n || !lost {
		frames := readFrames(t, c, 1)
		if len(frames) == 0 {
			t.Fatalf("EOF after %d responses and %d events, without a list event", responses, events)
		}
		for _, f := range frames {
			switch {
			case f[0] == protocol.FrameOK:
				responses++
			case f[0] == protocol.FrameEvent && f[1] == protocol.EventList:
				lost = true
			case f[0] == protocol.FrameEvent:
				events++
			default:
				t.Fatalf("got %q, want a known frame", f)
			}
		}
	}
	t.Logf("%d events received, some dropped: %v", events, lost)
}
