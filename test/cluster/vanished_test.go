package cluster

import (
	"fmt"
	"strings"
	"testing"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/test/support/needs"
)

// wantNoStart fails if a task of the job has started on a host after some time.
func (d *database) wantNoStart(host *Host, after time.Time) {
	d.Helper()
	for _, t := range d.Launches(dbJob) {
		d.mu.Lock()
		started := t.started
		d.mu.Unlock()
		if t.Host == host && started.After(after) {
			d.Fatalf("%v has started without its volume", t)
		}
	}
}

func forEachLoss(t *testing.T, test func(t *testing.T, missing bool)) {
	for _, missing := range []bool{false, true} {
		t.Run(fmt.Sprint("missing=", missing), func(t *testing.T) { test(t, missing) })
	}
}

// A batch job that may fail only once waits for long, and across a failover.
func TestVanishedVolumeReturns(t *testing.T) {
	needs.Time(t)
	forEachLoss(t, func(t *testing.T, missing bool) {
		Run(t, Config{}, func(t *testing.T, c *Cluster) {
			c.Dewar("job", "create", c.JobFile("db", "max_task_failures: 1, "+expandTask(" restart=no checks=no storage=100MB")))
			c.Until("the first task", func() bool { return len(c.Tasks(dbJob)) == 1 && c.Tasks(dbJob)[0].Health().Ready })
			time.Sleep(5 * time.Second)
			d := &database{Cluster: c, T: t, first: c.Tasks(dbJob)[0]}
			lost := time.Now()
			d.first.Host.Unmount(missing)
			time.Sleep(5 * time.Minute)
			d.restartWith("--role", "dewar")
			time.Sleep(20 * time.Minute)
			d.wantNoStart(d.first.Host, lost)
			d.wantCause(dbJob, v1.CauseVolumeLost, "/"+d.first.Volumes[0])
			d.wantCause(dbJob, v1.CauseVolumeLost, "not mounted")
			if status, err := d.Client.JobStatus(t.Context(), dbJob); err != nil || status.Health.Restarts != 1 || status.Health.CrashLooping > 0 { // the reboot has ended one task
				t.Errorf("waiting counts as failing: %+v, %v", status.Health, err)
			}

			back := time.Now()
			d.first.Host.Mount()
			next := d.awaitSuccessor(d.first)
			d.wantVolumes(next, d.first.Volumes)
			if delay := next.Launched.Sub(back); delay > 70*time.Second {
				t.Errorf("the instance started %v after the volume's return", delay)
			}
			time.Sleep(5 * time.Second)
			if why, _ := d.TryDewar("job", "why", dbJob); strings.Contains(why, "--abandon") {
				t.Errorf("job why still advises abandoning:\n%s", why)
			}
		})
	})
}

func TestVanishedVolumeIsAbandoned(t *testing.T) {
	forEachLoss(t, func(t *testing.T, missing bool) {
		runDatabase(t, Config{Hosts: 1}, oneVolume, func(d *database) {
			host := d.first.Host
			host.Unmount(missing)
			time.Sleep(time.Minute)
			defer host.ToMaster.Add(messageRule("delay", nil))() // so that a task is checking for the volume
			launches := len(d.Launches(dbJob))
			cause := d.wantCause(dbJob, v1.CauseVolumeLost, "vanished")
			for len(d.Launches(dbJob)) == launches {
				time.Sleep(time.Millisecond)
			}
			d.followAdvice(cause)
			next := d.awaitSuccessor(d.first)
			if next.Volumes[0] == d.first.Volumes[0] {
				d.Fatalf("%v has the abandoned volume", next)
			}

			// The old volume keeps its identity.
			d.awaitListed(d.first.Volumes[0])
			switched := time.Now()
			d.Dewar("volume", "use", "--yes", d.first.Volumes[0])
			time.Sleep(2 * time.Minute)
			d.wantNoStart(host, switched)
			host.Mount()
			d.wantVolumes(d.awaitSuccessor(next), d.first.Volumes)
		})
	})
}

func TestUpdateSkipsVanishedVolume(t *testing.T) {
	needs.Time(t)
	forEachLoss(t, func(t *testing.T, missing bool) {
		Run(t, Config{}, func(t *testing.T, c *Cluster) {
			file := func(words string) string {
				return c.JobFile("db", `instances: 2, constraints: {host: "limit:1"}, `+Service(words, oneVolume))
			}
			c.Dewar("job", "create", "--wait", file("v=1"))
			d := &database{Cluster: c, T: t, first: c.Tasks(dbJob)[0]}
			lost := time.Now()
			d.first.Host.Unmount(missing)
			time.Sleep(time.Minute)
			c.Dewar("job", "update", "--wait", file("v=2"))
			if status := c.Dewar("update", "status", dbJob); !strings.Contains(status, "skipped instance 0") {
				t.Errorf("update status printed:\n%s", status)
			}
			d.wantNoStart(d.first.Host, lost)
			d.first.Host.Mount()
			c.Dewar("job", "wait", "--ready", dbJob)
			for _, task := range c.Tasks(dbJob) {
				if !strings.Contains(version(&task.Spec), "v=2") {
					t.Errorf("%v runs %q", task, version(&task.Spec))
				}
			}
		})
	})
}

func TestVanishedVolumeDoesNotHideFailure(t *testing.T) {
	Run(t, Config{}, func(t *testing.T, c *Cluster) {
		file := func(words string) string {
			return c.JobFile("db", `instances: 2, update_config: {max_failures: 1}, constraints: {host: "limit:1"}, `+Service(words, oneVolume))
		}
		c.Dewar("job", "create", "--wait", file("v=1"))
		first := c.Tasks(dbJob)
		first[0].Host.Unmount(true)
		time.Sleep(time.Minute)
		if output, status := c.TryDewar("job", "update", "--wait", file("v=2 exit=1s")); status != 1 {
			t.Fatalf("the update whose only task crashes exited with status %d:\n%s", status, output)
		}
		if status := c.Dewar("update", "status", dbJob); !strings.Contains(status, "1 could not run, and none passed") {
			t.Errorf("update status printed:\n%s", status)
		}
		first[0].Host.Mount()
		c.Dewar("job", "wait", "--ready", dbJob)
		for _, task := range c.Tasks(dbJob) {
			if !strings.Contains(version(&task.Spec), "v=1") {
				t.Errorf("%v runs %q", task, version(&task.Spec))
			}
		}
	})
}

// An instance that already runs the new version shows that it works.
func TestSkippedInstanceDoesNotFailWorkingVersion(t *testing.T) {
	Run(t, Config{}, func(t *testing.T, c *Cluster) {
		file := func(words string) string {
			return c.JobFile("db", `instances: 3, update_config: {max_failures: 1}, constraints: {host: "limit:1"}, `+Service(words, oneVolume))
		}
		c.Dewar("job", "create", "--wait", file("v=1"))
		first := c.Tasks(dbJob)
		next := file("v=2 exit=1s on=" + first[1].Host.Name)
		c.Dewar("job", "update", "--wait", next, dbJob+"/0")
		first[2].Host.Unmount(true)
		time.Sleep(time.Minute)
		if output := c.Dewar("job", "update", "--wait", next); !strings.Contains(output, "ROLLED_FORWARD, 1 failed, skipped instance 2") {
			t.Errorf("the update printed:\n%s", output)
		}
	})
}
