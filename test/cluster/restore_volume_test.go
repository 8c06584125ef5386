package cluster

import (
	"strings"
	"testing"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/test/support/needs"
)

// moveToNewVolume abandons the first volume while its host is down, and lets the host return.
func (d *database) moveToNewVolume() (newer *Task) {
	d.Helper()
	d.first.Host.Crash()
	time.Sleep(3 * time.Minute)
	d.Dewar("volume", "rm", "--abandon", "--yes", dbJob+"/0")
	newer = d.awaitSuccessor(d.first)
	d.first.Host.Recover()
	d.awaitListed(d.first.Volumes[0])
	return newer
}

// wantChoice checks that the instance does not start until a user selects the volume of its last task.
func (d *database) wantChoice(last *Task) {
	d.Helper()
	time.Sleep(20 * time.Minute)
	if launches := d.Launches(dbJob); launches[len(launches)-1] != last {
		d.Fatalf("%v was launched with the volumes %q", launches[len(launches)-1], launches[len(launches)-1].Volumes)
	}
	d.wantCause(dbJob, v1.CauseVolumeAmbiguous, last.Volumes[0])
	if list := d.Dewar("volume", "list"); strings.Contains(list, v1.VolumeAttached) {
		d.Errorf("a volume is listed as attached before one was chosen:\n%s", list)
	}
	d.Dewar("volume", "use", "--yes", last.Volumes[0])
	d.wantVolumes(d.awaitSuccessor(last), last.Volumes)
}

func TestRestoreStartsNoInstanceOnOutdatedVolume(t *testing.T) {
	needs.Time(t)
	// Each function runs between the move and the check, and returns the last task that had the current data.
	for name, restoreAfter := range map[string]func(d *database, newer *Task, restore func()) *Task{
		"running": func(d *database, newer *Task, restore func()) *Task {
			restore()
			time.Sleep(time.Minute)
			d.wantCause(dbJob, v1.CauseVolumeRestored, newer.ID)
			return newer
		},
		"stopped": func(d *database, newer *Task, restore func()) *Task {
			d.Dewar("job", "stop", "--wait", dbJob)
			restore()
			return newer
		},
		"new leader during the stop": func(d *database, newer *Task, restore func()) *Task {
			restore()
			time.Sleep(30 * time.Second)
			leader := d.Leader()
			leader.Kill()
			leader.Start()
			return newer
		},
		"host unreachable during the stop": func(d *database, newer *Task, restore func()) *Task {
			restore()
			time.Sleep(10 * time.Second)
			newer.Host.Partition()
			time.Sleep(10 * time.Minute)
			d.wantCause(dbJob, v1.CauseVolumeRestored, "dewar volume use "+d.first.Volumes[0])
			newer.Host.Recover()
			return newer
		},
		"selected again after the backup": func(d *database, newer *Task, restore func()) *Task {
			d.Dewar("cluster", "backup", d.Dir+"/backup")
			d.Dewar("volume", "use", "--yes", d.first.Volumes[0])
			last := d.awaitSuccessor(newer)
			restore()
			return last
		},
	} {
		t.Run(name, func(t *testing.T) {
			Run(t, Config{Hosts: 2}, func(t *testing.T, c *Cluster) {
				c.Dewar("job", "create", "--wait", c.JobFile("db", "shutdown_delay: 2m, "+Service("", oneVolume)))
				d := &database{Cluster: c, T: t, first: c.Tasks(dbJob)[0]}
				d.Dewar("cluster", "backup", d.Dir+"/backup")
				restore := func() { d.Dewar("cluster", "restore", "--yes", d.Dir+"/backup") }
				d.wantChoice(restoreAfter(d, d.moveToNewVolume(), restore))
			})
		})
	}
}

// An instance that has only been restarted since the backup needs no help.
func TestRestoreRestartsInstanceOnItsOnlyVolume(t *testing.T) {
	runDatabase(t, Config{}, oneVolume, func(d *database) {
		d.Dewar("cluster", "backup", d.Dir+"/backup")
		d.Dewar("job", "restart", dbJob)
		second := d.awaitSuccessor(d.first)
		restored := time.Now()
		d.Dewar("cluster", "restore", "--yes", d.Dir+"/backup")
		third := d.awaitSuccessor(second)
		d.wantVolumes(third, d.first.Volumes)
		if delay := third.Launched.Sub(restored); delay > 15*time.Second {
			d.Errorf("the instance started %v after the restore", delay)
		}
	})
}

// A task that has run throughout proves that its volume is the current one, so its successor needs no choice.
func TestRunningTaskConfirmsRestoredVolume(t *testing.T) {
	runDatabase(t, Config{}, oneVolume, func(d *database) {
		newer := d.moveToNewVolume()
		d.Dewar("cluster", "backup", d.Dir+"/backup")
		d.Dewar("cluster", "restore", "--yes", d.Dir+"/backup")
		time.Sleep(time.Minute)
		d.Dewar("job", "restart", dbJob)
		d.wantVolumes(d.awaitSuccessor(newer), newer.Volumes)
	})
}
