package service

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
)

// roleFixture submits jobs of the role team.
type roleFixture struct {
	*testing.T
	*Service
}

func newRoleFixture(t *testing.T) roleFixture {
	s := newTestService(t)
	s.config.CanReserve = true
	return roleFixture{t, s}
}

func teamKey(name string) fsm.Key { return fsm.Key("team/prod/" + name) }

// teamJob returns a job file. A job is a service unless it has a schedule.
func teamJob(name, jobFields, taskFields string) []byte {
	if !strings.Contains(jobFields, "cron_schedule") {
		jobFields += ", service: true"
	}
	return fmt.Appendf(nil, "jobs: [{role: team, environment: prod, name: %s, %s, task: {%s, processes: [{name: p, cmdline: serve}]}}]", name, jobFields, taskFields)
}

const oneCPU = "resources: {cpu: 1, ram: 64MB}"

func (f roleFixture) create(name, jobFields, taskFields string) error {
	_, err := f.Create(f.T.Context(), caller(Deploy), teamJob(name, jobFields, taskFields))
	return err
}

func (f roleFixture) update(name, jobFields, taskFields string) error {
	_, err := f.Update(f.T.Context(), caller(Deploy), teamKey(name), UpdateRequest{JobFile: teamJob(name, jobFields, taskFields)})
	return err
}

func (f roleFixture) scale(name string, instances int) error {
	_, err := f.Scale(f.T.Context(), caller(Deploy), teamKey(name), v1.Scale{Instances: instances})
	return err
}

func (f roleFixture) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

// mustDo proposes a user's event.
func (f roleFixture) mustDo(e fsm.Event) {
	f.Helper()
	_, err := f.Propose(f.T.Context(), caller(Admin), e)
	f.must(err)
}

func TestRoleLimitsRejectGrowth(t *testing.T) {
	f := newRoleFixture(t)
	f.config.RoleLimits = RoleLimits{Instances: 10, Jobs: 2, ConfigSize: 8 << 10}
	large := oneCPU + ", env: {A: " + strings.Repeat("x", 4<<10) + "}"
	f.must(f.create("a", "instances: 6", large))

	wantError(t, f.create("b", "instances: 5", oneCPU), `role team would have 11 instances (limit 10); remove stopped jobs with "dewar job rm", or raise the scheduler's max-role-instances`)
	wantError(t, f.create("b", "instances: 5, cron_schedule: '@daily'", oneCPU), "max-role-instances")
	wantError(t, f.update("a", "instances: 11", oneCPU), "max-role-instances")
	wantError(t, f.scale("a", 11), "max-role-instances")
	wantError(t, f.update("b", "instances: 1", large), "max-role-config-size")
	_, err := f.CheckCreate(caller(Deploy).Principal, teamJob("b", "instances: 5", oneCPU))
	wantError(t, err, "max-role-instances")

	f.must(f.create("b", "instances: 3", oneCPU))
	f.mustDo(fsm.Event{Killed: &fsm.Killed{Job: teamKey("b")}})
	wantError(t, f.create("c", "instances: 1", oneCPU), "max-role-jobs")
	_, err = f.Scale(t.Context(), caller(Deploy), webKey, v1.Scale{Instances: 10})
	f.must(err) // another role
	f.mustDo(fsm.Event{Removed: &fsm.Removed{Job: teamKey("b")}})
	f.must(f.create("c", "instances: 4", oneCPU))
}

func TestRoleBeyondItsLimitsKeepsWorking(t *testing.T) {
	f := newRoleFixture(t)
	f.must(f.create("a", "instances: 6", oneCPU+", env: {A: first}"))
	f.must(f.create("cron", "cron_schedule: '@daily'", oneCPU+", env: {A: a-larger-configuration}"))
	f.must(f.update("cron", "cron_schedule: '@daily'", oneCPU))
	f.config.RoleLimits = RoleLimits{Instances: 1, Jobs: 1, ConfigSize: 1}

	f.mustDo(fsm.Event{Restarted: &fsm.Restarted{Job: teamKey("a")}})
	f.must(f.scale("a", 5))
	f.mustDo(fsm.Event{Killed: &fsm.Killed{Job: teamKey("a")}})
	f.must(f.create("a", "instances: 5", oneCPU+", env: {A: again}"))
	f.must(f.update("a", "instances: 5", oneCPU+", env: {A: third}"))
	f.mustDo(fsm.Event{UpdateControlled: &fsm.UpdateControlled{Job: teamKey("a"), Action: fsm.Rollback}})
	f.mustDo(fsm.Event{CronControlled: &fsm.CronControlled{Job: teamKey("cron"), Action: fsm.CronStart}})
	_, err := f.Revert(t.Context(), caller(Deploy), teamKey("cron"), v1.Revert{Revision: 1})
	f.must(err)
}

func TestConcurrentRequestsObeyRoleLimits(t *testing.T) {
	f := newRoleFixture(t)
	f.config.RoleLimits.Jobs = 3
	var created atomic.Int64
	var requests sync.WaitGroup
	for i := range 30 {
		requests.Go(func() {
			if f.create(fmt.Sprint("job", i), "instances: 1", oneCPU) == nil {
				created.Add(1)
			}
		})
	}
	requests.Wait()
	if created.Load() != 3 {
		t.Errorf("%d jobs were created, want 3", created.Load())
	}
}

func TestRoleLimitsIgnoreExpiredJobs(t *testing.T) {
	f := newRoleFixture(t)
	f.must(f.store.UpgradeFormat(t.Context()))
	f.config.RoleLimits = RoleLimits{Instances: 2, Jobs: 1, ConfigSize: 8 << 10}
	f.must(f.create("a", "instances: 2, cron_schedule: 0 0 1 1 *", oneCPU))
	_, err := f.Kill(t.Context(), caller(Deploy), teamKey("a"), v1.Kill{})
	f.must(err)
	f.must(f.create("b", "instances: 2", oneCPU))
	_, err = f.ControlCron(t.Context(), caller(Deploy), fsm.CronControlled{Job: teamKey("a"), Action: fsm.CronResume})
	f.must(err)
}

func TestJobKilledThroughThriftExpires(t *testing.T) {
	f := newRoleFixture(t)
	f.must(f.store.UpgradeFormat(t.Context()))
	f.must(f.create("a", "cron_schedule: 0 0 1 1 *", oneCPU))
	f.mustDo(fsm.Event{Killed: &fsm.Killed{Job: teamKey("a")}})
	if findJob(f.store, teamKey("a")) != nil {
		t.Error("the job has outlasted its tasks")
	}
}
