package upgrade

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/launch"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
	"github.com/dewarhq/dewar/view/taskview"
)

// release08 tolerates the first failure of a step after an undo.
var release08 = programs.Releases[7]

// serverAfterStep has a step whose runs each wait for their exit status; see exitStep.
const serverAfterStep = `
processes:
  - name: fill
    max_failures: 3
    min_duration: 10ms
    cmdline: until test -s status; do sleep 0.02; done; read status <status; rm status; exit $status
  - {name: web, after: [fill], restart: always, cmdline: "echo up; exec sleep 600"}
`

// Supervisors of this version and of 0.8 can replace each other during and after the retries that a
// step gets in an undo.
func TestStepRetriesAcrossVersions(t *testing.T) {
	needs.Time(t)
	older := release08.Program(t, "dewar-executor")
	current := programs.Path(t, "dewar-executor")
	for name, c := range map[string]struct {
		first, second string
		before, after []string // the step's exit statuses under each supervisor
	}{
		"downgrade during the retries":      {current, older, []string{"1"}, []string{"1"}},
		"downgrade after a successful one":  {current, older, []string{"1", "1", "0"}, nil},
		"downgrade after the last one":      {current, older, []string{"1", "1", "1"}, nil},
		"upgrade before the first failure":  {older, current, nil, []string{"1", "0"}},
		"upgrade after a tolerated failure": {older, current, []string{"1"}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := start(t, programs.Path(t, "dewar-shim"), c.first, serverAfterStep)
			f.exitStep("0")
			f.waitForServerStarts(1)
			f.undo()

			f.exitStep(c.before...)
			f.replaceSupervisor(c.second)
			f.exitStep(c.after...)
			f.waitForServerStarts(2)
			f.replaceSupervisor(c.first)

			s := f.status()
			fill, web := s.Processes[0], s.Processes[1]
			wantRuns := 1 + len(slices.Concat(c.before, c.after))
			if fill.Runs != wantRuns || fill.Retired != machine.RetiredFinished {
				t.Errorf("the step is %s after %d runs, want it to be finished after %d", fill.State, fill.Runs, wantRuns)
			}
			if web.Runs != 2 || web.Last().Forked.Boot < fill.Last().Ended.Boot {
				t.Errorf("the server must start once, after the step: %+v", web)
			}
		})
	}
}

// undo stops the task, and brings it back as a failed deployment does.
func (f *fixture) undo() {
	f.Helper()
	f.dewar(0, "kill", "t")
	wait.Until(f, "the task's locks to be free", func() bool { return launch.Restore(f.dir(), "undone") == nil })
	f.dewar(0, "resume", "t")
}

// exitStep makes one run of the step exit with each status, and waits until that is recorded.
func (f *fixture) exitStep(statuses ...string) {
	f.Helper()
	for _, status := range statuses {
		s := f.waitForStatus("the step to run", func(s taskview.Status) bool { return s.Processes[0].State == machine.Running })
		run := s.Processes[0].Last().Run
		if err := os.WriteFile(filepath.Join(f.dir().Sandbox(), "status"), []byte(status+"\n"), 0o644); err != nil {
			f.Fatal(err)
		}
		f.waitForStatus("the step to exit", func(s taskview.Status) bool { return !s.Processes[0].FindRun(run).Live() })
	}
}

func (f *fixture) waitForServerStarts(n int) {
	f.Helper()
	wait.Until(f, "the server to start", func() bool {
		_, out := f.run("logs", "t", "web")
		return strings.Count(out, "up\n") == n
	})
}

// replaceSupervisor hands the task to another program, and waits until that has read the journal.
func (f *fixture) replaceSupervisor(program string) {
	f.Helper()
	before := f.status().Version
	f.install(program, "dewar-executor")
	f.dewar(0, "upgrade", "t")
	f.waitForStatus("the new supervisor's first record", func(s taskview.Status) bool { return s.Version != before })
}
