package scheduler

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"testing"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/test/support/mesostest"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
)

// The scheduler is killed at random moments, while clients create, scale, restart and
// kill jobs, and agents fail and return. Each time no request is forgotten, and every
// instance gets exactly one live task.
func TestSchedulerIsKilled(t *testing.T) {
	needs.AnyUser(t)
	mesostest.RequireMinimesos(t)
	t.Parallel()
	want := soak.Promised(t, 5, 300)
	soak.Record(t, "SIGKILL to the scheduler at a random moment, while jobs change and agents are lost", want,
		"nothing forgotten, every instance with exactly one living task")
	f := newFixture(t, 3, true)
	p := workload{fixture: f, jobs: map[string]*wanted{}}
	for range want {
		done := p.startChanges(4)
		p.failAgent()
		time.Sleep(f.rng.Duration(300 * time.Millisecond))
		f.kill()
		f.start()
		<-done
		if f.rng.IntN(2) == 0 {
			p.waitReplaced()
		}
		p.restoreAgent()
		p.waitConverged()
	}
}

// The same, but the scheduler is killed before or after a write or a call to the
// master.
func TestSchedulerDiesAnywhere(t *testing.T) {
	needs.AnyUser(t)
	mesostest.RequireMinimesos(t)
	t.Parallel()
	want := soak.Promised(t, 5, 300)
	soak.Record(t, "death of the scheduler before or after a write or a call to the master, while jobs change and agents are lost", want,
		"nothing forgotten, every instance with exactly one living task")
	f := newFixture(t, 3, true)
	p := workload{fixture: f, jobs: map[string]*wanted{}}
	for range want {
		f.kill()
		f.start(fmt.Sprintf("DEWAR_CRASH_AT=%d", 1+f.rng.IntN(40)))
		done := p.startChanges(4)
		p.failAgent()
		select {
		case <-f.exited:
		case <-time.After(2 * time.Second): // the crash point was not reached
			f.kill()
		}
		f.start()
		<-done
		if f.rng.IntN(2) == 0 {
			p.waitReplaced()
		}
		p.restoreAgent()
		p.waitConverged()
	}
}

// failAgent occasionally makes an agent fail, or restores the failed one.
func (w *workload) failAgent() {
	w.Helper()
	if w.healAgent != nil {
		w.restoreAgent()
	} else if w.rng.IntN(2) == 0 {
		var what string
		what, w.healAgent = w.breakAgent()
		w.Log(what)
	}
}

// restoreAgent restores the failed agent. Until then its tasks cannot be killed.
func (w *workload) restoreAgent() {
	if w.healAgent != nil {
		w.healAgent()
	}
	w.healAgent = nil
}

// workload simulates clients of the scheduler, and records what they requested.
type workload struct {
	*fixture
	jobs       map[string]*wanted // by path in the API
	numCreated int
	healAgent  func() // ends the fault of the failed agent; nil if there is none
}

func (w *wanted) String() string { return fmt.Sprint([]bool(*w)) }

// wanted records, for each instance of a job, whether it should be running.
type wanted []bool

const maxJobs, maxInstances = 4, 4

// startChanges makes the given number of changes sequentially, in the background.
func (w *workload) startChanges(n int) (done chan struct{}) {
	done = make(chan struct{})
	go func() {
		defer close(done)
		for range n {
			w.change()
		}
	}()
	return done
}

func (w *workload) change() {
	if len(w.jobs) < maxJobs {
		w.numCreated++
		instances := make(wanted, 1+w.rng.IntN(maxInstances))
		for i := range instances {
			instances[i] = true
		}
		w.jobs[w.create(fmt.Sprintf("job%d", w.numCreated), len(instances), "serve")] = &instances
		return
	}
	job := slices.Sorted(maps.Keys(w.jobs))[w.rng.IntN(len(w.jobs))]
	instances := w.jobs[job]
	i := w.rng.IntN(len(*instances))
	switch w.rng.IntN(3) {
	case 0:
		size := 1 + w.rng.IntN(maxInstances)
		w.mustDo(http.MethodPost, job+"/scale", v1.Scale{Instances: size, Force: true}, nil)
		for len(*instances) < size {
			*instances = append(*instances, true)
		}
		*instances = (*instances)[:size]
	case 1:
		w.mustDo(http.MethodPost, job+"/kill", v1.Kill{Instances: []int{i}}, nil)
		(*instances)[i] = false
	case 2:
		w.mustDo(http.MethodPost, job+"/restart", v1.Restart{Instances: []int{i}}, nil)
		(*instances)[i] = true
	}
}

// waitReplaced waits until all wanted instances are running, as far as the scheduler can
// know.
func (w *workload) waitReplaced() {
	w.Helper()
	w.waitFor("tasks for all instances", func() bool { _, ok := w.run(); return ok })
}

// run returns the IDs of the running tasks. ok is true if they are exactly the wanted
// ones.
func (w *workload) run() (ids []string, ok bool) {
	w.Helper()
	for job, instances := range w.jobs {
		running := w.running(job)
		for i, runs := range *instances {
			if _, is := running[i]; is != runs {
				return nil, false
			}
		}
		for _, task := range running {
			ids = append(ids, task.ID)
		}
	}
	slices.Sort(ids)
	return ids, true
}

// waitConverged waits until exactly the wanted tasks are running and no others are alive.
func (w *workload) waitConverged() {
	w.Helper()
	defer func() {
		if w.Failed() {
			w.Logf("the requested instances: %v", w.jobs)
		}
	}()
	w.waitFor("the requested state", func() bool {
		ids, ok := w.run()
		return ok && slices.Equal(ids, w.liveTaskIDs())
	})
}

// breakAgent makes an agent unavailable, in one of several ways, until heal is called.
func (f *fixture) breakAgent() (name string, heal func()) {
	f.Helper()
	agent := f.rng.IntN(3)
	start := func() {
		if err := f.StartAgent(agent); err != nil {
			f.Fatal(err)
		}
	}
	switch f.rng.IntN(4) {
	case 0:
		return fmt.Sprintf("agent %d is cut off", agent), f.Minimesos().Partition(agent)
	case 1:
		return fmt.Sprintf("agent %d is frozen", agent), f.Minimesos().Freeze(agent)
	case 2:
		if err := f.Minimesos().KillHost(agent); err != nil {
			f.Fatal(err)
		}
		return fmt.Sprintf("agent %d is lost with all that runs there", agent), start
	}
	if err := f.StopAgent(agent); err != nil {
		f.Fatal(err)
	}
	return fmt.Sprintf("agent %d is killed", agent), start
}
