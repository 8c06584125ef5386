package cli

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

func TestRestoreAsksOnTerminal(t *testing.T) {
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
	backup, err := os.Create(filepath.Join(t.TempDir(), "backup"))
	if err != nil {
		t.Fatal(err)
	}
	defer backup.Close()
	if err := s.Backup(backup); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		running bool
		flag    string
		prompt  string
		answer  string
		status  int
	}{
		{false, "--yes=false", "", "y\n", cmdio.ExitSuccess},
		{true, "--yes", "", "", cmdio.ExitSuccess},
		{true, "--yes=false", " and kill 1 task", "y\n", cmdio.ExitSuccess},
		{true, "--yes=false", " and kill 1 task", "\n", cmdio.ExitFailed},
	} {
		job := task.DefaultJob()
		job.Role, job.Environment, job.Name = "www", "prod", "web"
		outcomes, err := s.Propose(t.Context(), fsm.Event{At: time.Now(), Created: &fsm.Created{Job: job}})
		if err == nil && c.running {
			_, err = s.Propose(t.Context(), fsm.Event{At: time.Now(), Assigned: &fsm.Assigned{Task: outcomes[0].Tasks[0].ID, Agent: "a1", Host: "host1"}})
		}
		if err != nil {
			t.Fatal(err)
		}
		p := startOnTerminal(t, []string{"DEWAR_SCHEDULER=" + s.url}, programs.Path(t, "dewar"), "cluster", "restore", c.flag, backup.Name())
		if c.answer != "" {
			p.waitForOutput("www/prod/web")
			p.waitForOutput("Really restore the backup and remove 1 job" + c.prompt + "? [y/N] ")
			p.send(c.answer)
		}
		status, restored := p.wait(), false
		s.View(func(state *fsm.State) { restored = len(state.Jobs) == 0 })
		if status != c.status || restored != (c.status == cmdio.ExitSuccess) {
			t.Errorf("%+v: exit status %d, restored = %v\n%s", c, status, restored, p.output())
		}
	}
}
