package mesos

import (
	"fmt"
	"slices"
	"syscall"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/local/minimesos"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
)

// TestSupervisorsAreKilled kills supervisors at random moments and restarts agents
// meanwhile. At the end the records of the scheduler and of the processes must agree.
func TestSupervisorsAreKilled(t *testing.T) {
	needs.AnyUser(t)
	want := soak.Promised(t, 20, 200)
	soak.Record(t, "SIGKILL to supervisors under Mesos at a random moment, while agents restart; 20 tasks of 3 processes at a time", want,
		"no task lost, no process started twice, every terminal state reported once")
	f := newFixture(t, func(c *minimesos.Config) {
		c.Agents = 2
		c.Agent.Environment["DEWAR_BRAIN_RETRY"] = "0s"
		c.Agent.ReregistrationTimeout = reregistrationTimeout
	})
	rng := soak.NewRand(t)
	kills := 0
	for round := 0; kills < want && !t.Failed(); round++ {
		var ids []string
		for i := range 20 {
			id := fmt.Sprintf("t%d-%d", round, i)
			ids = append(ids, id)
			f.launch(f.threeProcessTask(id))
		}
		kills += f.killSupervisors(rng, ids, want-kills)
		for _, id := range ids {
			f.checkUpdates(id)
		}
		t.Logf("%d kills so far, %d duplicate updates", kills, f.duplicates)
	}
}

// reregistrationTimeout is how long a restarted agent waits for its executors. It reports
// nothing to its master until then, and kills executors that are later. It is long because the
// host may be busy.
const reregistrationTimeout = 10 * time.Second

// threeProcessTask returns a task with three processes, the second of which starts after the
// first.
func (f *fixture) threeProcessTask(id string) mesos.TaskInfo {
	a := process("a", f.recordRun(id, "a")+"sleep 0.$((RANDOM % 5))")
	b := process("b", f.recordRun(id, "b")+"sleep 0.$((RANDOM % 5))")
	b.After = after("a")
	c := process("c", f.recordRun(id, "c")+"sleep 1")
	return f.task(id, a, b, c)
}

// killSupervisors kills up to maxKills supervisors until the tasks have finished. It restarts
// an agent from time to time.
func (f *fixture) killSupervisors(rng soak.Rand, ids []string, maxKills int) (kills int) {
	f.t.Helper()
	pause := 20 * time.Millisecond
	end := time.Now().Add(3 * time.Minute)
	restart := time.Now().Add(rng.Duration(reregistrationTimeout))
	for !f.allTerminal(ids) {
		if time.Now().After(end) {
			f.logExecutors()
			f.waitForEvent("all tasks to finish", 0, func() bool { return false })
		}
		time.Sleep(rng.Duration(pause))
		if kills >= maxKills {
			continue
		}
		if supervisors := f.supervisors(); len(supervisors) > 0 && syscall.Kill(supervisors[rng.IntN(len(supervisors))], syscall.SIGKILL) == nil {
			kills++
			pause += pause / 50 // so that supervisors make progress on a host of any speed
		}
		if time.Now().After(restart) {
			restart = time.Now().Add(2*reregistrationTimeout + rng.Duration(reregistrationTimeout))
			i := rng.IntN(f.config.Agents)
			if err := f.cluster.StopAgent(i); err != nil {
				f.t.Error(err)
			}
			time.Sleep(rng.Duration(200 * time.Millisecond))
			if err := f.cluster.StartAgent(i); err != nil {
				f.t.Fatal(err)
			}
		}
	}
	return kills
}

func (f *fixture) allTerminal(ids []string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, id := range ids {
		all := f.updates[id]
		if len(all) == 0 || !isTerminal(all[len(all)-1].GetState()) {
			return false
		}
	}
	return true
}

// checkUpdates compares the updates that the scheduler got about a task with its actual runs.
func (f *fixture) checkUpdates(id string) {
	f.t.Helper()
	states := f.states(id)
	last := states[len(states)-1]
	started := 0
	for _, p := range []string{"a", "b", "c"} {
		runs := f.ledger(id, p)
		started += len(runs)
		if len(runs) > 1 {
			f.t.Errorf("%s/%s was started %d times", id, p, len(runs))
		}
		if len(runs) == 0 && last == mesos.TASK_FINISHED {
			f.t.Errorf("%s is TASK_FINISHED, but its process %s never ran", id, p)
		}
	}
	switch {
	case last == mesos.TASK_DROPPED && started == 0 && len(states) == 1: // its LAUNCH came while no supervisor was connected
	case last != mesos.TASK_FINISHED:
		f.t.Errorf("%s: got states %v: %s", id, states, f.updates[id][len(states)-1].GetMessage())
	case !slices.IsSortedFunc(states, compareStates) || slices.IndexFunc(states, isTerminal) != len(states)-1:
		f.t.Errorf("%s: updates are out of order: %v", id, states)
	}
}

// compareStates compares two states by their order in a task that finishes.
func compareStates(a, b mesos.TaskState) int {
	order := []mesos.TaskState{mesos.TASK_STAGING, mesos.TASK_STARTING, mesos.TASK_RUNNING, mesos.TASK_FINISHED}
	return slices.Index(order, a) - slices.Index(order, b)
}
