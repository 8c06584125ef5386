package cluster

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/local/minimesos/faults"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/test/support/needs"
)

const fixedPort = "ports: {db: 5000}"

// serviceWithCPUs is Service for another number of CPUs.
func serviceWithCPUs(cpus float64, fields ...string) string {
	return strings.Replace(Service("", fields...), "cpu: 1", fmt.Sprint("cpu: ", cpus), 1)
}

// describeReserved returns the reservations on a host, except for memory.
func describeReserved(h *Host) string {
	var parts []string
	for _, r := range h.Reserved() {
		switch {
		case r.Name == "mem":
		case r.Ranges != nil:
			parts = append(parts, fmt.Sprint("port=", r.Ranges.Range[0].Begin))
		case r.GetDisk().GetPersistence() != nil:
			parts = append(parts, fmt.Sprintf("volume=%.4g", r.Scalar.Value))
		default:
			parts = append(parts, fmt.Sprintf("%s=%.4g", r.Name, r.Scalar.Value))
		}
	}
	slices.Sort(parts)
	return strings.Join(parts, " ")
}

func (d *database) awaitReserved(want string) {
	d.Helper()
	d.Until("the reservations "+want, func() bool { return describeReserved(d.first.Host) == want })
}

func (d *database) wantFirstTaskOnly() {
	d.Helper()
	if tasks := d.Launches(dbJob); len(tasks) != 1 || !d.first.Ended().IsZero() {
		d.Fatalf("got the tasks %v, want only the first one, still running", tasks)
	}
}

// Each operation in a volume's life is lost in turn, together with the memory of one party. The
// outcome must always be the same, without help from an operator.
func TestVolumeLifeWithFaultAtEveryOperation(t *testing.T) {
	needs.Time(t)
	crashLeader := func(c *Cluster) {
		c.Nodes[0].Kill()
		c.Nodes[0].Start()
	}
	for name, tt := range map[string]struct {
		lost  faults.Rule
		crash func(*Cluster)
	}{
		"call and leader":     {faults.Rule{Message: "ACCEPT", Fault: faults.Drop}, crashLeader},
		"response and leader": {faults.Rule{Message: "ACCEPT", Fault: faults.DropResponse}, crashLeader},
		"response and master": {faults.Rule{Message: "ACCEPT", Fault: faults.DropResponse}, (*Cluster).StartMaster},
		"message and master":  {faults.Rule{Message: "Checkpoint", Fault: faults.Drop}, (*Cluster).StartMaster},
		"message and agent":   {faults.Rule{Message: "Checkpoint", Fault: faults.Drop}, func(c *Cluster) { c.Hosts[0].Reconnect() }},
	} {
		t.Run(name, func(t *testing.T) {
			skip := 0
			for runVolumeLife(t, tt.lost, skip, tt.crash) {
				skip++
			}
			if skip < 3 {
				t.Errorf("only %d messages were lost, want at least those that create, grow and destroy the volume", skip)
			}
		})
	}
}

// runVolumeLife creates, grows and deletes a volume. It applies a rule to one message after skipping
// some, and then calls crash. It reports whether there were that many messages.
func runVolumeLife(t *testing.T, lost faults.Rule, skip int, crash func(*Cluster)) (injected bool) {
	Run(t, Config{Hosts: 1}, func(t *testing.T, c *Cluster) {
		host, rules := c.Hosts[0], &c.Mesos.Calls
		if lost.Message == "Checkpoint" {
			rules = &host.ToAgent
		}
		if skip > 0 {
			rules.Add(faults.Rule{Message: lost.Message, Count: skip})
		}
		lost.Count = 1
		rules.Add(lost)
		await := func(reserved string, tasks int) {
			c.Until(fmt.Sprintf("%d tasks and the reservations %q after %d messages", tasks, reserved, skip), func() bool {
				if !injected && !rules.Any() {
					injected = true
					crash(c)
				}
				return describeReserved(host) == reserved && len(c.Tasks(dbJob)) == tasks
			})
		}
		c.Dewar("job", "create", c.JobFile("db", serviceWithCPUs(1, oneVolume, fixedPort)))
		await("cpus=1.01 disk=64 port=5000 volume=100", 1)
		c.Dewar("job", "update", c.JobFile("db", serviceWithCPUs(2, "storage: [{name: data, size: 150MB}]")+", update_config: {start_timeout: 1h}"))
		await("cpus=2.01 disk=64 volume=150", 1)
		c.Dewar("job", "kill", "--wait", dbJob)
		c.Dewar("volume", "rm", "--yes", dbJob)
		await("", 0)
		if tasks := c.Launches(dbJob); !slices.Equal(tasks[0].Volumes, tasks[len(tasks)-1].Volumes) {
			t.Errorf("after %d messages: the volume has changed during the update", skip)
		}
	})
	return injected
}

func TestInstanceWaitsForItsHost(t *testing.T) {
	runDatabase(t, Config{}, oneVolume, func(d *database) {
		if _, status := d.TryDewar("volume", "rm", "--abandon", "--yes", dbJob+"/0"); status == 0 {
			d.Fatal("abandoned the volume of a running task")
		}
		d.first.Host.Partition()
		time.Sleep(time.Hour)
		d.wantCause(dbJob, v1.CauseVolumeHostLost, "is unreachable")
		d.first.Host.Recover()
		time.Sleep(time.Minute)
		d.wantFirstTaskOnly()
	})
}

// A preferred job that needs the whole host gets neither the task's resources nor, while the
// instance is stopped, its reservation.
func TestReservationIsNotGivenAway(t *testing.T) {
	runDatabase(t, Config{Hosts: 1}, oneVolume, func(d *database) {
		d.Dewar("job", "create", d.JobFile("big", serviceWithCPUs(3.5)+", tier: preferred"))
		time.Sleep(10 * time.Minute)
		d.wantFirstTaskOnly()
		d.Dewar("job", "kill", dbJob)
		time.Sleep(10 * time.Minute)
		d.Dewar("job", "restart", dbJob)
		d.awaitSuccessor(d.first)
		if tasks := d.Launches("www/prod/big"); len(tasks) > 0 {
			d.Errorf("the other job has the tasks %v", tasks)
		}
	})
}

func TestUpdateWithoutCapacityStopsNothing(t *testing.T) {
	runDatabase(t, Config{Hosts: 1}, oneVolume, func(d *database) {
		before := describeReserved(d.first.Host)
		d.Dewar("job", "create", "--wait", d.JobFile("other", serviceWithCPUs(2)))
		d.Dewar("job", "update", d.JobFile("db", serviceWithCPUs(3, oneVolume)+", update_config: {start_timeout: 2m}"))
		time.Sleep(time.Minute)
		d.wantCause(dbJob, v1.CauseReserving, "CPUs: 2 needed, 0.98 free")
		time.Sleep(5 * time.Minute)
		if updates, err := d.Client.ListUpdates(d.Context(), dbJob); err != nil || updates[0].Status != v1.UpdateRolledBack {
			d.Errorf("got the updates %+v, %v; want a rollback", updates, err)
		}
		d.wantFirstTaskOnly()
		d.awaitReserved(before)
	})
}

// The decrease stays reserved during the update, so that the rollback finds it.
func TestRollbackOnFullHost(t *testing.T) {
	runDatabase(t, Config{Hosts: 1}, oneVolume, func(d *database) {
		before := describeReserved(d.first.Host)
		d.Dewar("job", "create", d.JobFile("other", serviceWithCPUs(0.8)+", instances: 4"))
		d.Dewar("job", "update", d.JobFile("db", serviceWithCPUs(0.2, oneVolume)+", update_config: {watch: 1h}"))
		smaller := d.awaitSuccessor(d.first)
		time.Sleep(10 * time.Minute)
		d.Dewar("update", "rollback", dbJob)
		d.awaitSuccessor(smaller)
		d.awaitReserved(before)
	})
}

func TestIncreaseLeavesPreemptedCapacityAlone(t *testing.T) {
	runDatabase(t, Config{Hosts: 1}, oneVolume, func(d *database) {
		d.Dewar("job", "create", "--wait", d.JobFile("low", serviceWithCPUs(2.5)))
		d.Dewar("job", "update", d.JobFile("db", serviceWithCPUs(3, oneVolume)+", update_config: {start_timeout: 1h}"))
		d.Dewar("job", "create", "--wait", "--timeout", "5m", d.JobFile("high", serviceWithCPUs(2.5)+", tier: preferred"))
	})
}

func TestVolumeOutlivesJob(t *testing.T) {
	runDatabase(t, Config{}, oneVolume, func(d *database) {
		d.Dewar("job", "kill", "--wait", dbJob)
		d.Dewar("job", "rm", dbJob)
		d.awaitReserved("volume=100")
		d.Dewar("job", "create", d.JobFile("db", serviceWithCPUs(2, oneVolume)))
		d.wantVolumes(d.awaitSuccessor(d.first), d.first.Volumes)
	})
}

func TestRestoreOfBackupWithoutVolume(t *testing.T) {
	needs.Time(t)
	for _, confirm := range []bool{false, true} {
		Run(t, Config{Hosts: 2}, func(t *testing.T, c *Cluster) {
			backup, file := c.Dir+"/backup", c.JobFile("db", Service("", oneVolume))
			c.Dewar("cluster", "backup", backup)
			c.Dewar("job", "create", "--wait", file)
			d := &database{Cluster: c, T: t, first: c.Tasks(dbJob)[0]}
			d.first.Host.Crash()
			d.Dewar("cluster", "restore", "--yes", backup)
			d.Dewar("job", "create", file)
			time.Sleep(time.Hour)
			d.wantCause(dbJob, v1.CauseVolumeUnconfirmed, "dewar volume create "+dbJob+"/0")
			if confirm {
				d.Dewar("volume", "create", dbJob)
				d.awaitSuccessor(d.first)
			} else {
				d.first.Host.Recover()
				d.wantVolumes(d.awaitSuccessor(d.first), d.first.Volumes)
			}
		})
	}
}

func TestNewStorageEntryAfterRestore(t *testing.T) {
	runDatabase(t, Config{Hosts: 1}, oneVolume, func(d *database) {
		d.Dewar("cluster", "backup", d.Dir+"/backup")
		d.Dewar("cluster", "restore", "--yes", d.Dir+"/backup")
		d.Dewar("job", "update", d.JobFile("db", Service("", twoVolumes)))
		time.Sleep(time.Minute)
		d.wantCause(dbJob, v1.CauseReserving, "dewar volume create")
		d.Dewar("volume", "create", "--all")
		if task := d.awaitSuccessor(d.first); len(task.Volumes) != 2 || task.Volumes[0] != d.first.Volumes[0] {
			d.Errorf("%v has the volumes %q", task, task.Volumes)
		}
	})
}

// A volume counts for a limit while its instance is down, or the instance could not return.
func TestLimitCountsVolumes(t *testing.T) {
	Run(t, Config{Hosts: 1}, func(t *testing.T, c *Cluster) {
		c.Dewar("job", "create", "--wait", c.JobFile("db", Service("", oneVolume)+", constraints: {host: 'limit:1'}"))
		c.Dewar("job", "kill", "--wait", dbJob)
		c.Dewar("job", "scale", dbJob, "2")
		time.Sleep(time.Minute)
		if volumes := c.Hosts[0].Volumes(); len(volumes) != 1 {
			t.Errorf("instance 1 was placed next to the volume of instance 0: %q", volumes)
		}
	})
}

// A volume also counts while its instance runs elsewhere without storage, because it is about to return.
func TestLimitCountsVolumeOfDisplacedInstance(t *testing.T) {
	needs.Time(t)
	// Instance 0 has its volume on host1, and runs on host3. Both are in rack r1.
	for _, test := range []struct {
		name, constraints string
		hosts             int
		want              []string // the possible hosts of instance 1
	}{
		{"host", "host: 'limit:1', rack: r1", 5, []string{"host5"}},
		{"rack counts the instance once", "rack: 'limit:2', host: 'host1,host3'", 3, []string{"host1", "host3"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			Run(t, Config{Hosts: test.hosts}, func(t *testing.T, c *Cluster) {
				c.Dewar("job", "create", "--wait", c.JobFile("db", Service("", oneVolume)+", constraints: {host: host1}"))
				c.Dewar("job", "update", "--wait", c.JobFile("db", Service("")+", constraints: {host: host3}"))
				c.Dewar("job", "create", "--wait", c.JobFile("filler", Service("")+", constraints: {host: "+test.want[0]+"}"))
				c.Dewar("job", "update", "--wait", c.JobFile("db", Service("", oneVolume)+", instances: 2, constraints: {"+test.constraints+"}"))
				if tasks := c.Tasks(dbJob); len(tasks) != 2 || tasks[0].Host.Name != "host1" || !slices.Contains(test.want, tasks[1].Host.Name) {
					t.Errorf("got the tasks %v, want one on host1 and one on any of %q", tasks, test.want)
				}
			})
		})
	}
}

func TestCronRunsShareVolume(t *testing.T) {
	Run(t, Config{}, func(t *testing.T, c *Cluster) {
		c.Dewar("job", "create", c.JobFile("db", `cron_schedule: "*/5 * * * *", cron_collision_policy: kill, `+expandTask("restart=no checks=no storage=100MB")))
		time.Sleep(18 * time.Minute)
		if runs := c.Launches(dbJob); len(runs) != 3 || len(runs[0].Volumes) != 1 || !slices.Equal(runs[0].Volumes, runs[2].Volumes) {
			t.Errorf("got the tasks %v, want three with the same volume", runs)
		}
	})
}

func TestOtherFrameworksVolumesAreIgnored(t *testing.T) {
	runDatabase(t, Config{Hosts: 1}, oneVolume, func(d *database) {
		before := describeReserved(d.first.Host)
		d.Dewar("job", "kill", "--wait", dbJob)
		d.restartWith("--framework", "another")
		d.restartWith("--dir", d.Dir+"/empty")
		time.Sleep(10 * time.Minute)
		if list := d.Dewar("volume", "list"); strings.Contains(list, d.first.Volumes[0]) || describeReserved(d.first.Host) != before {
			d.Errorf("the host has %q instead of %q, and the volumes are:\n%s", describeReserved(d.first.Host), before, list)
		}
	})
}

// An update that adds or removes storage keeps the reservation of the revision that has it. The
// other revision must be able to use that, because no other host may have its fixed port.
func TestTaskWithoutStorageUsesItsReservation(t *testing.T) {
	needs.Time(t)
	runDatabase(t, Config{Hosts: 1}, oneVolume+", "+fixedPort, func(d *database) {
		for _, cpus := range []float64{1, 3.5} {
			d.Dewar("job", "update", "--wait", d.JobFile("db", serviceWithCPUs(cpus, fixedPort)))
			d.Dewar("job", "update", "--wait", d.JobFile("db", serviceWithCPUs(1, oneVolume, fixedPort)))
		}
		d.wantVolumes(d.Tasks(dbJob)[0], d.first.Volumes)
		d.awaitReserved("cpus=1.01 disk=64 port=5000 volume=100")
	})
}

func TestDynamicPortBecomesFixed(t *testing.T) {
	runDatabase(t, Config{Hosts: 1}, oneVolume, func(d *database) {
		port := d.first.Ports["http"]
		d.Dewar("job", "update", d.JobFile("db", Service("", oneVolume, fmt.Sprintf("ports: {db: %d}", port))))
		if got := d.awaitSuccessor(d.first).Ports["db"]; got != port {
			d.Errorf("the task has port %d, want %d", got, port)
		}
	})
}
