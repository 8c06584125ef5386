package supervisor

import (
	"net/http"
	"os"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// Silence does not count against a process while its task is paused or the shim cannot receive
// messages.
func TestCheckPaused(t *testing.T) {
	needs.Time(t)
	requireCgroups(t)
	const upper = 2 * time.Second
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	web := shellProcess("web", "")
	web.Argv = []string{self, "payload", "beat", "beat"}
	for _, c := range []task.Check{
		{Name: "said", Notify: &task.NotifyCheck{MaxAge: task.Duration(upper)}},
		{Name: "written", File: &task.FileCheck{Path: "beat", MaxAge: task.Duration(upper)}},
	} {
		d := task.DefaultCheck()
		d.Name, d.Notify, d.File, d.Action = c.Name, c.Notify, c.File, task.NoAction
		d.Interval, d.Timeout = task.Duration(100*time.Millisecond), task.Duration(200*time.Millisecond)
		web.Checks = append(web.Checks, d)
	}
	f := newFixture(t, taskOf(web))
	f.start()
	since := 0 // earlier results do not count
	healthy := func() {
		t.Helper()
		f.waitForVerdict("said", judge.Healthy)
		f.waitForVerdict("written", judge.Healthy)
		since = len(f.checkResults("web"))
	}
	unrelated := func(description string, want judge.Outcome) {
		t.Helper()
		f.waitFor("probing resumes", func() bool {
			seen := 0
			for _, a := range f.checkResults("web")[since:] {
				if a.Outcome == judge.Fail {
					t.Fatalf("%s: got %+v, want any outcome but Fail", description, a)
				}
				if a.Outcome == want {
					seen++
				}
			}
			return seen > 4
		})
	}
	healthy()
	f.request("/v1/pause", `{}`, http.StatusOK)
	time.Sleep(upper + upper/4) // this is what is tested
	f.request("/v1/unpause", `{}`, http.StatusOK)
	unrelated("after a pause", judge.OK)

	shim := f.lockHolder(f.dir.ShimLock())
	pause(t, shim)
	unrelated("while nobody hears", judge.Inconclusive)
	if err := unix.Kill(shim, unix.SIGCONT); err != nil {
		t.Fatal(err)
	}
	f.request(control.PathKill, `{"grace":0}`, http.StatusOK)
	f.waitFinished()
}
