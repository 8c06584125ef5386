package scheduler

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os/user"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dewarhq/dewar/local/minimesos"
	"github.com/dewarhq/dewar/local/minimesos/agent"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/needs"
	"github.com/dewarhq/dewar/test/soak"
)

// newHosts starts agents whose hosts are host0, host1 and so on, and a scheduler.
func newHosts(t *testing.T, agents int, options ...string) *fixture {
	t.Helper()
	f := newClusterOf(t, minimesos.Config{Agents: agents, ConfigureAgent: func(i int, a *agent.Config) { a.Hostname = fmt.Sprint("host", i) }}, true)
	n := f.newNode()
	n.options = append(n.options, options...)
	f.startNode(n)
	f.node = n
	return f
}

// drain drains hosts.
func (f *fixture) drain(timeout float64, hosts ...string) {
	f.Helper()
	f.mustDo(http.MethodPost, "/v1/cluster/drain", v1.Maintenance{Hosts: hosts, Timeout: &timeout}, nil)
}

func (f *fixture) activate(hosts ...string) {
	f.Helper()
	f.mustDo(http.MethodPost, "/v1/cluster/activate", v1.Activation{Hosts: hosts}, nil)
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

// The leader is killed at any point while a host is drained. The host gets empty, and
// never more than one instance is down.
func TestDrainSurvivesLeader(t *testing.T) {
	needs.AnyUser(t)
	want := soak.Promised(t, 10, 300)
	soak.Record(t, "death of the scheduler while a machine is drained", want, "the machine empty, and never more than one instance down")
	f := newHosts(t, 3)
	const size = 6
	job := f.create("web", size, "serve")
	all := func() bool { return len(f.running(job)) == size }
	f.waitFor("all instances", all)
	for range want {
		host := f.running(job)[rand.N(size)].Host
		f.kill()
		f.start(fmt.Sprintf("DEWAR_CRASH_AT=%d", 1+rand.N(60)))
		start, requestDone := time.Now(), make(chan struct{})
		go func() {
			defer close(requestDone)
			f.drain(3600, host)
		}()
		select {
		case <-f.exited:
		case <-time.After(time.Duration(rand.N(1000)) * time.Millisecond): // the crash point was not reached
			f.kill()
		}
		f.start()
		<-requestDone
		f.waitFor("an empty host", func() bool { return f.drainedHosts()[host] == 0 && all() && len(f.liveTaskIDs()) == size })
		if minRunning := f.minRunning(job, start); minRunning < size-1 {
			f.logHistory()
			t.Fatalf("while %s was drained, only %d of %d instances were RUNNING", host, minRunning, size)
		}
		f.activate(host)
	}
}

// createService creates a service of four instances with further fields.
func (f *fixture) createService(name, fields string) string {
	f.Helper()
	me, err := user.Current()
	if err != nil {
		f.Fatal(err)
	}
	f.mustDo(http.MethodPost, "/v1/jobs", fmt.Appendf(nil, `{"jobs": [{"role": %q, "environment": "test", "name": %q, "cluster": "here", "instances": 4, "service": true, %s
		"task": {"processes": [{"name": "p", "cmdline": "serve"}], "resources": {"cpu": 0.1, "ram": "64MB", "disk": "64MB"}}}]}`, me.Username, name, fields), nil)
	return "/v1/jobs/" + me.Username + "/test/" + name
}

// permitWhenAllRun is a coordinator that responds as soon as all instances of the job are RUNNING.
func (f *fixture) permitWhenAllRun(w http.ResponseWriter, r *http.Request) {
	var request struct{ TaskConfig task.Job }
	if json.NewDecoder(r.Body).Decode(&request) != nil {
		return // the scheduler was killed
	}
	j := &request.TaskConfig
	key := j.Role + "/" + j.Environment + "/" + j.Name
	errEventReceived := errors.New("received an event")
	for r.Context().Err() == nil {
		var status v1.JobStatus
		if f.Do(r.Context(), http.MethodGet, client.JobPath(key), nil, &status) != nil {
			return
		}
		if status.Tasks["RUNNING"] == status.Instances {
			_, _ = w.Write([]byte(`{"drain": true}`))
			return
		}
		_ = f.Follow(r.Context(), status.Cursor, key, func(v1.Event) error { return errEventReceived })
	}
}

// A drain honors each sla_policy, even across a failover. With timeout 0, all tasks move at once.
func TestDrainKeepsPolicies(t *testing.T) {
	needs.AnyUser(t)
	var requests atomic.Int32
	coordinator := httptest.NewUnstartedServer(nil)
	defer coordinator.Close()
	f := newHosts(t, 2, "--coordinators", coordinator.Listener.Addr().String())
	coordinator.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		f.permitWhenAllRun(w, r)
	})
	coordinator.Start()
	f.drain(0, "host1")            // so all of them begin on host0
	minRunning := map[string]int{} // by job
	for name, c := range map[string]struct {
		fields     string
		minRunning int
	}{
		"default":     {``, 3},
		"count":       {`"sla_policy": {"count": 2},`, 2},
		"percentage":  {`"sla_policy": {"percentage": 75},`, 3},
		"duration":    {`"sla_policy": {"count": 3, "duration": 1},`, 3},
		"coordinator": {fmt.Sprintf(`"sla_policy": {"coordinator_url": %q},`, coordinator.URL), 3},
		"overlap":     {`"update_config": {"overlap": true},`, 4},
	} {
		minRunning[f.createService(name, c.fields)] = c.minRunning
	}
	isDrained := func(host string) func() bool {
		return func() bool {
			for job := range minRunning {
				running := f.running(job)
				for _, task := range running {
					if task.Host != host {
						return false
					}
				}
				if len(running) != 4 {
					return false
				}
			}
			return true
		}
	}
	f.waitFor("all instances on host0", isDrained("host0"))
	move := func(from, to string, crashes int) {
		f.activate(to)
		start := time.Now()
		f.drain(3600, from)
		for range crashes {
			left := f.drainedHosts()[from]
			f.waitFor("a task to be drained", func() bool { return f.drainedHosts()[from] < max(left, 1) })
			f.kill()
			f.start()
		}
		f.waitFor("all instances on "+to, isDrained(to))
		for job, want := range minRunning {
			if got := f.minRunning(job, start); got < want {
				f.logHistory()
				t.Errorf("%s: %d of 4 instances were RUNNING, want %d", job, got, want)
			}
		}
	}
	move("host0", "host1", 0)
	if n := requests.Load(); n != 4 {
		t.Errorf("the coordinator got %d requests for 4 instances", n)
	}
	move("host1", "host0", 2)
	f.activate("host1")
	start := time.Now()
	f.drain(0, "host0")
	f.waitFor("all instances on host1", isDrained("host1"))
	for job := range minRunning {
		if got := f.minRunning(job, start); got != 0 {
			t.Errorf("%s: with timeout 0, %d instances kept running, want 0", job, got)
		}
	}
}

// job why names the sla_policy that keeps an instance on a draining host.
func TestWhyExplainsBlockedDrain(t *testing.T) {
	needs.AnyUser(t)
	t.Parallel()
	f := newHosts(t, 1)
	job := f.createService("web", `"sla_policy": {"count": 3, "duration": 3600},`)
	f.waitFor("all instances", func() bool { return len(f.running(job)) == 4 })
	f.drain(3600, "host0")
	var why v1.Why
	f.mustDo(http.MethodGet, job+"/why", nil, &why)
	if len(why.Instances) != 4 || !strings.Contains(why.Instances[0].Causes[1], "the sla_policy (count: 3) requires 3 of 4 instances to be ready for 1h (ready: 0)") {
		t.Errorf("why does not name the sla_policy for 4 instances: %+v", why)
	}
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

// A canceled maintenance is detected even while offers are suppressed.
func TestCanceledMaintenance(t *testing.T) {
	t.Parallel()
	f := newHosts(t, 1, "--min-offer-hold", "1s")
	job := f.createService("web", `"sla_policy": {"count": 3, "duration": 3600},`) // so the drain waits
	f.waitFor("all instances", func() bool { return len(f.running(job)) == 4 })
	f.callOperatorAPI(fmt.Sprintf(`{"type": "UPDATE_MAINTENANCE_SCHEDULE", "update_maintenance_schedule": {"schedule": {"windows": [{"machine_ids": [{"hostname": "host0", "ip": "127.0.0.1"}],
		"unavailability": {"start": {"nanoseconds": %d}}}]}}}`, time.Now().Add(5*time.Minute).UnixNano()))
	f.waitFor("the drain", func() bool { return len(f.drainedHosts()) == 1 })
	idle := time.Now().Add(2 * time.Second)
	f.waitFor("the end of --min-offer-hold", func() bool { return time.Now().After(idle) })
	f.callOperatorAPI(`{"type": "UPDATE_MAINTENANCE_SCHEDULE", "update_maintenance_schedule": {"schedule": {}}}`)
	f.waitFor("the end of the drain", func() bool { return len(f.drainedHosts()) == 0 })
}
