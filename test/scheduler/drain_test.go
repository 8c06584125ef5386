package scheduler

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/local/minimesos"
	"github.com/dewarhq/dewar/local/minimesos/agent"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/test/support/needs"
)

// newHosts starts agents whose hosts are host0, host1 and so on, and a scheduler.
func newHosts(t *testing.T, agents int) *fixture {
	t.Helper()
	return newClusterOf(t, minimesos.Config{Agents: agents, ConfigureAgent: func(i int, a *agent.Config) { a.Hostname = fmt.Sprint("host", i) }}, true).withScheduler()
}

// drain drains hosts.
func (f *fixture) drain(timeout float64, hosts ...string) {
	f.Helper()
	f.mustDo(http.MethodPost, "/v1/cluster/drain", v1.Maintenance{Hosts: hosts, Timeout: &timeout}, nil)
}

// drainedHosts returns the hosts that are out of service, with the number of tasks there.
func (f *fixture) drainedHosts() map[string]int {
	f.Helper()
	var all v1.Drains
	f.mustDo(http.MethodGet, "/v1/cluster/drains", nil, &all)
	left := map[string]int{}
	for _, d := range all.Drains {
		left[d.Host] = d.Tasks
	}
	return left
}

// minRunning returns the minimum number of a job's instances that were RUNNING at once, since a
// time at which all of them were.
func (f *fixture) minRunning(job string, since time.Time) int {
	f.Helper()
	var all v1.Tasks
	f.mustDo(http.MethodGet, job+"/history", nil, &all)
	type span struct {
		instance    int
		first, last time.Time
	}
	spans, ends, now := []span{}, []time.Time{since}, time.Now()
	for _, t := range all.Tasks {
		for i, e := range t.Events {
			s := span{t.Instance, e.At, now}
			if i+1 < len(t.Events) {
				s.last = t.Events[i+1].At
				ends = append(ends, s.last)
			}
			if e.Status == "RUNNING" && s.last.After(since) {
				spans = append(spans, s)
			}
		}
	}
	minRunning := len(spans)
	for _, end := range ends {
		serving := map[int]bool{}
		for _, s := range spans {
			if !s.first.After(end) && s.last.After(end) {
				serving[s.instance] = true
			}
		}
		if !end.Before(since) {
			minRunning = min(minRunning, len(serving))
		}
	}
	return minRunning
}

// callOperatorAPI calls the master's operator API.
func (f *fixture) callOperatorAPI(call string) {
	f.Helper()
	resp, err := http.Post("http://"+f.Master()+"/api/v1", "application/json", strings.NewReader(call))
	if err != nil {
		f.Fatal(err)
	}
	defer resp.Body.Close()
	if output, _ := io.ReadAll(resp.Body); resp.StatusCode != http.StatusOK {
		f.Fatalf("%s: got %s %s, want status 200", call, resp.Status, output)
	}
}

// Mesos maintenance has the same effect as dewar cluster drain: with a maintenance schedule, tasks
// move before it starts, and DRAIN_AGENT kills all of them at once. Afterward the host is used
// again.
func TestMesosMaintenance(t *testing.T) {
	needs.AnyUser(t)
	t.Parallel()
	f := newHosts(t, 2)
	job := f.create("web", 2, "serve")
	hosts := func() []string {
		found := map[string]bool{}
		for _, task := range f.running(job) {
			found[task.Host] = true
		}
		return slices.Sorted(maps.Keys(found))
	}
	f.waitFor("an instance on each host", func() bool { return slices.Equal(hosts(), []string{"host0", "host1"}) })
	start := time.Now()
	f.callOperatorAPI(fmt.Sprintf(`{"type": "UPDATE_MAINTENANCE_SCHEDULE", "update_maintenance_schedule": {"schedule": {"windows": [{"machine_ids": [{"hostname": "host0", "ip": "127.0.0.1"}],
		"unavailability": {"start": {"nanoseconds": %d}, "duration": {"nanoseconds": %d}}}]}}}`, time.Now().Add(5*time.Minute).UnixNano(), time.Hour))
	f.waitFor("both on host1", func() bool { return slices.Equal(hosts(), []string{"host1"}) && len(f.running(job)) == 2 })
	if _, is := f.drainedHosts()["host0"]; !is || f.minRunning(job, start) < 1 {
		t.Errorf("host0 is not drained, or both instances were down at the same time: %v", f.drainedHosts())
	}
	f.callOperatorAPI(`{"type": "UPDATE_MAINTENANCE_SCHEDULE", "update_maintenance_schedule": {"schedule": {}}}`)
	f.mustDo(http.MethodPost, job+"/scale", v1.Scale{Instances: 3}, nil) // the host is offered to schedulers that want offers
	f.waitFor("a task on host0", func() bool { return len(f.drainedHosts()) == 0 && len(f.running(job)) == 3 })

	id := f.running(job)[0].Agent
	f.callOperatorAPI(fmt.Sprintf(`{"type": "DRAIN_AGENT", "drain_agent": {"agent_id": {"value": %q}}}`, id))
	f.waitFor("all on host0", func() bool { return slices.Equal(hosts(), []string{"host0"}) && len(f.running(job)) == 3 })
	if _, is := f.drainedHosts()["host1"]; !is {
		t.Errorf("host1 is not drained: %v", f.drainedHosts())
	}
	f.callOperatorAPI(fmt.Sprintf(`{"type": "REACTIVATE_AGENT", "reactivate_agent": {"agent_id": {"value": %q}}}`, id))
	f.waitFor("the end of the drain, with no task pending", func() bool { return len(f.drainedHosts()) == 0 })
	f.mustDo(http.MethodPost, job+"/scale", v1.Scale{Instances: 4}, nil)
	f.waitFor("the fourth instance", func() bool { return len(f.running(job)) == 4 })
}
