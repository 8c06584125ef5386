package service

import (
	"strings"
	"testing"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
)

const reportKey fsm.Key = "www/prod/report"

// scheduleReport updates a cron job, whose revisions are complete at once, to each command in turn.
func scheduleReport(t *testing.T, s *Service, commands ...string) {
	t.Helper()
	if err := s.store.UpgradeFormat(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, command := range commands {
		file := `jobs: [{role: www, environment: prod, name: report, cron_schedule: "0 0 * * *",
  task: {resources: {cpu: 1, ram: 64MB}, processes: [{name: p, cmdline: ` + command + `}]}}]`
		if _, err := s.Update(t.Context(), caller(Deploy), reportKey, UpdateRequest{JobFile: []byte(file), Reason: "test"}); err != nil {
			t.Fatal(err)
		}
	}
}

// A second revert would undo the first.
func TestRetriedRevertIsAppliedOnce(t *testing.T) {
	s := newTestService(t)
	scheduleReport(t, s, "one", "two")
	c := caller(Deploy)
	c.IdempotencyKey = "k"
	for attempt := range 2 {
		done, err := s.Revert(t.Context(), c, reportKey, v1.Revert{})
		if err != nil || done.Again != (attempt > 0) {
			t.Fatalf("attempt %d: Revert() = %+v, %v", attempt, done, err)
		}
	}
	if j := findJob(s.store, reportKey); j.Revision != 3 || j.CurrentJob().Task.Processes[0].Cmdline != "one" {
		t.Errorf("the job has revision %d, want 3 as a copy of 1", j.Revision)
	}
}

func TestRevertIsValidatedLikeUpdate(t *testing.T) {
	s := newTestService(t)
	scheduleReport(t, s, "one")
	s.config.Cluster = "renamed"
	scheduleReport(t, s, "two")
	_, err := s.Revert(t.Context(), caller(Deploy), reportKey, v1.Revert{})
	if err == nil || !strings.Contains(err.Error(), "the job is for cluster default, but this scheduler manages cluster renamed") {
		t.Errorf("Revert() = %v, want an error about the cluster", err)
	}
}

func TestRevertKeepsHiddenValues(t *testing.T) {
	s := newTestService(t)
	scheduleReport(t, s, "one, env: {KEY: hunter2}", "two")
	if _, err := s.Revert(t.Context(), caller(Deploy), reportKey, v1.Revert{Revision: 1}); err != nil {
		t.Fatal(err)
	}
	for role, want := range map[Role]string{Deploy: "hunter2", Read: placeholder} {
		config, _, err := s.JobConfig(caller(role).Principal, reportKey)
		if err != nil || config.Task.Processes[0].Env["KEY"] != want {
			t.Errorf("%s role: env = %v, %v; want KEY=%s", role, config.Task.Processes[0].Env, err, want)
		}
	}
}

func TestLimitedTokenCannotRevertToPrivilegedRevision(t *testing.T) {
	s, ci := newTestService(t), limitedCaller("www")
	scheduleReport(t, s, "one, user: root", "two", "three")
	if _, err := s.Revert(t.Context(), ci, reportKey, v1.Revert{Revision: 1}); !isDenied(err) || !strings.Contains(err.Error(), "user") {
		t.Errorf("revert to a revision that runs as root: got %v, want permission denied", err)
	}
	if _, err := s.Revert(t.Context(), ci, reportKey, v1.Revert{}); err != nil {
		t.Errorf("revert to an unprivileged revision: %v", err)
	}
}

func TestRevertKeepsSizeOfStorage(t *testing.T) {
	s := newStorageService(t)
	if err := s.store.UpgradeFormat(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, size := range []string{"500MB", "1GB"} {
		file := `jobs: [{role: www, environment: prod, name: report, cron_schedule: "0 0 * * *",
  task: {resources: {cpu: 1, ram: 64MB}, storage: [{name: data, size: ` + size + `}], processes: [{name: p, cmdline: use ` + size + `}]}}]`
		if _, err := s.Update(t.Context(), caller(Deploy), reportKey, UpdateRequest{JobFile: []byte(file)}); err != nil {
			t.Fatal(err)
		}
	}
	volume := fsm.Volume{ID: "v1", Job: reportKey, Name: "data", Size: 1 << 30, Host: "h1", Agent: "a1", Role: "dewar"}
	if _, err := s.store.Propose(t.Context(), fsm.Event{At: time.Now(), VolumeSeen: &fsm.VolumeSeen{Job: reportKey, Volume: volume}}); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Revert(t.Context(), caller(Deploy), reportKey, v1.Revert{}); err != nil {
		t.Fatal(err)
	}
	j := findJob(s.store, reportKey)
	if got := j.CurrentJob().Task; got.Processes[0].Cmdline != "use 500MB" || got.Storage[0].Size != volume.Size {
		t.Errorf("the job runs %q with %s, want the old command with 1GB", got.Processes[0].Cmdline, got.Storage[0].Size)
	}
	if got := j.Configs[1].Job.Task.Storage[0].Size; got != 500<<20 {
		t.Errorf("the revert changed the size in revision 1 to %s", got)
	}
}
