package service

import (
	"fmt"
	"strings"
	"testing"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
)

const withStorage = oneCPU + ", " + dataStorage

func (f roleFixture) setQuota(cpu float64, disk task.Size) {
	f.Helper()
	f.mustDo(fsm.Event{QuotaSet: &fsm.QuotaSet{Role: "team", Quota: fsm.Quota{CPU: &cpu, Disk: &disk}}})
}

// addVolume records a volume "data" of instance 0 of a job on the agent a1.
func (f roleFixture) addVolume(name string) {
	f.Helper()
	v := fsm.Volume{ID: name + "-volume", Job: teamKey(name), Name: "data", Size: 1 << 30, Host: "h1", Agent: "a1", Role: "dewar"}
	_, err := f.store.Propose(f.T.Context(), fsm.Event{At: time.Now(), VolumeSeen: &fsm.VolumeSeen{Job: v.Job, Volume: v}})
	f.must(err)
}

func describeResources(r v1.Capacity) string {
	if r == (v1.Capacity{}) {
		return "none"
	}
	return fmt.Sprint(r.CPU, " CPUs and ", task.Size(r.Disk))
}

func (f roleFixture) wantUsage(want string) {
	f.Helper()
	quotas, err := f.Quotas(caller(Read).Principal, "team")
	f.must(err)
	q := quotas.Quotas[0]
	if got := describeResources(v1.Capacity{CPU: *q.Taken.CPU, Disk: *q.Taken.Disk}) + ", reserved " + describeResources(q.Reserved); got != want {
		f.Errorf("got usage %q, want %q", got, want)
	}
}

func TestReservationsCountTowardQuota(t *testing.T) {
	f := newRoleFixture(t)
	f.setQuota(3, 3<<30)
	wantError(t, f.create("db", "instances: 4", withStorage), "quota exceeded: team/prod/db needs 4 CPUs")
	f.must(f.create("db", "instances: 1", withStorage))
	f.must(f.create("preferred-db", "tier: preferred", withStorage))
	f.must(f.create("web", "tier: preferred", oneCPU))
	f.must(f.create("preemptible", "instances: 9", oneCPU))
	f.must(f.create("dedicated", "constraints: {dedicated: team/db}", withStorage))
	f.addVolume("db")
	f.wantUsage("3 CPUs and 2GB, reserved 2 CPUs and 2GB")

	for _, name := range []string{"db", "preferred-db"} {
		f.mustDo(fsm.Event{Killed: &fsm.Killed{Job: teamKey(name)}})
	}
	f.wantUsage("3 CPUs and 2GB, reserved 2 CPUs and 2GB")
	for _, err := range []error{
		f.scale("web", 2),
		f.scale("db", 2),
		f.update("db", "instances: 1", strings.Replace(withStorage, "cpu: 1", "cpu: 2", 1)),
		f.update("preemptible", "instances: 1", withStorage),
		f.create("cron", "cron_schedule: '@daily'", withStorage),
		f.update("db", "instances: 1", oneCPU+", storage: [{name: renamed, size: 2GB}]"),
	} {
		wantError(t, err, "quota exceeded")
	}

	f.mustDo(fsm.Event{Removed: &fsm.Removed{Job: teamKey("db")}})
	f.wantUsage("2 CPUs and 2GB, reserved 1 CPUs and 2GB")
	f.mustDo(fsm.Event{VolumeRemoved: &fsm.VolumeRemoved{Job: teamKey("db"), Volume: "db-volume"}})
	f.wantUsage("2 CPUs and 1GB, reserved 1 CPUs and 1GB")
}

// An upgrade, or a new quota, can leave a role with more reservations than its quota allows.
func TestRoleBeyondItsQuotaKeepsWorking(t *testing.T) {
	f := newRoleFixture(t)
	f.must(f.create("db", "instances: 3", withStorage))
	f.addVolume("db")
	f.setQuota(0.5, 1<<20)

	f.mustDo(fsm.Event{Restarted: &fsm.Restarted{Job: teamKey("db")}})
	f.mustDo(fsm.Event{VolumeRemoved: &fsm.VolumeRemoved{Job: teamKey("db"), Volume: "db-volume", Abandon: true}})
	f.must(f.scale("db", 2))
	f.mustDo(fsm.Event{Killed: &fsm.Killed{Job: teamKey("db")}})
	f.must(f.create("db", "instances: 2", withStorage))
	f.must(f.create("preemptible", "instances: 9", oneCPU))
	wantError(t, f.scale("db", 3), "quota exceeded")
	f.must(f.update("db", "instances: 2", withStorage+", env: {VERSION: 2}"))
	f.mustDo(fsm.Event{UpdateControlled: &fsm.UpdateControlled{Job: teamKey("db"), Action: fsm.Rollback}})
}

func TestOverflowingResourcesAreRejected(t *testing.T) {
	f := newRoleFixture(t)
	for fields, want := range map[string]string{
		oneCPU + ", storage: [{name: a, size: 8000000TB}]":                                                 "storage size is too large",
		oneCPU + ", storage: [{name: a, size: 4611686018427387904}, {name: b, size: 4611686018427387904}]": "storage size is too large",
		"resources: {cpu: 1, ram: 64MB, disk: 300TB}, storage: [{name: a, size: 300TB}]":                   "storage size is too large",
		"resources: {cpu: 1, ram: 64MB, disk: 9223372036854775807}":                                        "disk is too large",
		"resources: {cpu: 1, ram: 9223372036854775807}":                                                    "ram is too large",
		"resources: {cpu: 1e300, ram: 64MB}":                                                               "too many CPUs",
	} {
		wantError(t, f.create("db", "instances: 1", fields), want)
	}
}
