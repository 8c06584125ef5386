package cluster_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/test/cluster"
)

var (
	nodeLineRE = regexp.MustCompile(`^\S+ node\d: (.*)`)

	// idSuffixRE matches the IDs with which lines about tasks and agents end.
	idSuffixRE = regexp.MustCompile(` \((revision \d+, task|agent) \S+\)$`)
)

// logReader returns what the nodes have logged since its last use.
type logReader struct {
	fixture
	position int
}

// newLogReader skips what has been logged so far.
func (f fixture) newLogReader() *logReader {
	r := &logReader{fixture: f}
	r.lines()
	return r
}

func (r *logReader) lines() (lines []string) {
	time.Sleep(time.Second)
	log := r.Cluster.Log()
	for _, line := range log[r.position:] {
		if match := nodeLineRE.FindStringSubmatch(line); match != nil {
			lines = append(lines, match[1])
		}
	}
	r.position = len(log)
	return lines
}

// logRecord has the fields of a JSON line that the manual documents.
type logRecord struct {
	Level, Msg, Node, Event, Job, Task, Host, Agent string
	Status, Cause, By, Operation, Reason, Replaces  string
	Instance                                        *int
	Revision, Failures                              int
	PreviousHost                                    string `json:"previous_host"`
	ReadyTasks                                      int    `json:"ready_tasks"`
}

func (r *logReader) allRecords() (records []logRecord) {
	r.Helper()
	for _, line := range r.lines() {
		var record logRecord
		if err := json.Unmarshal([]byte(line), &record); err != nil {
			r.Fatalf("invalid line %q: %v", line, err)
		}
		records = append(records, record)
	}
	return records
}

// records returns the JSON lines that tell about the cluster, and not about its nodes.
func (r *logReader) records() []logRecord {
	r.Helper()
	return slices.DeleteFunc(r.allRecords(), func(record logRecord) bool { return record.Event == "" || record.Event == "leader" })
}

// expect checks the levels and messages of the next records. A * in want matches any text.
func (r *logReader) expect(want ...string) []logRecord {
	r.Helper()
	records := r.records()
	var got []string
	for i, record := range records {
		line := record.Level + " " + idSuffixRE.ReplaceAllString(record.Msg, "")
		if i < len(want) && regexp.MustCompile("^"+strings.ReplaceAll(regexp.QuoteMeta(want[i]), `\*`, ".*")+"$").MatchString(line) {
			line = want[i]
		}
		got = append(got, line)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		r.Fatalf("log (-want +got):\n%s", diff)
	}
	return records
}

// expectFields compares the fields of a record that are set in want.
func (r *logReader) expectFields(got, want logRecord) {
	r.Helper()
	isUnset := func(path cmp.Path) bool {
		field, isField := path.Last().(cmp.StructField)
		return isField && reflect.ValueOf(want).Field(field.Index()).IsZero()
	}
	if diff := cmp.Diff(want, got, cmp.FilterPath(isUnset, cmp.Ignore())); diff != "" {
		r.Errorf("fields of %q (-want +got):\n%s", got.Msg, diff)
	}
}

func jsonLog(config cluster.Config) cluster.Config {
	config.Flags = append(config.Flags, "--log-json")
	return config
}

func TestLogOfLostAgent(t *testing.T) {
	run(t, jsonLog(cluster.Config{Hosts: 2}), func(f fixture) {
		f.create("web", serviceOf(1, "cmdline: serve"))
		log := f.newLogReader()
		old := f.Tasks(web)[0]
		host := old.Host.Name
		old.Host.Partition()
		time.Sleep(2 * time.Minute)
		records := log.expect(
			"WARN agent on "+host+": lost",
			"WARN www/prod/web/0 LOST on "+host+": agent unreachable*",
			"INFO www/prod/web/0 RUNNING on host*: replaces the task on "+host+"; not ready yet",
			"INFO www/prod/web/0 READY on host*: the job has 1 ready task",
		)
		replacement := f.Launches(web)[1]
		log.expectFields(records[0], logRecord{Event: "agent", Host: host, Status: "lost", Node: "node1"})
		if records[0].Agent == "" {
			f.Errorf("got %+v, want an agent ID", records[0])
		}
		log.expectFields(records[1], logRecord{Job: web, Instance: new(0), Task: old.ID, Host: host, Status: "LOST"})
		if records[1].Cause == "" {
			f.Errorf("got %+v, want a cause", records[1])
		}
		log.expectFields(records[2], logRecord{Task: replacement.ID, Host: replacement.Host.Name, Replaces: old.ID, PreviousHost: host})

		time.Sleep(20 * time.Minute)
		if lines := log.lines(); lines != nil {
			f.Errorf("an idle cluster has logged %q", lines)
		}
		f.restartNode()
		time.Sleep(time.Minute)
		log.expect()

		old.Host.Recover()
		time.Sleep(time.Minute)
		log.expect(
			"INFO agent on "+host+": returned",
			"INFO www/prod/web/0 * on "+host+": reachable again",
			"INFO www/prod/web/0 KILLED on *: duplicate of task *",
		)
	})
}

func TestLogOfUnreachableTask(t *testing.T) {
	run(t, jsonLog(cluster.Config{Hosts: 1}), func(f fixture) {
		f.create("web", serviceOf(1, "cmdline: serve")+", partition_policy: {reschedule: false}")
		log := f.newLogReader()
		f.Hosts[0].Partition()
		time.Sleep(2 * time.Minute)
		log.expect(
			"WARN agent on host1: lost",
			"WARN www/prod/web/0 PARTITIONED on host1: the Mesos master cannot reach the agent: health check timed out",
		)
		f.Hosts[0].Recover()
		time.Sleep(time.Minute)
		log.expect("INFO agent on host1: returned", "INFO www/prod/web/0 RUNNING on host1: reachable again", readyRecord)
	})
}

func TestLogOfAgentLostDuringStop(t *testing.T) {
	run(t, jsonLog(cluster.Config{Hosts: 1}), func(f fixture) {
		f.create("web", serviceOf(1, "cmdline: serve"))
		f.Hosts[0].Partition()
		f.Dewar("job", "stop", web)
		log := f.newLogReader()
		time.Sleep(2 * time.Minute)
		log.expect(
			"WARN agent on host1: lost",
			"WARN www/prod/web/0 LOST on host1: the Mesos master cannot reach the agent: health check timed out",
		)
	})
}

// The host is back before the master misses its agent.
func TestLogOfQuickReboot(t *testing.T) {
	run(t, jsonLog(cluster.Config{Hosts: 1}), func(f fixture) {
		f.create("web", serviceOf(1, "cmdline: serve"))
		log := f.newLogReader()
		f.Hosts[0].Crash()
		time.Sleep(20 * time.Second)
		f.Hosts[0].Recover()
		time.Sleep(time.Minute)
		log.expect(
			"WARN www/prod/web/0 FAILED on host1: the agent restarted and found the task gone, as after a reboot: *unknown container",
			"INFO www/prod/web/0 RUNNING on host1: replaces the task on host1; not ready yet",
			readyRecord,
		)
	})
}

// A restarted master is silent about a dead host, so the log must not quote it.
func TestLogOfUnconfirmedTask(t *testing.T) {
	run(t, jsonLog(cluster.Config{Hosts: 1}), func(f fixture) {
		f.create("web", serviceOf(1, "cmdline: serve")+", partition_policy: {reschedule: false}")
		f.StopMaster()
		f.Hosts[0].Crash()
		f.StartMaster()
		time.Sleep(time.Minute)
		log := f.newLogReader()
		time.Sleep(3 * time.Minute)
		log.expect("WARN www/prod/web/0 PARTITIONED on host1: the Mesos master has not confirmed the task*")
	})
}

// An agent without tasks is known only from its offers, and a host may return with another agent.
func TestLogOfIdleAgent(t *testing.T) {
	run(t, jsonLog(cluster.Config{Hosts: 1}), func(f fixture) {
		log := f.newLogReader()
		f.Hosts[0].Crash()
		time.Sleep(2 * time.Minute)
		lost := log.expect("WARN agent on host1: lost")[0]
		f.Hosts[0].RenewID()
		time.Sleep(20 * time.Minute)
		if returned := log.expect("INFO agent on host1: returned")[0]; returned.Agent == lost.Agent {
			f.Errorf("the record has the old agent ID %s", lost.Agent)
		}
	})
}

// The replacement is placed by another process than the one that has seen the failure. It finds
// the failure in a snapshot.
func TestLogOfReplacementAfterRestart(t *testing.T) {
	run(t, jsonLog(cluster.Config{Hosts: 1, SnapshotEntries: 1}), func(f fixture) {
		f.create("web", serviceOf(1, "cmdline: serve"))
		log := f.newLogReader()
		f.Tasks(web)[0].Exit(0)
		time.Sleep(5 * time.Second)
		f.Tasks(web)[0].Exit(3)
		log.expect(
			"INFO www/prod/web/0 FINISHED on host1*",
			"INFO www/prod/web/0 RUNNING on host1: replaces the task on host1; not ready yet",
			readyRecord,
			"WARN www/prod/web/0 FAILED on host1: app exited with status 3*",
			"WARN www/prod/web/0 THROTTLED: crash loop: 2 consecutive early failures; retrying in *s",
		)
		f.restartNode()
		time.Sleep(time.Minute)
		log.expect("INFO www/prod/web/0 RUNNING on host1: replaces the task on host1; not ready yet", readyRecord)
	})
}

// A restore interrupts the sequence of events, but drops no record.
func TestLogOfRestore(t *testing.T) {
	run(t, jsonLog(cluster.Config{Hosts: 1}), func(f fixture) {
		f.create("web", serviceOf(1, "cmdline: serve"))
		log := f.newLogReader()
		var backup bytes.Buffer
		if err := f.Client.Backup(f.Context(), &backup); err != nil {
			f.Fatal(err)
		}
		must(f.Client.Restore(f.Context(), &backup, int64(backup.Len())))
		time.Sleep(time.Minute)
		f.Tasks(web)[0].Exit(3)
		time.Sleep(10 * time.Second)
		log.expect(
			"INFO request by tester for the cluster: restore a backup",
			"WARN www/prod/web/0 FAILED on host1: *",
			"INFO www/prod/web/0 RUNNING on host1: replaces the task on host1; not ready yet",
			readyRecord,
		)
		if f.countLogLines("dropped") > 0 {
			f.Error("the log reports dropped records")
		}
	})
}

func TestLogOfFailedUpdate(t *testing.T) {
	run(t, jsonLog(cluster.Config{Hosts: 1}), func(f fixture) {
		f.create("web", cluster.Service(""))
		log := f.newLogReader()
		const reason = "see https://bob:hunter2@ci/7?key=hunter2\nWARN forged"
		f.Dewar("job", "update", "--reason", reason, f.JobFile("web", cluster.Service("ready=never hunter2", "env: {PASSWORD: hunter2}")))
		f.awaitUpdate(web)
		records := log.expect(
			"INFO request by * for www/prod/web: update all instances: see https://xxxxx@ci/7?key=xxxxx; WARN forged",
			"INFO update www/prod/web to revision 2: ROLLING_FORWARD",
			"INFO www/prod/web/0 KILLED on host1: updated to revision 2",
			"INFO www/prod/web/0 RUNNING on host1: replaces the task on host1; not ready yet",
			"WARN update www/prod/web to revision 2: ROLLING_BACK: 1 instance failed; instance 0: not ready within 10m (start_timeout): check web/readiness is failing*",
			"INFO www/prod/web/0 KILLED on host1: updated to revision 1",
			"INFO www/prod/web/0 RUNNING on host1: replaces the task on host1",
			readyRecord,
			"WARN update www/prod/web to revision 2: ROLLED_BACK",
		)
		log.expectFields(records[0], logRecord{Event: "request", Job: web, Operation: "update all instances"})
		if records[0].By == "" {
			f.Errorf("got %+v, want the name of a user", records[0])
		}
		if got, want := records[0].Reason, "see "; !strings.HasPrefix(got, want) {
			f.Errorf("got the reason %q, want it to begin with %q", got, want)
		}
		log.expectFields(records[4], logRecord{Event: "update", Job: web, Revision: 2, Status: "ROLLING_BACK"})
		if got, want := records[4].Cause, "start_timeout"; !strings.Contains(got, want) {
			f.Errorf("got the cause %q, want it to contain %q", got, want)
		}
		if all := fmt.Sprint(records); strings.Contains(all, "hunter2") {
			f.Errorf("the log has a secret: %s", all)
		}
	})
}

func TestLogOfCrashLoopInsideTask(t *testing.T) {
	run(t, jsonLog(cluster.Config{Hosts: 1}), func(f fixture) {
		f.create("web", serviceOf(1, "restart: always, cmdline: serve"))
		log := f.newLogReader()
		task := f.Tasks(web)[0]
		crashFor := func(d time.Duration) {
			for end := time.Now().Add(d); time.Now().Before(end); {
				failures := task.Health().Failures
				f.Until("another failure", func() bool {
					task.Exit(1)
					return task.Health().Failures > failures
				})
			}
		}
		crashFor(5 * time.Minute)
		log.expect(
			"WARN www/prod/web/0 RUNNING on host1: app exited with status 1*; 1 process failure so far",
			"WARN www/prod/web/0 NOT_READY on host1: app *; the job has 0 ready tasks",
			"WARN www/prod/web/0 CRASH_LOOP on host1: app exited with status 1*; 3 process failures so far",
		)
		f.restartNode()
		crashFor(10 * time.Minute)
		log.expect("WARN www/prod/web/0 CRASH_LOOP on host1: app exited with status 1*; * process failures so far")
		time.Sleep(10 * time.Minute)
		end := log.expect("INFO www/prod/web/0 RUNNING on host1: has stayed up for 5s, after * process failures", readyRecord)[0]
		log.expectFields(end, logRecord{Event: "process"})
		if want := task.Health().Failures; end.Failures != want {
			f.Errorf("Failures = %d, want %d", end.Failures, want)
		}
	})
}

// Each run lasts long enough to count as up.
func TestLogOfSlowCrashLoop(t *testing.T) {
	run(t, jsonLog(cluster.Config{Hosts: 1}), func(f fixture) {
		f.create("web", serviceOf(1, "restart: always, cmdline: exit=9s"))
		f.Until("the task is logged as flapping", func() bool { return f.countLogLines("FLAPPING") > 0 })
		log := f.newLogReader()
		task := f.Tasks(web)[0]
		failures := task.Health().Failures
		f.Until("another failure", func() bool { return task.Health().Failures > failures })
		log.expect(
			"INFO www/prod/web/0 RUNNING on host1: has stayed up for 5s, after * process failures",
			"WARN www/prod/web/0 CRASH_LOOP on host1: app exited with status 1*",
		)
	})
}

func TestLogOfReplacementAfterHold(t *testing.T) {
	run(t, jsonLog(cluster.Config{Hosts: 1}), func(f fixture) {
		f.create("web", serviceOf(1, "cmdline: serve"))
		old := f.Tasks(web)[0]
		f.Dewar("job", "update", f.JobFile("web", serviceOf(1, "cmdline: serve new")+", constraints: {host: host2}"))
		time.Sleep(time.Minute)
		log := f.newLogReader()
		f.AddHost()
		f.awaitUpdate(web)
		records := log.expect(
			"INFO www/prod/web/0 KILLED: updated to revision 2",
			"INFO www/prod/web/0 KILLED on host1: updated to revision 2",
			"INFO www/prod/web/0 RUNNING on host2: replaces the task on host1; not ready yet",
			"INFO www/prod/web/0 READY on host2: the job has 1 ready task",
			"INFO update www/prod/web to revision 2: ROLLED_FORWARD",
		)
		log.expectFields(records[2], logRecord{Revision: 2, Replaces: old.ID, PreviousHost: "host1"})
	})
}

func TestLogOfFailureWithoutMessage(t *testing.T) {
	run(t, jsonLog(cluster.Config{Hosts: 1}), func(f fixture) {
		f.create("web", serviceOf(1, "cmdline: serve"))
		log := f.newLogReader()
		f.Tasks(web)[0].LoseShim()
		time.Sleep(10 * time.Second)
		log.expect(
			"WARN www/prod/web/0 FAILED on host1: REASON_EXECUTOR_TERMINATED",
			"INFO www/prod/web/0 RUNNING on host1: replaces the task on host1; not ready yet",
			readyRecord,
		)
	})
}

func TestLogOfDrain(t *testing.T) {
	run(t, jsonLog(cluster.Config{Hosts: 2}), func(f fixture) {
		f.create("web", serviceOf(1, "cmdline: serve"))
		log := f.newLogReader()
		host := f.Tasks(web)[0].Host.Name
		f.Dewar("cluster", "drain", "--reason", "new kernel", host)
		time.Sleep(5 * time.Minute)
		f.Dewar("cluster", "activate", host)
		log.expect(
			"INFO request by * for host "+host+": drain: new kernel",
			"INFO host "+host+": draining",
			"INFO www/prod/web/0 KILLED on "+host+": drained: *",
			"INFO host "+host+": drained: new kernel",
			"INFO www/prod/web/0 RUNNING on host*: replaces the task on "+host+"; not ready yet",
			"INFO www/prod/web/0 READY on host*: the job has 1 ready task",
			"INFO request by * for host "+host+": activate",
			"INFO host "+host+": active",
		)
	})
}

func TestLogOfCronJobs(t *testing.T) {
	cronJob := func(behavior string) string {
		return `cron_schedule: "*/10 * * * *", ` + taskOf("cpu: 0.1", "cmdline: "+behavior)
	}
	run(t, jsonLog(cluster.Config{Hosts: 1}), func(f fixture) {
		f.Dewar("job", "create", f.JobFile("good", cronJob("exit=3s status=0")))
		f.Dewar("job", "create", f.JobFile("bad", cronJob("exit=3s")))
		log := f.newLogReader()
		for range 2 { // the second run does not replace the first
			time.Sleep(10*time.Minute + 10*time.Second)
			log.expect("WARN www/prod/bad/0 FAILED on host1: app exited with status 1*", "WARN cron run www/prod/bad: ended: FAILED")
		}
	})
	run(t, cluster.Config{Hosts: 1, Flags: []string{"--log-level", "debug"}}, func(f fixture) {
		f.Dewar("job", "create", f.JobFile("good", cronJob("exit=3s status=0")))
		time.Sleep(11 * time.Minute)
		for _, text := range []string{"www/prod/good/0 ASSIGNED on host1", "www/prod/good/0 FINISHED on host1", "cron run www/prod/good: ended: FINISHED", "raft: "} {
			if f.countLogLines(text) == 0 {
				f.Errorf("the debug log lacks %q", text)
			}
		}
	})
}

// A client retries all the time, so its requests reach each new leader before that has begun to schedule.
func TestLogHasEachRequestOnceAcrossFailovers(t *testing.T) {
	run(t, jsonLog(cluster.Config{Nodes: 3, Hosts: 1, SlowRaft: true}), func(f fixture) {
		f.create("web", serviceOf(1, "cmdline: serve"))
		log := f.newLogReader()
		f.Client.RetryTimeout = time.Minute
		var want []string
		drain := func() {
			host := fmt.Sprint("spare", len(want))
			must(f.Client.DrainHosts(f.Context(), v1.Maintenance{Hosts: []string{host}}))
			want = append(want, host)
		}
		for _, stop := range []func(*cluster.Node){(*cluster.Node).Kill, (*cluster.Node).Stop, (*cluster.Node).Kill} {
			drain()
			leader := f.Leader()
			stop(leader)
			drain()
			leader.Start()
			time.Sleep(30 * time.Second)
		}
		var got, nodes []string
		for _, r := range log.records() {
			if r.Event == "request" {
				got = append(got, r.Host)
				nodes = append(nodes, r.Node)
			}
		}
		if !slices.Equal(got, want) || len(slices.Compact(nodes)) != 4 {
			f.Errorf("the nodes %v have logged the drains of %v, want those of %v from four leaders", nodes, got, want)
		}
	})
}

func TestLogOfLeaderChange(t *testing.T) {
	run(t, jsonLog(cluster.Config{Nodes: 3, Hosts: 1, SlowRaft: true}), func(f fixture) {
		old := f.Leader()
		log := f.newLogReader()
		old.Stop()
		time.Sleep(30 * time.Second)
		nodes := map[string][]string{} // by status
		for _, r := range log.allRecords() {
			if r.Event == "leader" {
				nodes[r.Status] = append(nodes[r.Status], r.Node)
			}
		}
		isHandover := slices.Equal(nodes["resigned"], []string{old.Name}) && slices.Equal(nodes["elected"], []string{f.Leader().Name})
		if !isHandover || len(nodes["none"]) == 0 || len(nodes["known"]) < 2 {
			f.Errorf("the nodes with each status are %v, want a change from %s to %s", nodes, old.Name, f.Leader().Name)
		}
	})
}

func TestLogOfAgentLostWithoutLeader(t *testing.T) {
	run(t, jsonLog(cluster.Config{Hosts: 2}), func(f fixture) {
		f.create("web", serviceOf(1, "cmdline: serve"))
		log := f.newLogReader()
		host := f.Tasks(web)[0].Host
		f.Nodes[0].Kill()
		host.Crash()
		time.Sleep(2 * time.Minute)
		f.Nodes[0].Start()
		time.Sleep(time.Minute)
		log.expect(
			"WARN agent on "+host.Name+": lost",
			"WARN www/prod/web/0 LOST on "+host.Name+": *",
			"INFO www/prod/web/0 RUNNING on host*: replaces the task on "+host.Name+"; not ready yet",
			"INFO www/prod/web/0 READY on host*: the job has 1 ready task",
		)
	})
}
