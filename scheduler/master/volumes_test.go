package master

import (
	"strings"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/task"
)

// newDatabase returns a world in which one instance with a volume runs, and its host.
func newDatabase(t *testing.T, hosts int, changes ...func(*task.Job)) (*world, *host) {
	t.Helper()
	w, db := newWorld(t, hosts, "dewar"), service("db", 1, 1, storage("data", 100))
	for _, change := range changes {
		change(&db)
	}
	w.must(w.create(db))
	w.run(time.Minute, nil)
	w.checkSettled()
	return w, w.hostNamed(w.task(0).Host)
}

// wantWaiting checks that instance 0 is pending for a reason.
func (w *world) wantWaiting(reason string) {
	w.Helper()
	t := w.task(0)
	if got := w.leader.Held(w.now, dbKey)[t.ID].Message; t.Status != core.TaskPending || !strings.Contains(got, reason) {
		w.failf("the task is %s (%s), want PENDING with %q", t.Status, got, reason)
	}
}

// wantRunningOn lets a minute pass, and checks that instance 0 then runs on h.
func (w *world) wantRunningOn(h *host) {
	w.Helper()
	w.run(time.Minute, nil)
	if t := w.task(0); t.Status != core.TaskRunning || h.tasks[t.ID] == nil {
		w.failf("the task is %s on %q, want RUNNING on %s", t.Status, t.Host, h.info.Hostname)
	}
}

func (w *world) wantReserved(want string) {
	w.Helper()
	if got := w.reservations(); got != want {
		w.failf("reserved %q, want %q", got, want)
	}
}

func (w *world) otherHost(h *host) *host {
	if h == w.hosts[0] {
		return w.hosts[1]
	}
	return w.hosts[0]
}

func TestInstanceWaitsForItsHost(t *testing.T) {
	w, home := newDatabase(t, 2)
	first := w.task(0).ID
	home.cut()
	w.run(time.Hour, nil)
	w.wantWaiting("is unreachable")
	home.connect()
	w.wantRunningOn(home)
	if w.task(0).ID != first {
		t.Errorf("task %s replaced %s, which was still running", w.task(0).ID, first)
	}
	w.checkSettled()
}

func TestVolumeReturnsUnderNewAgentID(t *testing.T) {
	for _, reschedule := range []bool{true, false} {
		w, home := newDatabase(t, 2, func(j *task.Job) { j.PartitionPolicy.Reschedule = reschedule })
		home.cut()
		w.run(time.Hour, nil)
		home.renewID()
		w.run(5*time.Minute, nil)
		w.wantRunningOn(home)
		w.checkSettled()
	}
}

func TestAbandonedVolumeReturnsUnused(t *testing.T) {
	w, home := newDatabase(t, 2, func(j *task.Job) { j.PartitionPolicy.Keep = task.KeepOriginal })
	old := w.volumes()[0]
	if w.removeVolume(old, true) == nil {
		t.Fatal("abandoned the volume of a running task")
	}
	home.cut()
	w.run(time.Hour, nil)
	w.must(w.removeVolume(old, true))
	w.wantRunningOn(w.otherHost(home))
	home.connect()
	w.run(settleTime, nil)
	w.wantRunningOn(w.otherHost(home))
	if len(w.volumes()) != 2 || len(home.reserved) != 1 {
		w.failf("want the old volume and nothing else on its host; reserved %s", w.reservations())
	}
}

func TestDrainedInstanceStaysDown(t *testing.T) {
	w, home := newDatabase(t, 2)
	first := w.task(0).ID
	w.must(w.apply(core.Event{Drained: &core.Drained{Hosts: []string{home.info.Hostname}, Timeout: task.Duration(time.Hour)}}).Rejection)
	w.run(10*time.Minute, nil)
	w.wantWaiting("dewar cluster activate")
	if reason := w.state.Tasks[first].KillReason; !strings.Contains(reason, "stays down") {
		t.Errorf("kill reason %q does not say that the instance stays down", reason)
	}
	w.must(w.apply(core.Event{Activated: &core.Activated{Hosts: []string{home.info.Hostname}}}).Rejection)
	w.wantRunningOn(home)
}

// A preferred job that needs the whole host gets neither the task's resources nor, while the
// instance is stopped, its reservation.
func TestReservationIsNotGivenAway(t *testing.T) {
	w, home := newDatabase(t, 1)
	first, big := w.task(0).ID, service("big", 1, 7.5)
	big.Tier = task.Preferred
	w.must(w.create(big))
	w.run(10*time.Minute, nil)
	if w.task(0).ID != first {
		t.Error("the task was preempted")
	}
	w.apply(core.Event{Killed: &core.Killed{Job: dbKey}})
	w.run(10*time.Minute, nil)
	w.must(w.apply(core.Event{Restarted: &core.Restarted{Job: dbKey}}).Rejection)
	w.wantRunningOn(home)
	if len(home.tasks) != 1 {
		t.Errorf("the host has %d tasks, want 1", len(home.tasks))
	}
}

func TestUpdateWithoutCapacityStopsNothing(t *testing.T) {
	w, _ := newDatabase(t, 1)
	first, before := w.task(0).ID, w.reservations()
	w.must(w.create(service("other", 1, 6)))
	w.run(time.Minute, nil)
	w.must(w.update(service("db", 1, 3, storage("data", 100))))
	w.run(time.Minute, nil)
	if got := w.leader.Held(w.now, dbKey)[first].Message; !strings.Contains(got, "CPUs: 2 needed, 0.98 free") {
		t.Errorf("the update is waiting because of %q, want the lack of CPUs", got)
	}
	w.run(5*time.Minute, nil)
	if u := w.state.Jobs[dbKey].RecentUpdates; len(u) != 1 || u[0].Status != core.RolledBack || w.task(0).ID != first {
		w.failf("want a rollback that has stopped nothing")
	}
	w.wantReserved(before)
}

// The decrease stays reserved during the update, so that the rollback finds it.
func TestRollbackOnFullHost(t *testing.T) {
	w, home := newDatabase(t, 1, func(j *task.Job) { j.Task.Resources.CPU = 4 })
	before, small := w.reservations(), service("db", 1, 1, storage("data", 100))
	w.must(w.create(service("other", 3, 2.5)))
	small.Update.Watch = task.Duration(time.Hour)
	w.must(w.update(small))
	w.run(20*time.Minute, nil)
	w.must(w.apply(core.Event{UpdateControlled: &core.UpdateControlled{Job: dbKey, Action: core.Rollback}}).Rejection)
	w.wantRunningOn(home)
	w.wantReserved(before)
}

func TestVolumeOutlivesJob(t *testing.T) {
	w, home := newDatabase(t, 3)
	w.apply(core.Event{Killed: &core.Killed{Job: dbKey}})
	w.run(time.Minute, nil)
	w.must(w.apply(core.Event{Removed: &core.Removed{Job: dbKey}}).Rejection)
	w.run(time.Minute, nil)
	w.wantReserved("db/0 volume data=100")
	w.must(w.create(service("db", 1, 2, storage("data", 100))))
	w.wantRunningOn(home)
	w.checkSettled()
}

func TestRestoreOfBackupWithoutVolume(t *testing.T) {
	for _, confirm := range []bool{false, true} {
		w := newWorld(t, 2, "dewar")
		w.run(time.Second, nil)
		backup, db := w.backup(), service("db", 1, 1, storage("data", 100))
		w.must(w.create(db))
		w.run(time.Minute, nil)
		home := w.hostNamed(w.task(0).Host)
		home.cut()
		w.restore(backup)
		w.must(w.create(db))
		w.run(time.Hour, nil)
		w.wantWaiting("dewar volume create www/prod/db/0")
		if confirm {
			w.excused = true
			w.must(w.apply(core.Event{VolumesConfirmed: &core.VolumesConfirmed{Job: dbKey}}).Rejection)
			w.wantRunningOn(w.otherHost(home))
		} else {
			home.connect()
			w.wantRunningOn(home)
		}
	}
}

func TestNewStorageEntryAfterRestore(t *testing.T) {
	w, home := newDatabase(t, 1)
	first := w.task(0).ID
	w.restore(w.backup())
	w.must(w.update(service("db", 1, 1, storage("data", 100), storage("logs", 20))))
	w.run(time.Minute, nil)
	if got := w.leader.Held(w.now, dbKey)[first].Message; !strings.Contains(got, "dewar volume create") || len(w.volumes()) != 1 {
		w.failf("the update is waiting because of %q, want the confirmation", got)
	}
	w.must(w.apply(core.Event{VolumesConfirmed: &core.VolumesConfirmed{}}).Rejection)
	w.wantRunningOn(home)
	if len(w.data) != 2 {
		t.Errorf("the task has %d volumes, want 2", len(w.data))
	}
}

// A volume counts for a limit while its instance is down, or the instance could not return.
func TestLimitCountsVolumes(t *testing.T) {
	w, home := newDatabase(t, 1, func(j *task.Job) { j.Constraints = map[string]string{"host": "limit:1"} })
	w.apply(core.Event{Killed: &core.Killed{Job: dbKey}})
	w.run(time.Minute, nil)
	w.must(w.apply(core.Event{Scaled: &core.Scaled{Job: dbKey, Instances: 2}}).Rejection)
	w.run(time.Minute, nil)
	if len(w.volumes()) != 1 || len(home.tasks) != 0 {
		w.failf("instance 1 was placed next to the volume of instance 0")
	}
}

func TestCronRunsShareVolume(t *testing.T) {
	w, job := newWorld(t, 2, "dewar"), service("db", 1, 1, storage("data", 100))
	job.Service, job.Update, job.CronSchedule = false, nil, "*/5 * * * *"
	w.must(w.create(job))
	w.run(18*time.Minute, nil)
	if len(w.state.TasksOf(dbKey)) != 3 || len(w.data) != 1 || w.task(0).Status != core.TaskRunning {
		w.failf("want three runs with one volume")
	}
}

func TestOtherFrameworksVolumesAreIgnored(t *testing.T) {
	w, _ := newDatabase(t, 1)
	before := w.reservations()
	w.apply(core.Event{Killed: &core.Killed{Job: dbKey}})
	w.run(time.Minute, nil)
	w.config.Name, w.state = "another", &core.State{Format: core.Format}
	w.failOver()
	w.run(settleTime, nil)
	w.wantReserved(before)
	if len(w.volumes()) != 0 {
		t.Error("adopted the volume of another framework")
	}
}

func TestHostVolumesPreferPreviousHost(t *testing.T) {
	w, home := newDatabase(t, 3, func(j *task.Job) {
		j.Task.Storage, j.Task.Isolation = nil, new(task.DefaultIsolation())
		j.Task.Isolation.Volumes = []task.Volume{{Source: "/srv/data", Target: "/data"}}
	})
	for range 10 {
		home.report(home.tasks[w.task(0).ID], mesos.TASK_FAILED)
		w.run(10*time.Minute, nil)
		w.wantRunningOn(home)
	}
	home.cut()
	w.run(10*time.Minute, nil)
	if got := w.task(0); got.Status != core.TaskRunning || got.Host == home.info.Hostname {
		t.Errorf("the task is %s on %s, want RUNNING on another host", got.Status, got.Host)
	}
}

// An update that adds or removes storage keeps the reservation of the revision that has it. The
// other revision must be able to use that, because no other host may have its fixed port.
func TestTaskWithoutStorageUsesItsReservation(t *testing.T) {
	withPort := func(j *task.Job) { j.Task.Ports = map[string]int{"db": 5000} }
	w, home := newDatabase(t, 1, withPort)
	for _, cpu := range []float64{1, 7.5} {
		plain := service("db", 1, cpu)
		withPort(&plain)
		w.must(w.update(plain))
		w.wantRunningOn(home)
		if u := w.state.Jobs[dbKey].RecentUpdates; len(u) == 0 || u[len(u)-1].Status != core.RolledForward {
			w.failf("the update without storage and with %v CPUs has not succeeded", cpu)
		}
		stateful := service("db", 1, 1, storage("data", 100))
		withPort(&stateful)
		w.must(w.update(stateful))
		w.wantRunningOn(home)
	}
	w.checkSettled()
}

func TestDynamicPortBecomesFixed(t *testing.T) {
	w, home := newDatabase(t, 1)
	fixed := service("db", 1, 1, storage("data", 100))
	fixed.Task.Ports = map[string]int{"db": w.task(0).Ports["http"]}
	w.must(w.update(fixed))
	w.wantRunningOn(home)
	if got := w.task(0).Ports["db"]; got != fixed.Task.Ports["db"] {
		w.failf("the task has port %d, want %d", got, fixed.Task.Ports["db"])
	}
}

func TestIncreaseLeavesPreemptedRoomAlone(t *testing.T) {
	w, _ := newDatabase(t, 1)
	w.must(w.create(service("low", 1, 6.5)))
	w.run(time.Minute, nil)
	larger, high := service("db", 1, 5, storage("data", 100)), service("high", 1, 6)
	larger.Update.StartTimeout = task.Duration(time.Hour)
	high.Tier = task.Preferred
	w.must(w.update(larger))
	w.must(w.create(high))
	w.run(5*time.Minute, nil)
	if got := w.state.Counts("www/prod/high"); got[core.TaskRunning] != 1 {
		w.failf("the preferred job has the tasks %v", got)
	}
}
