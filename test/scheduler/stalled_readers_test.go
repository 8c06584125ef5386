package scheduler

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/test/support/hostinfo"
	"github.com/dewarhq/dewar/test/support/needs"
)

// Clients that do not read their responses about a large job neither exhaust the scheduler's memory
// nor keep others out.
func TestStalledReaders(t *testing.T) {
	needs.FullCheck(t)
	needs.AnyUser(t)
	const readers, instances, maxMemory = 1000, 4000, 200 << 20
	const thriftCall = `[1,"getTasksStatus",1,0,{"1":{"rec":{}}}]`
	f := newStableFixture(t, 1, true)
	job := f.create("web", instances, "sleep 1000")
	f.RetryTimeout = 20 * time.Second // stalled connections would time out after 30 seconds anyway
	for _, tt := range []struct{ name, method, path, accept, body string }{
		{"status", http.MethodGet, job, "application/json", ""},
		{"page", http.MethodGet, strings.TrimPrefix(job, "/v1"), "text/html", ""},
		{"events", http.MethodGet, "/v1/events?after=0", "text/event-stream", ""},
		{"Thrift", http.MethodPost, "/api", "application/json", thriftCall},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var responses sync.WaitGroup
			for range readers {
				req, err := http.NewRequest(tt.method, f.url+tt.path, strings.NewReader(tt.body))
				if err != nil {
					t.Fatal(err)
				}
				req.Header.Set("Accept", tt.accept)
				conn := sendWithSmallBuffer(t, req)
				responses.Go(func() {
					resp, err := http.ReadResponse(bufio.NewReader(conn), req) // only the header
					if err != nil {
						t.Error(err)
					} else if resp.StatusCode != http.StatusOK && resp.StatusCode != http.StatusServiceUnavailable {
						t.Errorf("got %s", resp.Status)
					}
				})
			}
			resp, err := http.Get(f.url + "/health")
			if err != nil {
				t.Fatal(err)
			}
			resp.Body.Close()
			if resp.StatusCode != http.StatusOK {
				t.Errorf("/health: %s", resp.Status)
			}
			responses.Wait()

			var status v1.JobStatus
			f.mustDo(http.MethodGet, job, nil, &status)
			peak := peakMemory(t, f.process.Process.Pid)
			t.Logf("the scheduler has used up to %d MB", peak>>20)
			if peak > maxMemory {
				t.Fatalf("want at most %d MB", maxMemory>>20)
			}
		})
	}
}

// Clients on slow links all get the status of a large job, also while others wait for a turn. The test is not
// parallel, because a reader that gets no CPU for a second counts as stalled.
func TestSlowReaders(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	const readers, instances, bytesPerSecond, slowPeriod = 12, 4000, 32 << 10, 4 * time.Second
	f := newStableFixture(t, 1, true)
	job := f.create("web", instances, "sleep 1000")
	req, err := http.NewRequest(http.MethodGet, f.url+job, nil)
	f.must(err)
	var responses sync.WaitGroup
	defer responses.Wait()
	fast := make(chan struct{})
	defer close(fast)
	for i := range readers {
		resp, err := http.ReadResponse(bufio.NewReader(sendWithSmallBuffer(t, req)), req)
		f.must(err)
		if resp.StatusCode != http.StatusOK {
			t.Fatalf("reader %d: got %s", i, resp.Status)
		}
		responses.Go(func() {
			if err := readSlowly(resp.Body, bytesPerSecond, fast); err != nil {
				t.Errorf("reader %d: %v", i, err)
			}
		})
	}
	// Further readers occupy the remaining turns, and then look for stalled clients.
	for end := time.Now().Add(slowPeriod); time.Now().Before(end); time.Sleep(200 * time.Millisecond) {
		sendWithSmallBuffer(t, req)
	}
}

// readSlowly discards r, at a limited rate until fast is closed.
func readSlowly(r io.Reader, bytesPerSecond int64, fast <-chan struct{}) error {
	const readsPerSecond = 10
	for {
		select {
		case <-fast:
			_, err := io.Copy(io.Discard, r)
			return err
		case <-time.After(time.Second / readsPerSecond):
			if _, err := io.CopyN(io.Discard, r, bytesPerSecond/readsPerSecond); err != nil {
				return err
			}
		}
	}
}

// sendWithSmallBuffer sends a request on a connection that receives little before it is read.
func sendWithSmallBuffer(t *testing.T, req *http.Request) net.Conn {
	t.Helper()
	dialer := net.Dialer{Control: func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) {
			_ = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, 4096)
			_ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_MAXSEG, 1460) // keeps the sender's buffer small
		})
	}}
	conn, err := dialer.Dial("tcp", req.URL.Host)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	if err := conn.SetDeadline(time.Now().Add(waitTimeout)); err != nil {
		t.Fatal(err)
	}
	if err := req.Write(conn); err != nil {
		t.Fatal(err)
	}
	return conn
}

// peakMemory returns the largest resident size that a process has had, in bytes.
func peakMemory(t *testing.T, pid int) int {
	t.Helper()
	var kB int
	if _, err := fmt.Sscan(hostinfo.Field(fmt.Sprintf("/proc/%d/status", pid), "VmHWM"), &kB); err != nil {
		t.Fatal(err)
	}
	return kB << 10
}
