package supervisor

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
)

// A power failure can drop the journal's tail. No run is then started twice, and no exit status
// in a status file is lost.
func TestTruncatedJournal(t *testing.T) {
	needs.Time(t)
	every := soak.Promised(t, 2, 1) // records between two places where the journal is cut
	for _, shimDies := range []bool{false, true} {
		t.Run(fmt.Sprintf("shim dies %v", shimDies), func(t *testing.T) {
			t.Parallel()
			for keep, more := soak.NewRand(t).IntN(every), true; more && !t.Failed(); keep += every {
				more = false // stays so if the subtest is skipped
				t.Run(fmt.Sprintf("%d records", keep), func(t *testing.T) { more = runTruncatedAt(t, keep, shimDies) })
			}
		})
	}
}

// runTruncatedAt truncates a running task's journal to keep records, and reports whether it had
// more.
func runTruncatedAt(t *testing.T, keep int, shimDies bool) bool {
	first := shellProcess("first", logRunScript+"true")
	fails := shellProcess("fails", logRunScript+"exit 3")
	waits := shellProcess("waits", logRunScript+`until [ -e "$HOME/go" ]; do sleep 0.01; done`)
	fails.After, waits.After = []task.Edge{after("first")}, []task.Edge{after("first")}
	spec := taskOf(first, fails, waits)
	spec.MaxFailures = 0
	f := newFixture(t, spec)
	f.start()
	f.waitStarted("waits")
	f.waitForRecord("the other process fails", func(r machine.Record) bool { e, ok := r.(machine.Ended); return ok && e.Process == "fails" })
	f.waitFor("the process reports", func() bool { return strings.Contains(f.readFile("ran"), "waits/0") })

	supervisorPid, shimPid := f.lockHolder(f.dir.Lock()), f.lockHolder(f.dir.ShimLock())
	pause(t, supervisorPid)
	if shimDies {
		f.kill(shimPid)
	}
	records := len(f.entries())
	truncateJournal(t, f.dir, keep)
	f.kill(supervisorPid)
	if shimDies {
		f.start()
	}
	f.write(f.sandbox("go"), "")
	s := f.waitFinished()
	if s.State != machine.Success {
		t.Errorf("the task finished as %s: %s", s.State, s.Reason)
	}
	if got := describeRuns(s); !slices.Contains(got, "first/0 SUCCESS 0 0 ") || !slices.Contains(got, "fails/0 FAILED 3 0 ") {
		t.Errorf("an exit status was lost: %q", got)
	}
	ran := strings.Fields(f.readFile("ran"))
	slices.Sort(ran)
	if len(slices.Compact(slices.Clone(ran))) != len(ran) {
		t.Errorf("a run was started twice: %q", ran)
	}
	return keep < records
}

// truncateJournal truncates a journal to keep records.
func truncateJournal(t *testing.T, dir task.Dir, keep int) {
	t.Helper()
	content, err := os.ReadFile(dir.Journal())
	if err != nil {
		t.Fatal(err)
	}
	at := 0
	for range keep {
		if len(content)-at <= journal.FrameSize {
			return
		}
		head := content[at:]
		at += journal.FrameSize + int(head[0])<<24 + int(head[1])<<16 + int(head[2])<<8 + int(head[3])
	}
	if err := os.Truncate(dir.Journal(), int64(at)); err != nil {
		t.Fatal(err)
	}
}
