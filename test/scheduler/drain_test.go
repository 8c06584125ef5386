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

	"github.com/dewarhq/dewar/internal/minimesos"
	"github.com/dewarhq/dewar/internal/minimesos/agent"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/soak"
)

// newHosts starts agents whose machines are host0, host1 and so on, and a scheduler.
func newHosts(t *testing.T, agents int, options ...string) *world {
	t.Helper()
	w := newClusterOf(t, minimesos.Config{Agents: agents, Each: func(i int, a *agent.Config) { a.Hostname = fmt.Sprint("host", i) }}, true)
	n := w.newNode()
	n.options = append(n.options, options...)
	w.begin(n)
	w.node = n
	return w
}

// drain takes machines out of service.
func (w *world) drain(timeout float64, hosts ...string) {
	w.Helper()
	w.do("POST", "/v1/cluster/drain", v1.Maintenance{Hosts: hosts, Timeout: &timeout}, nil)
}

func (w *world) activate(hosts ...string) {
	w.Helper()
	w.do("POST", "/v1/cluster/activate", v1.Activation{Hosts: hosts}, nil)
}

// drained returns the machines that are out of service, with the number of tasks there.
func (w *world) drained() map[string]int {
	w.Helper()
	var all v1.Drains
	w.do("GET", "/v1/cluster/drains", nil, &all)
	left := map[string]int{}
	for _, d := range all.Drains {
		left[d.Host] = d.Tasks
	}
	return left
}

// least returns the smallest number of a job's instances that have been RUNNING at the same
// time since a moment at which all of them were.
func (w *world) least(job string, since time.Time) int {
	w.Helper()
	var all v1.Tasks
	w.do("GET", job+"/history", nil, &all)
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
	least := len(spans)
	for _, end := range ends {
		serving := map[int]bool{}
		for _, s := range spans {
			if !s.first.After(end) && s.last.After(end) {
				serving[s.instance] = true
			}
		}
		if !end.Before(since) {
			least = min(least, len(serving))
		}
	}
	return least
}

// The leader is killed at any point while a machine is drained. The machine gets empty, and
// never more than one instance is down.
func TestDrainSurvivesLeader(t *testing.T) {
	want := soak.Promised(t, 10, 300)
	soak.Note(t, "death of the scheduler while a machine is drained", want, "the machine empty, and never more than one instance down")
	w := newHosts(t, 3)
	const size = 6
	job := w.create("web", size, "serve")
	all := func() bool { return len(w.running(job)) == size }
	w.await("all instances", all)
	for range want {
		host := w.running(job)[rand.N(size)].Host
		w.kill()
		w.start(fmt.Sprintf("DEWAR_CRASH_AT=%d", 1+rand.N(60)))
		begun, asked := time.Now(), make(chan struct{})
		go func() {
			defer close(asked)
			w.drain(3600, host)
		}()
		select {
		case <-w.dead:
		case <-time.After(time.Duration(rand.N(1000)) * time.Millisecond): // the crash point was not reached
			w.kill()
		}
		w.start()
		<-asked
		w.await("an empty machine", func() bool { return w.drained()[host] == 0 && all() && len(w.living()) == size })
		if least := w.least(job, begun); least < size-1 {
			w.tell()
			t.Fatalf("while %s was drained, only %d of %d instances were RUNNING", host, least, size)
		}
		w.activate(host)
	}
}

// service creates a service of four instances with further fields.
func (w *world) service(name, fields string) string {
	w.Helper()
	me, err := user.Current()
	if err != nil {
		w.Fatal(err)
	}
	w.do("POST", "/v1/jobs", fmt.Appendf(nil, `{"jobs": [{"role": %q, "environment": "test", "name": %q, "cluster": "here", "instances": 4, "service": true, %s
		"task": {"processes": [{"name": "p", "cmdline": "serve"}], "resources": {"cpu": 0.1, "ram": "64MB", "disk": "64MB"}}}]}`, me.Username, name, fields), nil)
	return "/v1/jobs/" + me.Username + "/test/" + name
}

// permitWhenAllRun is a coordinator that answers as soon as all instances of the job are RUNNING.
func (w *world) permitWhenAllRun(out http.ResponseWriter, r *http.Request) {
	var question struct{ TaskConfig task.Job }
	if json.NewDecoder(r.Body).Decode(&question) != nil {
		return // the scheduler was killed
	}
	j := &question.TaskConfig
	key := j.Role + "/" + j.Environment + "/" + j.Name
	news := errors.New("there is news")
	for r.Context().Err() == nil {
		var is v1.JobStatus
		if w.Do(r.Context(), "GET", client.At(key), nil, &is) != nil {
			return
		}
		if is.Tasks["RUNNING"] == is.Instances {
			_, _ = out.Write([]byte(`{"drain": true}`))
			return
		}
		_ = w.Follow(r.Context(), is.Cursor, key, func(v1.Event) error { return news })
	}
}

// Each sla_policy is kept while a machine is drained, also if the leader dies. With timeout 0 all
// tasks leave at once.
func TestDrainKeepsPolicies(t *testing.T) {
	var asked atomic.Int32
	coordinator := httptest.NewUnstartedServer(nil)
	defer coordinator.Close()
	w := newHosts(t, 2, "--coordinators", coordinator.Listener.Addr().String())
	coordinator.Config.Handler = http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		asked.Add(1)
		w.permitWhenAllRun(out, r)
	})
	coordinator.Start()
	w.drain(0, "host1")       // so all of them begin on host0
	least := map[string]int{} // by job
	for name, c := range map[string]struct {
		fields string
		least  int
	}{
		"default":     {``, 3},
		"count":       {`"sla_policy": {"count": 2},`, 2},
		"percentage":  {`"sla_policy": {"percentage": 75},`, 3},
		"duration":    {`"sla_policy": {"count": 3, "duration": 1},`, 3},
		"coordinator": {fmt.Sprintf(`"sla_policy": {"coordinator_url": %q},`, coordinator.URL), 3},
		"overlap":     {`"update_config": {"overlap": true},`, 4},
	} {
		least[w.service(name, c.fields)] = c.least
	}
	each := func(host string) func() bool {
		return func() bool {
			for job := range least {
				running := w.running(job)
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
	w.await("all instances on host0", each("host0"))
	move := func(from, to string, deaths int) {
		w.activate(to)
		begun := time.Now()
		w.drain(3600, from)
		for range deaths {
			left := w.drained()[from]
			w.await("a task that leaves", func() bool { return w.drained()[from] < max(left, 1) })
			w.kill()
			w.start()
		}
		w.await("all instances on "+to, each(to))
		for job, want := range least {
			if got := w.least(job, begun); got < want {
				w.tell()
				t.Errorf("%s: %d of 4 instances were RUNNING, and not %d", job, got, want)
			}
		}
	}
	move("host0", "host1", 0)
	if n := asked.Load(); n != 4 {
		t.Errorf("the coordinator was asked %d times about 4 instances", n)
	}
	move("host1", "host0", 2)
	w.activate("host1")
	begun := time.Now()
	w.drain(0, "host0")
	w.await("all instances on host1", each("host1"))
	for job := range least {
		if got := w.least(job, begun); got != 0 {
			t.Errorf("%s: with timeout 0, %d instances went on", job, got)
		}
	}
}

// People are told which sla_policy keeps an instance on a machine that is drained.
func TestWhyItStays(t *testing.T) {
	t.Parallel()
	w := newHosts(t, 1)
	job := w.service("web", `"sla_policy": {"count": 3, "duration": 3600},`)
	w.await("all instances", func() bool { return len(w.running(job)) == 4 })
	w.drain(3600, "host0")
	var why v1.Why
	w.do("GET", job+"/why", nil, &why)
	if len(why.Instances) != 4 || !strings.Contains(why.Instances[0].Causes[1], "its sla_policy, count: 3, wants 3 of 4 instances RUNNING for 1h, and 0 are") {
		t.Errorf("why they stay: %+v", why)
	}
}

// operate makes a call of the master's operator API.
func (w *world) operate(call string) {
	w.Helper()
	answer, err := http.Post("http://"+w.Master()+"/api/v1", "application/json", strings.NewReader(call))
	if err != nil {
		w.Fatal(err)
	}
	defer answer.Body.Close()
	if said, _ := io.ReadAll(answer.Body); answer.StatusCode != http.StatusOK {
		w.Fatalf("%s: %s %s", call, answer.Status, said)
	}
}

// Maintenance at the Mesos master has the same effect as dewar cluster drain: a schedule lets
// tasks leave before it begins, and DRAIN_AGENT ends all at once. Afterwards the machine is
// used again.
func TestMesosMaintenance(t *testing.T) {
	t.Parallel()
	w := newHosts(t, 2)
	job := w.create("web", 2, "serve")
	hosts := func() []string {
		found := map[string]bool{}
		for _, task := range w.running(job) {
			found[task.Host] = true
		}
		return slices.Sorted(maps.Keys(found))
	}
	w.await("an instance on each machine", func() bool { return slices.Equal(hosts(), []string{"host0", "host1"}) })
	begun := time.Now()
	w.operate(fmt.Sprintf(`{"type": "UPDATE_MAINTENANCE_SCHEDULE", "update_maintenance_schedule": {"schedule": {"windows": [{"machine_ids": [{"hostname": "host0"}],
		"unavailability": {"start": {"nanoseconds": %d}, "duration": {"nanoseconds": %d}}}]}}}`, time.Now().Add(5*time.Minute).UnixNano(), time.Hour))
	w.await("both on host1", func() bool { return slices.Equal(hosts(), []string{"host1"}) && len(w.running(job)) == 2 })
	if _, is := w.drained()["host0"]; !is || w.least(job, begun) < 1 {
		t.Errorf("host0 is not drained, or both instances were down at the same time: %v", w.drained())
	}
	w.operate(`{"type": "UPDATE_MAINTENANCE_SCHEDULE", "update_maintenance_schedule": {"schedule": {}}}`)
	w.do("POST", job+"/scale", v1.Scale{Instances: 3}, nil) // the machine is offered to schedulers that want offers
	w.await("the use of host0", func() bool { return len(w.drained()) == 0 && len(w.running(job)) == 3 })

	id := w.running(job)[0].Agent
	w.operate(fmt.Sprintf(`{"type": "DRAIN_AGENT", "drain_agent": {"agent_id": {"value": %q}}}`, id))
	w.await("all on host0", func() bool { return slices.Equal(hosts(), []string{"host0"}) && len(w.running(job)) == 3 })
	if _, is := w.drained()["host1"]; !is {
		t.Errorf("host1 is not drained: %v", w.drained())
	}
	w.operate(fmt.Sprintf(`{"type": "REACTIVATE_AGENT", "reactivate_agent": {"agent_id": {"value": %q}}}`, id))
	w.do("POST", job+"/scale", v1.Scale{Instances: 4}, nil)
	w.await("the use of host1", func() bool { return len(w.drained()) == 0 && len(w.running(job)) == 4 })
}

// A maintenance that is cancelled is noticed also while the scheduler wants no offers.
func TestCancelledMaintenance(t *testing.T) {
	t.Parallel()
	w := newHosts(t, 1, "--min-offer-hold", "1s")
	job := w.service("web", `"sla_policy": {"count": 3, "duration": 3600},`) // so its tasks wait to leave
	w.await("all instances", func() bool { return len(w.running(job)) == 4 })
	w.operate(fmt.Sprintf(`{"type": "UPDATE_MAINTENANCE_SCHEDULE", "update_maintenance_schedule": {"schedule": {"windows": [{"machine_ids": [{"hostname": "host0"}],
		"unavailability": {"start": {"nanoseconds": %d}}}]}}}`, time.Now().Add(5*time.Minute).UnixNano()))
	w.await("the drain", func() bool { return len(w.drained()) == 1 })
	idle := time.Now().Add(2 * time.Second)
	w.await("the end of --min-offer-hold", func() bool { return time.Now().After(idle) })
	w.operate(`{"type": "UPDATE_MAINTENANCE_SCHEDULE", "update_maintenance_schedule": {"schedule": {}}}`)
	w.await("the end of the drain", func() bool { return len(w.drained()) == 0 })
}
