package leader

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/task"
)

// testCluster has agents a1, a2, …, each much emptier than the next, so that a task without a
// preference goes to a1.
type testCluster struct {
	*testing.T
	*harness
	cpus []float64 // that each agent offers
}

func newTestCluster(t *testing.T, agents int) *testCluster {
	c := &testCluster{T: t, harness: newHarness(), cpus: []float64{4000, 400, 40, 20}[:agents]}
	c.command("lead")
	return c
}

// place lets time pass, offers every agent, and returns the tasks that are launched.
func (c *testCluster) place(after time.Duration) (launched []*fsm.Task) {
	c.now = c.now.Add(after)
	c.apply(fsm.Event{Woken: &fsm.Woken{}})
	c.l.Decide(c.now) // it may ask for offers
	for i, cpu := range c.cpus {
		id := fmt.Sprint("a", i+1)
		c.l.Offer(c.now, place.Offer{ID: id, Agent: place.Agent{ID: id, Host: id}, Resources: place.Resources{CPU: cpu, RAM: task.Size(cpu) << 32, Disk: task.Size(cpu) << 32}})
		defer c.l.Rescind(id)
	}
	for _, e := range c.l.Decide(c.now).Events {
		if o := c.apply(e); e.Assigned != nil {
			launched = append(launched, o.Tasks[0])
		}
	}
	return launched
}

// placeOne is place for exactly one pending task.
func (c *testCluster) placeOne(after time.Duration) *fsm.Task {
	c.Helper()
	launched := c.place(after)
	if len(launched) != 1 {
		c.Fatalf("%d tasks were launched, want 1", len(launched))
	}
	return launched[0]
}

func (c *testCluster) report(t *fsm.Task, status fsm.Status, agentFault bool) {
	c.apply(fsm.Event{Reported: &fsm.Reported{Task: t.ID, Status: status, Agent: t.Agent, HostFault: agentFault}})
}

// probe returns the agent on which a new job of another role is placed at once.
func (c *testCluster) probe() string {
	c.Helper()
	c.run(c.T, "create other/prod/probe 1")
	t := c.placeOne(0)
	c.report(t, fsm.TaskFinished, false)
	return t.Agent
}

// loseJobs lets a1 lose one task each of n new jobs.
func (c *testCluster) loseJobs(n int, interval time.Duration) {
	c.Helper()
	for i := range n {
		c.run(c.T, fmt.Sprintf("create www/prod/job%d 1", i))
		c.report(c.placeOne(interval), fsm.TaskLost, true)
		c.run(c.T, fmt.Sprintf("kill www/prod/job%d", i))
	}
}

// Four of six shards crash wherever they run. Other jobs do not avoid those agents.
func TestFailingShardsDelayNoOtherJob(t *testing.T) {
	c := newTestCluster(t, 2)
	c.run(t, "create team/prod/shards 6 service")
	for range 90 {
		for _, shard := range c.place(10 * time.Second) {
			c.report(shard, fsm.TaskRunning, false)
			if shard.Instance >= 2 {
				c.report(shard, fsm.TaskFailed, false)
			}
		}
		for _, shard := range c.place(0) { // replacements without a back-off
			c.report(shard, fsm.TaskFailed, false)
		}
		if agent := c.probe(); agent != "a1" {
			t.Fatalf("another job was placed on %s, want the emptiest agent", agent)
		}
	}
	for id, a := range c.s.Agents {
		if !a.Avoided.IsZero() || a.Why != "" {
			t.Errorf("agent %s is avoided by all jobs: %s", id, a.Why)
		}
	}
}

func TestFailedInstanceTriesOtherAgents(t *testing.T) {
	volume := func(readOnly bool) func(*task.Job) {
		return func(j *task.Job) {
			j.Task.Isolation = &task.Isolation{Volumes: []task.Volume{{Source: "/data", Target: "/data", ReadOnly: readOnly}}}
		}
	}
	rotates, stays := []string{"a1", "a2", "a3", "a1", "a2"}, []string{"a1", "a1", "a1", "a1", "a1"}
	for _, tc := range []struct {
		name   string
		change func(*task.Job)
		want   []string
	}{
		{"service", func(*task.Job) {}, rotates},
		{"batch job", func(j *task.Job) { j.Service, j.MaxTaskFailures = false, -1 }, rotates},
		{"read-only volume", volume(true), rotates},
		{"writable volume", volume(false), stays},
		{"pinned", func(j *task.Job) { j.Constraints = map[string]string{"host": "a1"} }, stays},
	} {
		t.Run(tc.name, func(t *testing.T) {
			c := newTestCluster(t, 3)
			job := jobOf("www/prod/one", []string{"1", "service"})
			tc.change(&job)
			c.apply(fsm.Event{Created: &fsm.Created{Job: job}})
			var got []string
			for range tc.want {
				next := c.placeOne(fsm.MaxBackoff)
				c.report(next, fsm.TaskRunning, false)
				c.report(next, fsm.TaskFailed, false)
				got = append(got, next.Agent)
				c.command("lead") // the preference survives a failover
			}
			if !slices.Equal(got, tc.want) {
				t.Errorf("the tasks ran on %v, want %v", got, tc.want)
			}
		})
	}
}

// The resources of a failed task are offered at once, and those of other agents only after a
// revive, which is postponed while another task is pending.
func TestFailedInstanceWaitsForOtherOffers(t *testing.T) {
	for _, tc := range []struct {
		name     string
		agents   int
		busy     bool          // another task is pending
		a2Offers time.Duration // after the revive; 0 means never
		want     string
		wantWait time.Duration
	}{
		{"a2 offers late", 2, false, offerTimeout / 2, "a2", offerTimeout / 2},
		{"a2 is full", 2, false, 0, "a1", offerTimeout},
		{"postponed revive", 2, true, offerTimeout / 2, "a2", minReviveInterval + offerTimeout/2},
		{"postponed revive, a2 is full", 2, true, 0, "a1", minReviveInterval + offerTimeout},
		{"only one agent", 1, false, 0, "a1", 0},
	} {
		t.Run(tc.name, func(t *testing.T) {
			c := newTestCluster(t, tc.agents)
			c.run(t, "create www/prod/one 1 service")
			first := c.placeOne(0)
			c.report(first, fsm.TaskRunning, false)
			c.place(time.Second) // the offers are declined
			if tc.busy {
				c.run(t, "create www/prod/huge 1 cpu=5000")
				c.l.Decide(c.now)
				c.l.offerRequests.declined = true // as if an offer had been held for too long
			}
			c.report(first, fsm.TaskFailed, false)
			start := c.now
			var a2At time.Time
			c.l.Offer(c.now, offerOf("freed", []string{"a1", "8"}))
			for range 10 {
				d := c.l.Decide(c.now)
				if i := slices.IndexFunc(d.Events, func(e fsm.Event) bool { return e.Assigned != nil }); i >= 0 {
					if got, wait := d.Events[i].Assigned.Agent, c.now.Sub(start); got != tc.want || wait != tc.wantWait {
						t.Errorf("the task was placed on %s after %s, want %s after %s", got, wait, tc.want, tc.wantWait)
					}
					return
				}
				if d.Revive {
					if tc.a2Offers > 0 {
						a2At = c.now.Add(tc.a2Offers)
					}
					c.l.Offer(c.now, offerOf("revived", []string{"a1", "8"}))
					continue
				}
				c.now = d.Wake
				if !a2At.IsZero() && a2At.Before(c.now) {
					c.now = a2At
					c.l.Offer(c.now, offerOf("late", []string{"a2", "8"}))
				}
			}
			t.Error("the task was not placed")
		})
	}
}

func TestInstancesOnAllHostsDoNotMove(t *testing.T) {
	h := newHarness()
	h.run(t, "create www/prod/logs 1 service everywhere\nassign #1 a1\nfailed #1\nassign #2 a1\nlost #2 host-fault")
	if inst := h.s.Instances[fsm.Slot{Job: "www/prod/logs", Instance: 0}]; inst.Avoid != "" || len(inst.FailedOn) > 0 {
		t.Errorf("the instance avoids %q and %q", inst.Avoid, inst.FailedOn)
	}
}

func TestLongRunForgetsFailedAgents(t *testing.T) {
	c := newTestCluster(t, 3)
	c.run(t, "create www/prod/one 1 service")
	c.report(c.placeOne(0), fsm.TaskFailed, false)
	second := c.placeOne(0)
	c.report(second, fsm.TaskRunning, false)
	c.place(fsm.MinSuccessfulRun)
	c.report(second, fsm.TaskFailed, false)
	if got := c.placeOne(0).Agent; got != "a1" {
		t.Errorf("the task was placed on %s, want the emptiest agent", got)
	}
}

// After an instance has failed on a1 while the job runs elsewhere, new instances go elsewhere
// too. Other jobs still use a1.
func TestJobAvoidsAgentWhereItFails(t *testing.T) {
	c := newTestCluster(t, 2)
	c.run(t, "create www/prod/web 1 service")
	for size := 2; size <= 3; size++ {
		failing := c.placeOne(fsm.FailureDedupWindow)
		if failing.Agent != "a1" {
			t.Fatalf("instance %d was placed on %s, want a1", failing.Instance, failing.Agent)
		}
		c.report(failing, fsm.TaskFailed, false) // the first failure does not count: nothing runs elsewhere yet
		c.report(c.placeOne(0), fsm.TaskRunning, false)
		c.run(t, fmt.Sprint("scale www/prod/web ", size))
	}
	c.command("lead")
	if got := c.placeOne(0).Agent; got != "a2" {
		t.Errorf("a new instance was placed on %s, want a2", got)
	}
	if got := c.probe(); got != "a1" {
		t.Errorf("another job was placed on %s, want a1", got)
	}
	c.now = c.now.Add(-48 * time.Hour) // the avoidance keeps its remaining time when the clock is set back
	c.place(0)
	c.run(t, "running #5\nscale www/prod/web 4")
	if got := c.placeOne(fsm.AvoidDuration).Agent; got != "a1" {
		t.Errorf("after %s a new instance was placed on %s, want a1", fsm.AvoidDuration, got)
	}
}

// An invalid image or user looks like a fault of the agent.
func TestOneJobCannotDiscreditAgents(t *testing.T) {
	c := newTestCluster(t, 2)
	c.run(t, "create team/prod/broken 6 service")
	for range 90 {
		for range 3 {
			for _, broken := range c.place(4 * time.Second) {
				c.report(broken, fsm.TaskFailed, true)
			}
		}
		for id, a := range c.s.Agents {
			if !a.Avoided.IsZero() {
				t.Fatalf("agent %s is avoided by all jobs: %s", id, a.Why)
			}
		}
	}
}

func TestAgentThatLosesSeveralJobsIsAvoided(t *testing.T) {
	for _, tc := range []struct {
		jobs     int
		interval time.Duration
		want     string
	}{
		{2, fsm.FailureDedupWindow, "a1"},
		{3, fsm.FailureDedupWindow, "a2"},
		{5, 0, "a1"}, // one restart of the agent
		{5, fsm.FailureRetention / 2, "a1"},
	} {
		c := newTestCluster(t, 2)
		c.loseJobs(tc.jobs, tc.interval)
		if got := c.probe(); got != tc.want {
			t.Errorf("after a1 lost %d jobs, one every %s, a task was placed on %s, want %s", tc.jobs, tc.interval, got, tc.want)
		}
		c.place(fsm.AvoidDuration)
		if got := c.probe(); got != "a1" {
			t.Errorf("%s later a task was placed on %s, want a1", fsm.AvoidDuration, got)
		}
	}
}

func TestAvoidedAgentIsUsedWhenNoOtherFits(t *testing.T) {
	c := newTestCluster(t, 2)
	c.loseJobs(fsm.AvoidThreshold, fsm.FailureDedupWindow)
	c.cpus[1] = 2.5
	c.run(t, "create www/prod/web 5 service")
	var got []string
	for _, launched := range c.place(0) {
		got = append(got, launched.Agent)
	}
	if want := []string{"a2", "a2", "a1", "a1", "a1"}; !slices.Equal(got, want) {
		t.Errorf("the tasks were placed on %v, want %v", got, want)
	}
}

// If the only victims run on an avoided agent, a preferred job does not wait for the avoidance
// to end.
func TestPreemptionOnAvoidedAgent(t *testing.T) {
	c := newTestCluster(t, 1)
	c.run(t, "create www/prod/victim 1 service cpu=2")
	victim := c.placeOne(0)
	c.report(victim, fsm.TaskRunning, false)
	c.loseJobs(fsm.AvoidThreshold, fsm.FailureDedupWindow)
	c.run(t, "create ads/prod/web 1 service tier=preferred")
	for start := c.now; c.s.Tasks[victim.ID].Status == fsm.TaskRunning; {
		if c.now.Sub(start) >= fsm.AvoidDuration-time.Minute {
			t.Fatal("no task was preempted")
		}
		c.now = c.now.Add(time.Second)
		c.l.Offer(c.now, offerOf("o1", []string{"a1", "0"}))
		c.decide()
	}
}

// a1 is the emptiest agent, and fails every task. The history alone would forget that within two days.
func TestSickAgentGetsEverFewerRuns(t *testing.T) {
	for _, tc := range []struct {
		schedule string
		period   time.Duration
		repaired int // the first run that can succeed on a1
		want     []int
	}{
		{"0 * * * *", time.Hour, 600, []int{0, 24, 72, 168, 360, 552}},
		{"0 * * * *", time.Hour, 1, []int{0, 24, 25, 26}},
		{"0 0 * * *", 24 * time.Hour, 600, []int{0, 3, 8, 17, 34, 51}},
		{"0 0 * * 1", 7 * 24 * time.Hour, 600, []int{0, 3, 8, 17}},
	} {
		c := newTestCluster(t, 2)
		job := jobOf("www/prod/report", []string{"1"})
		job.CronSchedule = tc.schedule
		c.apply(fsm.Event{Created: &fsm.Created{Job: job}})
		c.now = c.l.schedules.jobs["www/prod/report"].next
		var got []int
		for run := 0; run <= slices.Max(tc.want); run++ {
			c.place(0) // starts the run
			next := c.placeOne(0)
			c.report(next, fsm.TaskRunning, false)
			if next.Agent == "a1" {
				got = append(got, run)
			}
			result := fsm.TaskFinished
			if next.Agent == "a1" && run < tc.repaired {
				result = fsm.TaskFailed
			}
			c.report(next, result, false)
			c.command("lead")
			c.now = c.now.Add(tc.period)
		}
		if !slices.Equal(got, tc.want) {
			t.Errorf("%q, repaired for run %d: a1 got the runs %v, want %v", tc.schedule, tc.repaired, got, tc.want)
		}
	}
}
