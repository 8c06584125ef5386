package cluster

import (
	"slices"
	"strings"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/test/support/needs"
)

const (
	dbJob      = "www/prod/db"
	oneVolume  = "storage: [{name: data, size: 100MB}]"
	twoVolumes = "storage: [{name: data, size: 100MB}, {name: wal, size: 10MB}]"
)

// database is a cluster with one instance that has storage.
type database struct {
	*Cluster
	*testing.T
	first *Task
}

func runDatabase(t *testing.T, config Config, storage string, test func(*database)) {
	Run(t, config, func(t *testing.T, c *Cluster) {
		c.Dewar("job", "create", "--wait", c.JobFile("db", Service("", storage)))
		test(&database{Cluster: c, T: t, first: c.Tasks(dbJob)[0]})
	})
}

// awaitSuccessor returns the instance's only task once that is ready and newer than old.
func (d *database) awaitSuccessor(old *Task) *Task {
	d.Helper()
	d.Until("a new task", func() bool {
		tasks := d.Tasks(dbJob)
		return len(tasks) == 1 && tasks[0].Launched.After(old.Launched) && tasks[0].Health().Ready
	})
	return d.Tasks(dbJob)[0]
}

func (d *database) wantVolumes(task *Task, want []string) {
	d.Helper()
	if !slices.Equal(task.Volumes, want) {
		d.Fatalf("%v has the volumes %q, want %q", task, task.Volumes, want)
	}
}

func (d *database) awaitListed(id string) {
	d.Helper()
	d.Until("volume "+id+" to be listed", func() bool { return strings.Contains(d.Dewar("volume", "list"), id) })
}

// wantCause returns a cause of the job's first instance that needs an explanation.
func (d *database) wantCause(job, code, text string) v1.Cause {
	d.Helper()
	why, err := d.Client.ExplainJob(d.Context(), job, client.AllInstances)
	if err != nil || len(why.Instances) == 0 {
		d.Fatalf("ExplainJob() = %+v, %v", why, err)
	}
	causes := why.Instances[0].Details
	i := slices.IndexFunc(causes, func(c v1.Cause) bool { return c.Code == code && strings.Contains(c.Message, text) })
	if i < 0 {
		d.Fatalf("no cause %s with %q in %+v", code, text, causes)
	}
	return causes[i]
}

func (d *database) followAdvice(cause v1.Cause) {
	d.Helper()
	d.Dewar(append(strings.Fields(cause.Commands[0])[1:], "--yes")...)
}

// restartWith restarts the scheduler with another value of a flag.
func (d *database) restartWith(flag, value string) {
	n := d.Nodes[0]
	n.Stop()
	if i := slices.Index(n.Flags, flag); i >= 0 {
		n.Flags[i+1] = value
	} else {
		n.Flags = append(n.Flags, flag, value)
	}
	n.Start()
	time.Sleep(20 * time.Second)
}

func TestAbandonOnDrainedHosts(t *testing.T) {
	runDatabase(t, Config{}, twoVolumes, func(d *database) {
		task, used := d.first, d.first.Volumes
		for range 2 {
			d.Dewar("cluster", "drain", "--wait", task.Host.Name)
			time.Sleep(time.Minute)
			d.Dewar("volume", "rm", "--abandon", "--yes", dbJob+"/0")
			task = d.awaitSuccessor(task)
			if slices.Contains(used, task.Volumes[0]) || slices.Contains(used, task.Volumes[1]) {
				d.Fatalf("%v has old volumes: %q", task, task.Volumes)
			}
			used = slices.Concat(used, task.Volumes)
		}

		d.Dewar("cluster", "activate", d.first.Host.Name)
		d.Dewar("volume", "use", "--yes", d.first.Volumes[1])
		returned := d.awaitSuccessor(task)
		d.wantVolumes(returned, d.first.Volumes)
		d.Dewar("volume", "use", "--yes", d.first.Volumes[0]) // it is in use already
		time.Sleep(time.Minute)
		if !returned.Ended().IsZero() {
			d.Error("selecting the volume in use restarted the instance")
		}
		d.Dewar("volume", "use", "--yes", task.Volumes[0])
		d.wantVolumes(d.awaitSuccessor(returned), task.Volumes)
	})
}

func TestAbandonAfterEachLoss(t *testing.T) {
	runDatabase(t, Config{}, oneVolume, func(d *database) {
		task, used := d.first, d.first.Volumes
		for range 2 {
			lost := task
			lost.Host.Crash()
			time.Sleep(3 * time.Minute)
			d.followAdvice(d.wantCause(dbJob, v1.CauseVolumeHostLost, lost.Host.Name))
			if output, status := d.TryDewar("volume", "use", "--yes", lost.Volumes[0]); status == 0 || !strings.Contains(output, "has not offered") {
				d.Errorf("volume use exited with status %d while the host is down: %s", status, output)
			}
			task = d.awaitSuccessor(lost)
			if slices.Contains(used, task.Volumes[0]) {
				d.Fatalf("%v has the old volume %s", task, task.Volumes[0])
			}
			used = slices.Concat(used, task.Volumes)
			lost.Host.Recover()
			d.awaitListed(lost.Volumes[0])
		}

		// Deleting the replacement is the other way back.
		d.Dewar("job", "kill", "--wait", dbJob)
		d.Dewar("volume", "rm", "--yes", used[2])
		d.Dewar("job", "restart", dbJob)
		time.Sleep(time.Minute)
		d.wantCause(dbJob, v1.CauseVolumeAmbiguous, "dewar volume use")
		d.Dewar("volume", "rm", "--yes", used[1])
		d.wantVolumes(d.awaitSuccessor(task), d.first.Volumes)
	})
}

func TestRestoreUndoesAbandon(t *testing.T) {
	runDatabase(t, Config{}, oneVolume, func(d *database) {
		backup := d.Dir + "/backup"
		d.Dewar("cluster", "backup", backup)
		d.Dewar("cluster", "drain", "--wait", d.first.Host.Name)
		d.Dewar("volume", "rm", "--abandon", "--yes", dbJob+"/0")
		newer := d.awaitSuccessor(d.first)
		d.Dewar("cluster", "restore", "--yes", backup)
		d.awaitListed(newer.Volumes[0])
		d.Dewar("volume", "use", "--yes", d.first.Volumes[0])
		restored := d.awaitSuccessor(newer)
		d.wantVolumes(restored, d.first.Volumes)

		// An adopted volume does not take the place of an abandoned one either.
		d.Dewar("cluster", "drain", "--wait", restored.Host.Name)
		d.Dewar("volume", "rm", "--abandon", "--yes", dbJob+"/0")
		time.Sleep(time.Minute)
		d.wantCause(dbJob, v1.CauseVolumeUnconfirmed, "dewar volume create")
		d.Dewar("volume", "use", "--yes", newer.Volumes[0])
		d.wantVolumes(d.awaitSuccessor(restored), newer.Volumes)
	})
}

func TestDeletionOnFrozenHost(t *testing.T) {
	runDatabase(t, Config{}, oneVolume, func(d *database) {
		host := d.first.Host
		d.Dewar("job", "kill", "--wait", dbJob)
		host.Partition()
		d.Dewar("volume", "rm", "--yes", dbJob)
		time.Sleep(3 * time.Minute)
		host.Recover()
		time.Sleep(10 * time.Minute)
		if left := host.Reserved(); len(left) > 0 {
			d.Errorf("still reserved: %v", left)
		}
		d.Dewar("job", "restart", dbJob)
		if task := d.awaitSuccessor(d.first); task.Volumes[0] == d.first.Volumes[0] {
			d.Errorf("%v has the deleted volume", task)
		}
	})
}

func TestChangedIdentity(t *testing.T) {
	tests := []struct{ name, flag, value string }{
		{"other role", "--role", "other"},
		{"role with the same prefix", "--role", "dewar2"},
		{"other framework", "--framework", "other"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			runDatabase(t, Config{}, oneVolume, func(d *database) {
				d.restartWith(tt.flag, tt.value)
				want := tt.flag + " dewar"
				outputs := map[string]string{
					"the log":        strings.Join(d.Log(), "\n"),
					"cluster status": d.Dewar("cluster", "status"),
					"job why":        d.Dewar("job", "why"),
				}
				for where, text := range outputs {
					if !strings.Contains(text, "1 volume created with "+want) {
						d.Errorf("%s lacks %q:\n%s", where, want, text)
					}
				}
				d.wantCause(dbJob, v1.CauseVolumeOwner, want)
				d.Dewar("job", "restart", dbJob+"/0")
				time.Sleep(time.Minute)
				d.wantCause(dbJob, v1.CauseVolumeOwner, want)
				d.restartWith(tt.flag, "dewar")
				d.wantVolumes(d.awaitSuccessor(d.first), d.first.Volumes)
			})
		})
	}
}

func TestChildRole(t *testing.T) {
	needs.Time(t)
	runDatabase(t, Config{}, oneVolume, func(d *database) {
		d.restartWith("--role", "dewar/db")
		larger := strings.Replace(Service("", twoVolumes), "cpu: 1", "cpu: 2", 1)
		d.Dewar("job", "update", "--wait", d.JobFile("db", larger))
		task := d.Tasks(dbJob)[0]
		if task.Volumes[0] != d.first.Volumes[0] {
			d.Fatalf("%v has the volumes %q", task, task.Volumes)
		}
		output, _ := d.TryDewar("job", "update", "--wait", d.JobFile("db", strings.Replace(larger, "100MB", "200MB", 1)))
		if !strings.Contains(output, "can grow only if the scheduler has --role dewar") || !task.Ended().IsZero() {
			d.Errorf("growing the volume stopped the task at %v, and printed:\n%s", task.Ended(), output)
		}
		d.restartWith("--role", "dewar")
		d.wantCause(dbJob, v1.CauseVolumeOwner, "volume wal")
		d.restartWith("--role", "dewar/db")
		d.Dewar("job", "kill", "--wait", dbJob)
		d.Dewar("volume", "rm", "--yes", dbJob)
		d.Until("nothing to be reserved", func() bool { return len(task.Host.Reserved()) == 0 })
	})
}

func TestLostVolume(t *testing.T) {
	tests := []struct {
		name      string
		lose      func(*Host)
		wantCause string
	}{
		{
			name: "meta directory removed",
			lose: func(h *Host) {
				h.Crash()
				h.change("lost its meta directory", func() { h.reserved = nil })
				h.RenewID()
			},
			wantCause: "the data is still in volumes/roles/dewar/www-prod-db-0-data-",
		},
		{
			name: "volume destroyed",
			lose: func(h *Host) {
				h.Crash()
				time.Sleep(3 * time.Minute)
				h.change("lost its volumes", func() {
					h.reserved = slices.DeleteFunc(slices.Clone(h.reserved), func(r mesos.Resource) bool { return r.Disk != nil })
				})
				h.Recover()
			},
			wantCause: "destroyed outside Dewar",
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			runDatabase(t, Config{}, oneVolume, func(d *database) {
				tt.lose(d.first.Host)
				time.Sleep(3 * time.Minute)
				d.followAdvice(d.wantCause(dbJob, v1.CauseVolumeLost, tt.wantCause))
				d.awaitSuccessor(d.first)
			})
		})
	}
}

// While a restart is under way, the volume is not offered for a moment.
func TestRestartNeverAdvisesAbandoning(t *testing.T) {
	runDatabase(t, Config{}, oneVolume, func(d *database) {
		d.Dewar("job", "restart", dbJob)
		for range 100 {
			if why := d.Dewar("job", "why", dbJob); strings.Contains(why, "abandon") {
				d.Fatal(why)
			}
			time.Sleep(100 * time.Millisecond)
		}
	})
}

func TestWhyNamesReservation(t *testing.T) {
	runDatabase(t, Config{Hosts: 1, CPUs: 1.5}, oneVolume, func(d *database) {
		d.Dewar("job", "create", d.JobFile("web", Service("")))
		time.Sleep(time.Minute)
		d.wantCause("www/prod/web", v1.CauseQuotaHint, "quota")
		d.Dewar("job", "kill", "--wait", dbJob)
		time.Sleep(time.Minute)
		if why := d.Dewar("job", "why", "web"); !strings.Contains(why, "reserved for www/prod/db/0") || strings.Contains(why, "quota") {
			d.Errorf("want the reservation as the only reason:\n%s", why)
		}
	})
}

func TestHostLostWithTheMaster(t *testing.T) {
	runDatabase(t, Config{}, oneVolume, func(d *database) {
		d.StartMaster()
		time.Sleep(time.Minute)
		if why := d.Dewar("job", "why", dbJob); !strings.Contains(why, "all instances are ready") {
			d.Errorf("with the host up:\n%s", why)
		}
		d.first.Host.Crash()
		d.StartMaster()
		time.Sleep(time.Minute)
		d.wantCause(dbJob, v1.CauseUnconfirmed, d.first.Host.Name+" may be down")
	})
}

func TestUpdateWarnsAboutVolumes(t *testing.T) {
	needs.Time(t)
	tests := []struct {
		name         string
		job          string // HOST stands for the host of the volumes
		wantWarnings int
		wantText     string
	}{
		{
			name: "constraints that the host meets",
			job:  Service("ready=1s", twoVolumes) + ", constraints: {host: HOST, rack: 'limit:1'}",
		},
		{
			name:         "renamed storage",
			job:          Service("", strings.Replace(twoVolumes, "wal", "log", 1)),
			wantWarnings: 1,
			wantText:     "removes or renames storage wal",
		},
		{
			name:         "other user",
			job:          Service("", twoVolumes, "user: postgres"),
			wantWarnings: 1,
			wantText:     "from www to postgres",
		},
		{
			name:         "constraints that exclude the host",
			job:          Service("", twoVolumes) + ", constraints: {host: '!HOST'}",
			wantWarnings: 1,
			wantText:     "stays with its volumes on HOST",
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			runDatabase(t, Config{}, twoVolumes, func(d *database) {
				host := strings.NewReplacer("HOST", d.first.Host.Name)
				file := d.JobFile("db", host.Replace(tt.job))
				wantText := host.Replace(tt.wantText)
				diff, _ := d.TryDewar("job", "diff", file) // a difference is not exit status 0
				update := d.Dewar("job", "update", "--wait", file)
				for _, output := range []string{diff, update} {
					warnings := strings.Count(output, "\nwarning:")
					if warnings != tt.wantWarnings || !strings.Contains(output, wantText) {
						d.Errorf("got %d warnings, want %d with %q:\n%s", warnings, tt.wantWarnings, wantText, output)
					}
				}
				d.Dewar("job", "update", "--wait", d.JobFile("db", Service("", twoVolumes))) // the way back must work too
			})
		})
	}
}

func TestOperatorsSeeVolumes(t *testing.T) {
	runDatabase(t, Config{Hosts: 1}, oneVolume, func(d *database) {
		wantIn := func(text string, wants ...string) {
			d.Helper()
			for _, want := range wants {
				if !strings.Contains(text, want) {
					d.Errorf("missing %q in:\n%s", want, text)
				}
			}
		}
		page := func(path string) string {
			_, body := d.Get(d.Nodes[0].URL + path)
			return body
		}
		if status := d.Dewar("job", "status", dbJob); strings.Contains(status, "warning") {
			d.Errorf("with one instance:\n%s", status)
		}
		d.Dewar("job", "scale", "--wait", dbJob, "2")
		const shared, pinned = "2 of 2 instances have their volumes on host1", "stay down until it is activated: www/prod/db/0, www/prod/db/1"
		wantIn(d.Dewar("job", "status", dbJob), shared)
		diff, _ := d.TryDewar("job", "diff", d.JobFile("db", Service("", oneVolume)+", instances: 2, constraints: {host: 'limit:1'}"))
		wantIn(diff, "www/prod/db/1 stays with its volumes on host1", "limit:1")

		id := d.first.Volumes[0]
		wantIn(page("/jobs/"+dbJob), id, shared)
		wantIn(page("/jobs/"+dbJob+"/0"), id)
		wantIn(page("/cluster?host=host1"), id)
		wantIn(page("/change?do=drain&host=host1"), pinned)
		wantIn(d.Dewar("cluster", "drain", "--wait", "--timeout", "0", "host1"), "warning: host1 has the storage", pinned)
		wantIn(d.Dewar("cluster", "drain"), pinned)

		endpoints, err := d.Client.ListAllEndpoints(d.Context(), dbJob, "")
		if err != nil || len(endpoints) != 2 || endpoints[0].Host != "host1" || endpoints[0].Address == "" {
			d.Errorf("while the host is drained: got the endpoints %+v, %v", endpoints, err)
		}
	})
}
