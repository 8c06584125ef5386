package cli

import (
	"regexp"
	"testing"
	"time"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

func TestShortNameAsksOnTerminal(t *testing.T) {
	needs.AnyUser(t)
	s, err := startScheduler(t.TempDir(), "", t.Logf)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := s.close(); err != nil {
			t.Error(err)
		}
	}()
	job := task.DefaultJob()
	job.Role, job.Environment, job.Name, job.Instances = "www", "prod", "web", 2
	if _, err := s.Propose(t.Context(), fsm.Event{At: time.Now(), Created: &fsm.Created{Job: job}}); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		key, answer string
		status      int
		stopped     int
	}{
		{"web/1", "\n", cmdio.ExitFailed, 0},
		{"web/1", "\x04", cmdio.ExitFailed, 0},
		{"web/1", "y\n", cmdio.ExitSuccess, 1},
		{"www/prod/web", "", cmdio.ExitSuccess, 2},
	} {
		p := startOnTerminal(t, []string{"DEWAR_SCHEDULER=" + s.url}, programs.Path(t, "dewar"), "job", "kill", c.key)
		if c.answer != "" {
			p.waitForOutput("Really kill www/prod/web/1? [y/N] ")
			p.send(c.answer)
		}
		status, stopped := p.wait(), 0
		s.View(func(state *fsm.State) { stopped = state.Counts("www/prod/web")[fsm.TaskKilled] })
		if status != c.status || stopped != c.stopped {
			t.Errorf("%s with answer %q: exit status %d and %d stopped, want %d and %d\n%s", c.key, c.answer, status, stopped, c.status, c.stopped, p.output())
		}
	}
}

// On a terminal, "job list" starts with the jobs that need attention, and only "job stop" asks
// before a pattern stops several jobs.
func TestJobsOnTerminal(t *testing.T) {
	needs.AnyUser(t)
	s, err := startScheduler(t.TempDir(), "", t.Logf)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := s.close(); err != nil {
			t.Error(err)
		}
	}()
	for name, status := range map[string]fsm.Status{"a": fsm.TaskRunning, "b": fsm.TaskFailed} {
		job := task.DefaultJob()
		job.Role, job.Environment, job.Name = "www", "prod", name
		if _, err := s.Propose(t.Context(), fsm.Event{At: time.Now(), Created: &fsm.Created{Job: job}}); err != nil {
			t.Fatal(err)
		}
		if err := s.setTaskStatus(fsm.Slot{Job: fsm.KeyOf(&job)}, status, "no such table"); err != nil {
			t.Fatal(err)
		}
	}
	start := func(args ...string) *terminal {
		return startOnTerminal(t, []string{"DEWAR_SCHEDULER=" + s.url}, append([]string{programs.Path(t, "dewar"), "job"}, args...)...)
	}
	p := start("ls")
	p.waitForOutput("www/prod/a")
	if p.wait(); !regexp.MustCompile(`www/prod/b .* FAILING +no such table\s+www/prod/a `).MatchString(p.output()) {
		t.Errorf("the failed job is not listed first:\n%s", p.output())
	}
	p = start("restart", "www/*/*")
	p.waitForOutput("Really restart www/prod/a, www/prod/b? [y/N] ")
	p.send("n\n")
	if status := p.wait(); status != cmdio.ExitFailed {
		t.Errorf("after declining to rerun batch jobs, the exit status is %d", status)
	}
	p = start("stop", "www/*/*")
	p.waitForOutput("Really stop www/prod/a, www/prod/b? [y/N] ")
	p.send("n\n")
	if status := p.wait(); status != cmdio.ExitFailed {
		t.Errorf("after the answer no, the exit status is %d", status)
	}
	for _, args := range [][]string{{"stop", "www/*/a"}, {"stop", "www/prod/a", "www/prod/b"}, {"stop", "--yes", "www/*/*"}, {"kill", "www/*/*"}} {
		if p := start(args...); p.wait() != cmdio.ExitSuccess {
			t.Errorf("job %s failed:\n%s", args, p.output())
		}
	}
}
