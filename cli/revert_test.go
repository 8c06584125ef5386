package cli

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

func TestRevertAfterRollbackAsksOnTerminal(t *testing.T) {
	needs.AnyUser(t)
	const key = "www/prod/web"
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	s, err := startScheduler(t.TempDir(), "", t.Logf)
	check(err)
	defer func() { check(s.close()) }()
	path := filepath.Join(t.TempDir(), "web.yaml")
	check(os.WriteFile(path, []byte(`{jobs: [{role: www, environment: prod, name: web, service: true, update_config: {watch: 0s},
		task: {resources: {cpu: 1, ram: 64MB}, processes: [{name: p, cmdline: "serve {{v}} {{ports.http}}"}]}}]}`), 0o600))
	start := func(args ...string) *terminal {
		return startOnTerminal(t, []string{"DEWAR_SCHEDULER=" + s.url}, append([]string{programs.Path(t, "dewar"), "job"}, args...)...)
	}
	run := func(args ...string) {
		t.Helper()
		if p := start(args...); p.wait() != cmdutil.ExitSuccess {
			t.Fatalf("job %s failed:\n%s", args, p.output())
		}
	}
	report := func(statuses ...core.Status) {
		for _, status := range statuses {
			check(s.setTaskStatus(core.Slot{Job: key}, status, ""))
		}
	}
	run("create", "--bind=v=1", path)
	report(core.TaskRunning)
	run("update", "--bind=v=2", path)
	report(core.TaskKilled, core.TaskRunning)
	run("update", "--bind=v=3", path)
	run("rollback", key)
	report(core.TaskKilled, core.TaskRunning)

	preview := start("revert", "--dry-run", key)
	preview.waitForOutput(`"serve 2 {{ports.http}}" → "serve 1 {{ports.http}}"`)
	preview.wait()
	for _, answer := range []string{"n", "y"} {
		p := start("revert", key)
		p.waitForOutput("Really revert " + key)
		p.send(answer + "\n")
		succeeded := p.wait() == cmdutil.ExitSuccess
		var updating bool
		s.View(func(state *core.State) { updating = state.Jobs[key].Update != nil })
		if want := answer == "y"; succeeded != want || updating != want {
			t.Errorf("answer %s: succeeded is %t and updating is %t\n%s", answer, succeeded, updating, p.output())
		}
	}
}
