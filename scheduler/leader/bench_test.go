package leader

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
)

// largeCluster is a cluster with ten running tasks on each agent, which belong to 500 jobs.
type largeCluster struct {
	s      *fsm.State
	l      *Leader
	now    time.Time
	offers int
}

func newLargeCluster(b testing.TB, size int) *largeCluster {
	c := &largeCluster{s: &fsm.State{Format: fsm.Format}, now: testStart}
	for i := range 500 {
		c.apply(b, fsm.Event{Created: &fsm.Created{Job: jobOf(fmt.Sprintf("www/prod/job%d", i), []string{strconv.Itoa(size / 50), "service"})}})
	}
	for i, t := range c.s.TasksByAge() {
		on := agentOf(i % size)
		c.apply(b, fsm.Event{Assigned: &fsm.Assigned{Task: t.ID, Agent: on.ID, Host: on.Host, Attributes: on.Attributes}})
		c.apply(b, fsm.Event{Reported: &fsm.Reported{Task: t.ID, Status: fsm.TaskRunning, Agent: on.ID}})
	}
	c.l = New(c.s, place.Config{Seed: 1})
	c.l.Subscribed(c.now)
	clear(c.l.reconciler.unreported) // the master confirms every task at once
	c.l.Decide(c.now)
	return c
}

func agentOf(n int) place.Agent {
	id := fmt.Sprintf("agent-%d", n)
	return place.Agent{ID: id, Host: id, Attributes: map[string][]string{"rack": {strconv.Itoa(n / 40)}}}
}

func (c *largeCluster) apply(b testing.TB, e fsm.Event) []*fsm.Task {
	c.now = c.now.Add(time.Microsecond)
	e.At = c.now
	o := applyTo(c.s, c.l, e)
	if o.Rejection != nil {
		b.Fatal(o.Rejection)
	}
	return o.Tasks
}

// offer makes an offer with capacity for one task.
func (c *largeCluster) offer(on string) {
	c.offers++
	n, _ := strconv.Atoi(on[len("agent-"):])
	c.l.Offer(c.now, place.Offer{ID: strconv.Itoa(c.offers), Resources: place.Resources{CPU: 1.01, RAM: 1<<30 + 32<<20, Disk: 1 << 30}, Agent: agentOf(n)})
}

// In each round a service's task is killed, its resources are offered, and its
// replacement is launched and runs. These are four events and one decision.
func BenchmarkReplace(b *testing.B) {
	for _, size := range []int{100, 1000, 10000} {
		b.Run(fmt.Sprintf("agents=%d", size), func(b *testing.B) {
			c := newLargeCluster(b, size)
			running := c.s.TasksByAge()
			var decided time.Duration
			i := 0
			b.ReportAllocs()
			for b.Loop() {
				t := running[i*7919%len(running)]
				c.apply(b, fsm.Event{Reported: &fsm.Reported{Task: t.ID, Status: fsm.TaskKilled, Agent: t.Agent}})
				c.offer(t.Agent)
				begin := time.Now()
				d := c.l.Decide(c.now)
				decided += time.Since(begin)
				if len(d.Launches) != 1 {
					b.Fatalf("%d launches in round %d", len(d.Launches), i)
				}
				t = c.apply(b, d.Events[0])[0]
				running[i*7919%len(running)] = c.apply(b, fsm.Event{Reported: &fsm.Reported{Task: t.ID, Status: fsm.TaskRunning, Agent: t.Agent}})[0]
				i++
			}
			b.ReportMetric(float64(decided.Nanoseconds())/float64(i), "ns/decision")
			b.ReportMetric(float64((b.Elapsed()-decided).Nanoseconds())/float64(3*i), "ns/event")
		})
	}
}

// A new leader makes its first decision with 100,000 tasks.
func BenchmarkLead(b *testing.B) {
	c := newLargeCluster(b, 10000)
	for b.Loop() {
		c.l = New(c.s, place.Config{Seed: 1})
		c.l.Subscribed(c.now)
		clear(c.l.reconciler.unreported) // the master confirms every task at once
		if d := c.l.Decide(c.now); len(d.Reconcile.Tasks) != 100000 {
			b.Fatal("Decide did not reconcile all tasks")
		}
	}
}

// Places are looked for on 10,000 full agents for a preferred job.
func BenchmarkPreempt(b *testing.B) {
	c := newLargeCluster(b, 10000)
	c.apply(b, fsm.Event{Created: &fsm.Created{Job: jobOf("ads/prod/web", []string{"100", "service", "cpu=2", "tier=preferred"})}})
	c.now = c.now.Add(2 * preemptionDelay)
	c.search()
	var longest time.Duration
	for b.Loop() {
		found, took := c.search()
		if len(found) != maxPlacementsPerJob || len(found[0].Victims) != 2 {
			b.Fatalf("%d places", len(found))
		}
		longest += slices.Max(took)
	}
	b.ReportMetric(float64(longest)/float64(b.N), "ns/longest-decision")
}

// "dewar job why" counts the tasks that a pending job outranks: none of the cluster's, or all.
func BenchmarkCountPreemptible(b *testing.B) {
	for _, size := range []int{100, 1000} {
		c := newLargeCluster(b, size)
		for _, tier := range []string{"preemptible", "preferred"} {
			job := jobOf("ads/prod/"+tier, []string{"1", "service", "tier=" + tier})
			pending := c.apply(b, fsm.Event{Created: &fsm.Created{Job: job}})[0]
			b.Run(fmt.Sprintf("agents=%d/%s", size, tier), func(b *testing.B) {
				for b.Loop() {
					CountPreemptible(c.s, pending, c.now, nil)
				}
			})
		}
	}
}

// search makes the decisions of a search for victims, and returns how long each took.
func (c *largeCluster) search() (found []*fsm.Preempted, took []time.Duration) {
	c.l.preemptions.next = c.now
	for again := true; again; {
		begin := time.Now()
		d := c.l.Decide(c.now)
		took, again = append(took, time.Since(begin)), d.Wake.Equal(c.now)
		for _, e := range d.Events {
			if e.Preempted != nil {
				found = append(found, e.Preempted)
			}
		}
	}
	return found, took
}

// A service of 10,000 instances is updated with watch: 0. Its first placement is measured for
// comparison.
func BenchmarkUpdate(b *testing.B) {
	for _, batch := range []int{100, 10000} {
		b.Run(fmt.Sprintf("batch=%d", batch), func(b *testing.B) {
			var placed, updated time.Duration
			for b.Loop() {
				c := &largeCluster{s: &fsm.State{Format: fsm.Format}, now: testStart}
				begin := time.Now()
				tasks := c.apply(b, fsm.Event{Created: &fsm.Created{Job: jobOf("www/prod/web", []string{"10000", "service"})}})
				c.run(b, tasks)
				placed += time.Since(begin)
				begin = time.Now()
				tasks = c.apply(b, fsm.Event{Updated: &fsm.Updated{Job: updateOf("www/prod/web", []string{"10000", "cpu=2", fmt.Sprintf("batch=%d", batch)})}})
				c.run(b, tasks)
				updated += time.Since(begin)
				if u := c.s.Jobs["www/prod/web"].RecentUpdates; len(u) != 1 || u[0].Status != fsm.RolledForward {
					b.Fatalf("got %+v, want one update that rolled forward", c.s.Jobs["www/prod/web"].Update)
				}
			}
			b.ReportMetric(float64(updated)/float64(placed), "updated/placed")
		})
	}
}

// run reports status updates for tasks and their replacements until all wanted tasks are running.
func (c *largeCluster) run(b testing.TB, tasks []*fsm.Task) {
	for len(tasks) > 0 {
		t := tasks[0]
		tasks = tasks[1:]
		switch now := c.s.Tasks[t.ID]; now.Status {
		case fsm.TaskKilling:
			tasks = append(tasks, c.apply(b, fsm.Event{Reported: &fsm.Reported{Task: t.ID, Status: fsm.TaskKilled, Agent: t.Agent}})...)
		case fsm.TaskPending:
			on := agentOf(t.Instance % 1000)
			c.apply(b, fsm.Event{Assigned: &fsm.Assigned{Task: t.ID, Agent: on.ID, Host: on.Host, Attributes: on.Attributes}})
			tasks = append(tasks, c.apply(b, fsm.Event{Reported: &fsm.Reported{Task: t.ID, Status: fsm.TaskRunning, Agent: on.ID}})...)
		}
	}
}
