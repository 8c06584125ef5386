package cluster_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

// These are records about a service with one instance.
const (
	readyRecord    = "INFO www/prod/web/0 READY on host1: the job has 1 ready task"
	notReadyRecord = "WARN www/prod/web/0 NOT_READY on host1: check web/readiness is failing: *; the job has 0 ready tasks"
	flappingRecord = "WARN www/prod/web/0 FLAPPING on host1: check web/readiness is failing: *; further changes are omitted until its readiness is stable for 2m"
)

// setUnready is Task.SetUnready, and leaves the scheduler the time to learn of it.
func setUnready(task *cluster.Task, unready bool) {
	task.SetUnready(unready)
	time.Sleep(20 * time.Second)
}

// flap makes the only task of web lose and regain readiness until well after it is logged as flapping.
func (r *logReader) flap() {
	r.Helper()
	for range 6 {
		setUnready(r.Tasks(web)[0], true)
		setUnready(r.Tasks(web)[0], false)
	}
	r.expect(notReadyRecord, readyRecord, notReadyRecord, readyRecord, notReadyRecord, readyRecord, flappingRecord)
}

func TestLogOfServiceThatStopsServing(t *testing.T) {
	run(t, jsonLog(cluster.Config{Hosts: 1}), func(f fixture) {
		f.create("web", "instances: 2, "+cluster.Service(""))
		log := f.newLogReader()
		tasks := f.Tasks(web)
		for range 2 { // the second outage follows at once
			setUnready(tasks[1], true)
			setUnready(tasks[0], true)
			record := log.expect("WARN www/prod/web/1 NOT_READY on host1: *; the job has 1 ready task", notReadyRecord)[0]
			log.expectFields(record, logRecord{Event: "readiness", Status: "NOT_READY", Task: tasks[1].ID, ReadyTasks: 1})
			setUnready(tasks[0], false)
			setUnready(tasks[1], false)
			log.expect(readyRecord, "INFO www/prod/web/1 READY on host1: the job has 2 ready tasks")
		}
	})
}

func TestLogOfFlappingTask(t *testing.T) {
	run(t, jsonLog(cluster.Config{Hosts: 1}), func(f fixture) {
		f.create("web", cluster.Service(""))
		log := f.newLogReader()
		task := f.Tasks(web)[0]
		log.flap()
		setUnready(task, true)
		task.SetUnready(false)
		recovered := time.Now()
		time.Sleep(3 * time.Minute)
		message := log.expect(readyRecord + "; unchanged since *; not ready for * in total while flapping")[0].Msg
		_, rest, _ := strings.Cut(message, "since ")
		since := must(time.ParseInLocation(time.DateTime, rest[:len(time.DateTime)], time.Local))
		if since.Sub(recovered).Abs() > 10*time.Second {
			f.Errorf("got a recovery at %v, want it within a few probes of %v", since, recovered)
		}
		_, rest, _ = strings.Cut(message, "not ready for ")
		got := must(time.ParseDuration(strings.Fields(rest)[0]))
		const want = 4 * 20 * time.Second // the outages from the FLAPPING record on
		if (got - want).Abs() > 10*time.Second {
			f.Errorf("got a total downtime of %v, want it within a few probes of %v", got, want)
		}

		log.flap()
		setUnready(task, true)
		time.Sleep(2 * time.Minute)
		log.expect(notReadyRecord + "; unchanged since *")
		setUnready(task, false)
		log.expect(readyRecord)
	})
}

// The log has the last recovery of a task that is stopped before it is stable.
func TestLogOfFlappingTaskThatIsStopped(t *testing.T) {
	run(t, jsonLog(cluster.Config{Hosts: 1}), func(f fixture) {
		f.create("web", cluster.Service(""))
		log := f.newLogReader()
		log.flap()
		f.Dewar("job", "stop", web)
		time.Sleep(3 * time.Minute)
		log.expect("INFO request by *", readyRecord+"; unchanged from * until it became KILLING; *", "INFO www/prod/web/0 KILLED on host1*")
	})
}

func TestLogOfReadinessAcrossLeaders(t *testing.T) {
	needs.Time(t)
	for name, config := range map[string]cluster.Config{
		"failover":                {Hosts: 1, Nodes: 3, SlowRaft: true},
		"restart from the log":    {Hosts: 1},
		"restart from a snapshot": {Hosts: 1, SnapshotEntries: 1},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, jsonLog(config), func(f fixture) {
				killLeaderFor := func(d time.Duration) {
					leader := f.Leader()
					leader.Kill()
					time.Sleep(d)
					leader.Start()
					time.Sleep(30 * time.Second)
				}
				f.create("web", cluster.Service(""))
				log := f.newLogReader()
				log.flap()
				killLeaderFor(2 * time.Minute)
				log.expect(readyRecord + "; unchanged since *")

				setUnready(f.Tasks(web)[0], true)
				killLeaderFor(30 * time.Second)
				log.expect(notReadyRecord)
				setUnready(f.Tasks(web)[0], false)
				log.expect(readyRecord)
			})
		})
	}
}

func TestLogOfRecoveryThroughRestartOfProcess(t *testing.T) {
	run(t, jsonLog(cluster.Config{Hosts: 1}), func(f fixture) {
		f.create("web", cluster.Service(""))
		log := f.newLogReader()
		f.Tasks(web)[0].FailLiveness()
		time.Sleep(3 * time.Minute)
		log.expect(
			"WARN www/prod/web/0 NOT_READY on host1: *web/liveness*no response*",
			"WARN www/prod/web/0 RUNNING on host1: *; 1 process failure so far",
			readyRecord,
		)

		// The rate limit on process failures does not hide the next outage.
		f.Tasks(web)[0].Exit(1)
		time.Sleep(time.Minute)
		log.expect("WARN www/prod/web/0 NOT_READY on host1: *", readyRecord)
	})
}

func TestLogOfRecoveryThroughReplacement(t *testing.T) {
	run(t, jsonLog(cluster.Config{Hosts: 1}), func(f fixture) {
		f.create("web", cluster.Service("ready=1m"))
		log := f.newLogReader()
		log.flap()
		f.Tasks(web)[0].LoseShim()
		time.Sleep(30 * time.Second)
		log.expect(
			readyRecord+"; unchanged from * until it became FAILED; *",
			"WARN www/prod/web/0 FAILED on host1: *",
			"INFO www/prod/web/0 RUNNING on host1: replaces the task on host1; not ready yet",
		)
		time.Sleep(3 * time.Minute)
		log.expect(readyRecord)
	})
}

// A broken helper neither counts as an outage of the server, nor hides one.
func TestLogOfDegradedTask(t *testing.T) {
	run(t, jsonLog(cluster.Config{Hosts: 1}), func(f fixture) {
		const helper = "{name: helper, cmdline: help, restart: always, min_duration: 1h}, "
		f.create("web", strings.Replace(cluster.Service(""), "processes: [", "processes: ["+helper, 1))
		log := f.newLogReader()
		task := f.Tasks(web)[0]
		task.ExitProcess("helper", 1)
		time.Sleep(10 * time.Second)
		log.expect("WARN *; 1 process failure so far", "WARN www/prod/web/0 DEGRADED on host1: helper failed*")
		setUnready(task, true)
		log.expect("WARN www/prod/web/0 NOT_READY on host1: *")
		setUnready(task, false)
		log.expect("WARN www/prod/web/0 DEGRADED on host1: helper failed*")
	})
}

func TestLogOfHealthyUpdateHasNoWarning(t *testing.T) {
	needs.Time(t)
	for name, fields := range map[string]string{
		"slow starter": cluster.Service("ready=40s VERSION"),
		"overlap":      "update_config: {overlap: true}, shutdown_delay: 10s, " + cluster.Service("stop=3s VERSION"),
		"poller":       "service: true, " + taskOf("cpu: 0.1", "restart: always, cmdline: exit=3s status=0 VERSION"),
		"worker after a migration": "service: true, task: {resources: {cpu: 1, ram: 64MB, disk: 64MB}, constraints: [{order: [migrate, work]}], " +
			"processes: [{name: migrate, cmdline: exit=20s status=0}, {name: work, cmdline: VERSION}]}",
	} {
		t.Run(name, func(t *testing.T) {
			run(t, jsonLog(cluster.Config{Hosts: 1}), func(f fixture) {
				log := f.newLogReader()
				f.create("web", fields)
				f.Dewar("job", "update", f.JobFile("web", strings.Replace(fields, "VERSION", "new", 1)))
				f.awaitUpdate(web)
				records := log.records()
				for _, r := range records {
					if r.Level != "INFO" {
						f.Errorf("got the level %s for %q, want INFO", r.Level, r.Msg)
					}
				}
				if !slices.ContainsFunc(records, func(r logRecord) bool { return r.Status == "READY" && r.Revision == 2 }) {
					f.Errorf("got %+v, want a record that revision 2 is READY", records)
				}
			})
		})
	}
}
