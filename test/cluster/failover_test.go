package cluster_test

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
)

// crasher kills and restarts the only node at random moments.
type crasher struct {
	node    *cluster.Node
	rng     soak.Rand
	next    time.Time
	crashes int
}

// newCrasher also slows down the network, so that most crashes lose a call or an event.
func (f fixture) newCrasher(rng soak.Rand) *crasher {
	f.Net.Delay("master", "", 100*time.Millisecond)
	return &crasher{node: f.Nodes[0], rng: rng, next: time.Now().Add(rng.Duration(time.Second))}
}

func (c *crasher) maybeCrash() {
	if time.Now().After(c.next) {
		c.node.Kill()
		c.node.Start()
		c.crashes++
		c.next = time.Now().Add(c.rng.Duration(10 * time.Second))
	}
}

// crashFor keeps crashing the node for a time.
func (c *crasher) crashFor(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		c.maybeCrash()
	}
}

// Each update completes normally: a healthy version runs everywhere, and a broken one nowhere.
func TestUpdateSurvivesLeader(t *testing.T) {
	needs.Time(t)
	want := soak.Promised(t, 30, 300)
	soak.Record(t, "death of the scheduler during an update", want, "the new version everywhere, or the old one if the new one fails")
	rng := soak.NewRand(t)
	run(t, cluster.Config{}, func(f fixture) {
		size, cmdline := 3, "serve"
		f.create("web", serviceOf(size, "cmdline: "+cmdline))
		for c := f.newCrasher(rng); c.crashes < want; {
			nextSize, nextCmdline, status := size, "serve exit=2s", "ROLLED_BACK"
			if rng.IntN(3) > 0 {
				size, cmdline = 1+rng.IntN(5), fmt.Sprint("serve ", time.Now().Unix())
				nextSize, nextCmdline, status = size, cmdline, "ROLLED_FORWARD"
			}
			config := fmt.Sprintf("update_config: {watch: 5s, batch_size: %d, overlap: %v, wait_for_batch_completion: %v}, ", 1+rng.IntN(3), rng.IntN(2) == 0, rng.IntN(2) == 0)
			f.Dewar("job", "update", f.JobFile("web", config+serviceOf(nextSize, "cmdline: "+nextCmdline)))
			c.crashFor(20 * time.Second)
			if u := f.awaitUpdate(web); u.Status != status || u.Failed > 1 {
				f.Fatalf("%q on %d instances: %+v", nextCmdline, nextSize, u)
			}
			for _, task := range f.awaitRunning(web, size) {
				if got := task.Spec.Processes[0].Cmdline; got != cmdline {
					f.Fatalf("%v runs %q, want %q", task, got, cmdline)
				}
			}
		}
	})
}

func TestDrainSurvivesLeader(t *testing.T) {
	needs.Time(t)
	want := soak.Promised(t, 30, 300)
	soak.Record(t, "death of the scheduler while a host is drained", want, "the host empty, and never more than one instance down")
	rng := soak.NewRand(t)
	run(t, cluster.Config{}, func(f fixture) {
		const size = 6
		f.create("web", serviceOf(size, "cmdline: serve"))
		for c := f.newCrasher(rng); c.crashes < want; {
			host := f.awaitRunning(web, size)[rng.IntN(size)].Host.Name
			f.Dewar("cluster", "drain", host)
			if fewest := f.watchDrain(web, host, size, c.maybeCrash); fewest < size-1 {
				f.Fatalf("while %s was drained, only %d of %d instances were ready", host, fewest, size)
			}
			f.Dewar("cluster", "activate", host)
		}
	})
}

// Each scheduled run and each manual run starts exactly once.
func TestScheduleSurvivesLeader(t *testing.T) {
	needs.Time(t)
	minutes := soak.Promised(t, 5, 100)
	soak.Record(t, "a minute of a cron schedule, with deaths of the scheduler while runs are due or started", minutes, "each run once")
	rng := soak.NewRand(t)
	run(t, cluster.Config{}, func(f fixture) {
		for name, schedule := range map[string]string{"manual": "0 0 29 2 *", "scheduled": "* * * * *"} {
			f.Dewar("job", "create", f.JobFile(name, fmt.Sprintf("cron_schedule: %q, cron_collision_policy: queue, %s", schedule, taskOf("cpu: 0.1", "cmdline: sum exit=1s status=0"))))
		}
		c := f.newCrasher(rng)
		for range minutes {
			due := time.Now().Truncate(time.Minute).Add(time.Minute)
			time.Sleep(time.Until(due) - time.Second)
			f.Dewar("cron", "start", "www/prod/manual")
			c.next = time.Now().Add(rng.Duration(3 * time.Second))
			c.crashFor(15 * time.Second)
		}
		time.Sleep(40 * time.Second)
		for _, job := range []string{"www/prod/manual", "www/prod/scheduled"} {
			if tasks := f.Launches(job); len(tasks) != minutes {
				f.Errorf("launched %v, want %d runs", tasks, minutes)
			}
			for _, r := range must(f.Client.CronStatus(f.Context(), job, 0)).Runs {
				if r.Status != "ended" || r.Tasks["FINISHED"] != 1 {
					f.Errorf("a run of %s has not finished: %+v", job, r)
				}
			}
		}
	})
}

func (f fixture) backup() *bytes.Buffer {
	f.Helper()
	var backup bytes.Buffer
	if err := f.Client.Backup(f.Context(), &backup); err != nil {
		f.Fatal(err)
	}
	return &backup
}

// A scheduler loses its disk and continues from a backup, as docs/operations/high-availability.md
// describes. Tasks that the backup contains keep running, and later ones are killed.
func TestDiskIsLost(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		before := f.awaitRunning(f.create("web", serviceOf(2, "cmdline: serve")), 2)
		backup := f.backup()
		late := f.create("late", serviceOf(1, "cmdline: serve"))
		f.Nodes[0].Kill()
		if err := os.RemoveAll(f.Nodes[0].Dir); err != nil {
			f.Fatal(err)
		}
		f.restartNode()
		must(f.Client.Restore(f.Context(), backup, int64(backup.Len())))
		f.Until("the task that the backup lacks to be killed", func() bool { return len(f.Tasks(late)) == 0 })
		if after := f.awaitRunning(web, 2); !slices.Equal(after, before) {
			f.Errorf("the tasks changed from %v to %v", before, after)
		}
	})
}

// Two separate schedulers have the same state, and therefore the same framework ID. One of them
// yields, reports that, and does not reconnect.
func TestTwoSchedulersWithOneFrameworkID(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		backup, other := f.backup(), f.AddScheduler()
		time.Sleep(5 * time.Second)
		must(other.Restore(f.Context(), backup, int64(backup.Len())))
		time.Sleep(time.Minute)
		for range 20 {
			var sessions []string
			for _, c := range []*client.Client{f.Client, other} {
				sessions = append(sessions, must(c.ClusterStatus(f.Context())).Mesos)
			}
			if !slices.Contains(sessions, v1.Connected) || !strings.Contains(strings.Join(sessions, "\n"), "will not contact the master again") {
				f.Fatalf("the sessions are %q, want one scheduler to be connected and the other to yield", sessions)
			}
			time.Sleep(15 * time.Second)
		}
	})
}

// An operator removes the framework, and with it all tasks. The scheduler registers as a new one
// and replaces them.
func TestFrameworkIsRemoved(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		before := f.awaitRunning(f.create("web", serviceOf(2, "cmdline: serve")), 2)
		oldID := must(f.Client.ClusterStatus(f.Context())).Framework
		f.callMaster(`{"type": "TEARDOWN", "teardown": {"framework_id": {"value": %q}}}`, oldID)
		time.Sleep(time.Minute)
		if after := f.awaitRunning(web, 2); after[0] == before[0] || after[1] == before[1] {
			f.Errorf("the tasks changed from %v to %v, want both to be replaced", before, after)
		}
		if must(f.Client.ClusterStatus(f.Context())).Framework == oldID {
			f.Error("the framework ID did not change")
		}
	})
}
