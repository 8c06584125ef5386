package scheduler

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/test/support/needs"
)

// newPipe returns a pipe that stays open until the scheduler of the test has exited.
func newPipe(t *testing.T) (r, w *os.File) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		r.Close()
		w.Close()
	})
	return r, w
}

// newFixtureWithStderr starts a scheduler with a standard error and environment variables.
func newFixtureWithStderr(t *testing.T, stderr *os.File, env ...string) *fixture {
	f := newCluster(t, 1, true)
	f.node = f.newNode()
	f.node.stderr = stderr
	f.node.wrapper = append([]string{"env"}, env...)
	f.startNode(f.node)
	return f
}

// floodLog makes the scheduler log about a kilobyte for each of n hosts. It returns the number of records.
func (f *fixture) floodLog(n int) int {
	f.Helper()
	request := v1.Maintenance{Reason: strings.Repeat("x", 1000)}
	for i := range n {
		request.Hosts = append(request.Hosts, fmt.Sprint("spare", i))
	}
	if _, err := f.DrainHosts(f.Context(), request); err != nil {
		f.Fatal(err)
	}
	return 2 * n // the request, and the status of the host
}

// checkSchedules creates a job, and waits until it runs.
func (f *fixture) checkSchedules(job string) {
	f.Helper()
	path := f.create(job, 2, "exec sleep 1000")
	f.waitFor("two running instances", func() bool { return len(f.running(path)) == 2 })
}

// The pipe is full from the start. The end of the test checks that the scheduler exits on SIGTERM.
func TestStderrThatNobodyReads(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	t.Parallel()
	_, w := newPipe(t)
	capacity, err := unix.FcntlInt(w.Fd(), unix.F_GETPIPE_SZ, 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := w.Write(make([]byte, capacity)); err != nil {
		t.Fatal(err)
	}
	f := newFixtureWithStderr(t, w)
	f.floodLog(1000)
	f.checkSchedules("web")
}

func TestStderrWithoutReader(t *testing.T) {
	needs.AnyUser(t)
	t.Parallel()
	r, w := newPipe(t)
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	newFixtureWithStderr(t, w).checkSchedules("web")
}

func TestStderrThatIsReadLate(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	t.Parallel()
	stderr, w := newPipe(t)
	f := newFixtureWithStderr(t, w, "DEWAR_LOG_JSON=true")
	f.checkSchedules("before") // no startup line is left to be dropped
	const recordsPerJob = 3    // its creation, and the readiness of two tasks
	want := f.floodLog(20_000) + 2*recordsPerJob
	f.checkSchedules("after")
	if err := stderr.SetReadDeadline(time.Now().Add(waitTimeout)); err != nil {
		t.Fatal(err)
	}
	logged, dropped := 0, 0
	for lines := bufio.NewScanner(stderr); logged+dropped < want && lines.Scan(); {
		var record struct {
			Event   string
			Dropped int
		}
		if err := json.Unmarshal(lines.Bytes(), &record); err != nil {
			t.Fatalf("invalid line %q: %v", lines.Text(), err)
		}
		if record.Event == "request" || record.Event == "host" || record.Event == "readiness" {
			logged++
		}
		dropped += record.Dropped
	}
	if dropped == 0 || logged+dropped != want {
		t.Errorf("%d records were logged and %d reported as dropped, want %d together, and some dropped", logged, dropped, want)
	}
}
