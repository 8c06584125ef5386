package cluster_test

import (
	"maps"
	"testing"
	"time"

	"github.com/mesos/mesos-go/api/v1/lib/resources"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/test/cluster"
)

// Agents that have never run a task are listed, and can be drained without a warning.
func TestIdleAgentsAreKnown(t *testing.T) {
	run(t, cluster.Config{}, func(f fixture) {
		ids := map[string]string{}
		checkStates := func(want map[string]string) {
			t.Helper()
			time.Sleep(time.Minute)
			states := map[string]string{}
			for _, a := range must(f.Client.ListAgents(f.Context())) {
				states[a.Host] = a.State
				ids[a.Host] = a.ID
			}
			if !maps.Equal(states, want) {
				f.Fatalf("agents are %v, want %v", states, want)
			}
		}
		checkStates(map[string]string{"host1": v1.AgentIdle, "host2": v1.AgentIdle, "host3": v1.AgentIdle})
		if offers := must(f.Client.ListOffers(f.Context())); len(offers) > 0 {
			f.Errorf("an idle scheduler holds %+v", offers)
		}
		drains := must(f.Client.DrainHosts(f.Context(), v1.Maintenance{Hosts: []string{"host2", "hots3"}}))
		if len(drains) != 2 || !drains[0].Seen || drains[1].Seen || drains[1].Nearest != "host3" {
			f.Fatalf("got %+v, want the second host to be unknown, and near host3", drains)
		}
		f.callMaster(`{"type": "MARK_AGENT_GONE", "mark_agent_gone": {"agent_id": {"value": %q}}}`, ids["host3"])
		f.create("web", serviceOf(1, "cmdline: serve"))
		checkStates(map[string]string{"host1": v1.AgentActive, "host2": v1.HostDrained, "host3": v1.AgentLost})
	})
}

// A service that fails on the emptiest agent moves to another one, and a job that fails
// everywhere counts against no agent.
func TestFailuresSteerOnlyTheirOwnJob(t *testing.T) {
	run(t, cluster.Config{Hosts: 2}, func(f fixture) {
		f.create("filler", "service: true, instances: 2, "+taskOf("cpu: 2", "cmdline: serve"))
		empty := f.AddHost()
		time.Sleep(5 * time.Second)
		f.Dewar("job", "create", f.JobFile("web", serviceOf(1, "cmdline: serve exit=1s on="+empty.Name)))
		time.Sleep(10 * time.Minute)
		if tasks := f.Launches(web); len(tasks) != 2 || tasks[0].Host != empty || !tasks[1].Health().Ready {
			f.Fatalf("launched %v, want one failure on %s and a ready task elsewhere", tasks, empty.Name)
		}

		f.Dewar("job", "create", f.JobFile("shards", serviceOf(6, `cmdline: "serve exit={{mesos.instance}}s"`)))
		f.Until("the shards to back off", func() bool { return len(f.withStatus("www/prod/shards", "THROTTLED")) == 6 })
		for _, a := range must(f.Client.ListAgents(f.Context())) {
			if a.Why != "" || !a.Avoided.IsZero() {
				f.Errorf("a job's own failure counts against %s: %s", a.Host, a.Why)
			}
		}
		f.create("other", taskOf("cpu: 0.1", "cmdline: sum exit=1s status=0"))
	})
}

// The supervisor keeps restarting a process that fails on one host.
func TestRescheduleLeavesBadHost(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		f.Dewar("job", "create", f.JobFile("web", "reschedule_after: 1m, "+serviceOf(1, "restart: always, cmdline: serve exit=1s on=host1")))
		time.Sleep(10 * time.Second)
		f.AddHost()
		time.Sleep(10 * time.Minute)
		if tasks := f.Launches(web); len(tasks) != 2 || tasks[1].Host.Name != "host2" || !tasks[1].Health().Ready {
			f.Fatalf("launched %v, want a ready second task on host2", tasks)
		}
		f.expect(0, "job why www/prod/web/0", "rescheduled: in a crash loop on host1", "(reschedule_after: 1m)")
	})
}

// A scheduler without work leaves the agents to other frameworks, and gets offers again when it has work.
func TestIdleSchedulerLeavesOffers(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		f.create("web", "service: true, "+taskOf("cpu: 1", "cmdline: serve"))
		first := f.Client
		f.Client = f.AddScheduler()
		f.expect(0, "job create --wait --timeout 30s "+f.JobFile("large", taskOf("cpu: 2.9", "cmdline: sum exit=1s status=0")))
		f.Client = first
		f.expect(0, "job scale --wait --timeout 30s www/prod/web 3")
	})
}

// Agents with GPUs are offered to the scheduler, and kept for jobs that request GPUs.
func TestGPUs(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		f.AddHost(resources.NewGPUs(2).Resource)
		trains := f.create("trains", "service: true, "+taskOf("cpu: 1, gpu: 1", "cmdline: train"))
		f.Dewar("job", "create", f.JobFile("web", "service: true, instances: 3, "+taskOf("cpu: 1.5", "cmdline: serve")))
		f.Dewar("job", "scale", "--wait", trains, "2")

		// The GPUs are all in use and not offered, and the next leader has never seen them.
		f.restartNode()
		f.create("tiny", serviceOf(1, "cmdline: serve"))
		time.Sleep(time.Minute)
		if f.countOn(trains, "host2") != 2 || f.countOn(web, "host1") != 2 || len(f.Launches(web)) != 2 {
			f.Errorf("launched %v and %v, want only the first job on host2", f.Launches(trains), f.Launches(web))
		}
	})
}

func TestHostLossReplacesOnlyItsTasks(t *testing.T) {
	run(t, cluster.Config{}, func(f fixture) {
		before := f.awaitRunning(f.create("web", serviceOf(3, "cmdline: serve")), 3)
		for _, h := range f.Hosts {
			if f.countOn(web, h.Name) != 1 {
				f.Fatalf("the tasks are not spread: %v", before)
			}
		}
		before[1].Host.Crash()
		after := f.awaitRunning(web, 3)
		if after[0] != before[0] || after[2] != before[2] || len(must(f.Client.JobHistory(f.Context(), web, client.AllInstances))) != 4 {
			f.Errorf("the tasks changed from %v to %v, want only instance 1 to be replaced", before, after)
		}
	})
}
