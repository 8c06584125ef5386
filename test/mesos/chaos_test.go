package mesos

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/internal/minimesos"
	"github.com/dewarhq/dewar/test/soak"
)

// TestSupervisorsAreKilled kills supervisors at random moments and restarts agents
// meanwhile. At the end the records of the scheduler and of the processes must agree.
func TestSupervisorsAreKilled(t *testing.T) {
	want := soak.Promised(t, 20, 200)
	soak.Note(t, "SIGKILL to supervisors under Mesos at a random moment, while agents restart; 20 tasks of 3 processes at a time", want,
		"no task lost, no process started twice, every end told once")
	w := newWorld(t, func(c *minimesos.Config) {
		c.Agents = 2
		c.Agent.Environment = map[string]string{"DEWAR_BRAIN_RETRY": "0s"}
		c.Agent.ReregistrationTimeout = reregistration
	})
	kills := 0
	for round := 0; kills < want && !t.Failed(); round++ {
		var ids []string
		for i := range 20 {
			id := fmt.Sprintf("t%d-%d", round, i)
			ids = append(ids, id)
			w.launch(w.three(id))
		}
		kills += w.torment(ids, want-kills)
		for _, id := range ids {
			w.balance(id)
		}
		t.Logf("%d kills so far, %d updates came twice", kills, w.repeated)
	}
}

// reregistration is how long an agent that returns waits for its executors. Until then
// it reports nothing to its master, and it kills those that are later. The time is
// long because the machine may be busy.
const reregistration = 10 * time.Second

// three returns a task with three processes, the second of which starts after the
// first.
func (w *world) three(id string) mesos.TaskInfo {
	a := process("a", w.noted(id, "a")+"sleep 0.$((RANDOM % 5))")
	b := process("b", w.noted(id, "b")+"sleep 0.$((RANDOM % 5))")
	b.After = after("a")
	c := process("c", w.noted(id, "c")+"sleep 1")
	return w.task(id, a, b, c)
}

// torment kills supervisors, at most this many, until the tasks have ended. It
// restarts an agent from time to time.
func (w *world) torment(ids []string, most int) (kills int) {
	w.t.Helper()
	pause := 20 * time.Millisecond
	end := time.Now().Add(3 * time.Minute)
	restart := time.Now().Add(rand.N(reregistration))
	for !w.allOver(ids) {
		if time.Now().After(end) {
			w.logs()
			w.await("the end of all tasks", 0, func() bool { return false })
		}
		time.Sleep(rand.N(pause))
		if kills >= most {
			continue
		}
		if brains := w.brains(); len(brains) > 0 && syscall.Kill(brains[rand.N(len(brains))], syscall.SIGKILL) == nil {
			kills++
			pause += pause / 50 // so that supervisors make progress on a machine of any speed
		}
		if time.Now().After(restart) {
			restart = time.Now().Add(2*reregistration + rand.N(reregistration))
			i := rand.N(w.config.Agents)
			if err := w.cluster.StopAgent(i); err != nil {
				w.t.Error(err)
			}
			time.Sleep(rand.N(200 * time.Millisecond))
			if err := w.cluster.StartAgent(i); err != nil {
				w.t.Fatal(err)
			}
		}
	}
	return kills
}

func (w *world) allOver(ids []string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, id := range ids {
		all := w.updates[id]
		if len(all) == 0 || !ended(all[len(all)-1].GetState()) {
			return false
		}
	}
	return true
}

// balance compares the updates that the scheduler got about a task with its actual
// runs.
func (w *world) balance(id string) {
	w.t.Helper()
	states := w.states(id)
	last := states[len(states)-1]
	began := 0
	for _, p := range []string{"a", "b", "c"} {
		runs := w.book(id, p)
		began += len(runs)
		if len(runs) > 1 {
			w.t.Errorf("%s/%s was started %d times", id, p, len(runs))
		}
		if len(runs) == 0 && last == mesos.TASK_FINISHED {
			w.t.Errorf("%s is TASK_FINISHED, and its process %s never ran", id, p)
		}
	}
	switch {
	case last == mesos.TASK_DROPPED && began == 0 && len(states) == 1: // its LAUNCH came while no supervisor was connected
	case last != mesos.TASK_FINISHED:
		w.t.Errorf("%s ended as %v: %s", id, states, w.updates[id][len(states)-1].GetMessage())
	case !slices.IsSortedFunc(states, inOrder) || slices.IndexFunc(states, ended) != len(states)-1:
		w.t.Errorf("%s was told out of order: %v", id, states)
	}
}

// inOrder compares two states by their order in a task that finishes.
func inOrder(a, b mesos.TaskState) int {
	order := []mesos.TaskState{mesos.TASK_STAGING, mesos.TASK_STARTING, mesos.TASK_RUNNING, mesos.TASK_FINISHED}
	return slices.Index(order, a) - slices.Index(order, b)
}
