package evidence

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
)

// With thousands of processes, all are listed, the main one is described first, and the bundle
// stays within its size limit. The deadline is generous because Gather truncates its output when
// time runs out, which depends on the load of the host; make soak prints the duration.
func TestCollectManyProcesses(t *testing.T) {
	needs.Time(t)
	count := soak.Promised(t, 500, 5000)
	c := newTestCase(t, "mkfifo fifo; for i in $(seq "+strconv.Itoa(count)+"); do (read x <fifo) & done; echo up; wait")
	start := time.Now()
	if err := collectWithin(t, 2*time.Minute, c); err != nil {
		t.Fatal(err)
	}
	soak.Record(t, "a bundle of evidence of many processes", count, time.Since(start).Round(time.Millisecond).String())
	procs := c.file(t, "procs.txt")
	top, rest, _ := strings.Cut(procs, "\n\n== ")
	if got := strings.Count(top, "\n"); got < count+1 {
		t.Errorf("got %d lines for %d processes", got, count)
	}
	if want := fmt.Sprintf("process %d (bash)\n", c.Pid); !strings.HasPrefix(rest, want) {
		t.Errorf("the first detailed entry is %.100s, want the main process", rest)
	}
	if info, err := os.Stat(filepath.Join(string(c.Dir), c.Run.EvidenceDir(string(c.Trigger)), "procs.txt")); err != nil || info.Size() > maxProcsSize {
		t.Errorf("got %v, %v; want at most %d bytes", info, err, maxProcsSize)
	}
}
