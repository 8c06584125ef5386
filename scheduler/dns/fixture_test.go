package dns

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/dewarhq/dewar/internal/logging"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/ports"
	"github.com/dewarhq/dewar/test/support/wait"
)

// fixture is a server on loopback and the state that it answers from.
type fixture struct {
	testing.TB
	addr    string
	loading atomic.Bool
	age     atomic.Int64 // a time.Duration

	mu    sync.RWMutex
	state fsm.State
}

func newFixture(tb testing.TB) *fixture {
	f := &fixture{TB: tb, addr: ports.Address(tb)}
	f.apply(fsm.Event{Upgraded: &fsm.Upgraded{Format: fsm.Format}})
	server, err := Listen(f, Config{Listen: f.addr, Log: logging.NewFunc(tb.Logf)})
	if err != nil {
		tb.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- server.Serve(ctx) }()
	tb.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			tb.Errorf("Serve() = %v", err)
		}
	})
	return f
}

func (f *fixture) Ready() bool { return !f.loading.Load() }

func (f *fixture) Age() time.Duration { return time.Duration(f.age.Load()) }

func (f *fixture) View(fn func(*fsm.State)) uint64 {
	f.mu.RLock()
	defer f.mu.RUnlock()
	fn(&f.state)
	return 1
}

func (f *fixture) apply(e fsm.Event) []*fsm.Task {
	f.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	e.At = time.Unix(1e9, 0)
	outcome := f.state.Apply(e)
	if outcome.Rejection != nil {
		f.Fatal(outcome.Rejection)
	}
	return outcome.Tasks
}

// create creates a service with the port http, and returns its pending tasks by instance.
func (f *fixture) create(key fsm.Key, instances int, changes ...func(*task.Job)) []*fsm.Task {
	f.Helper()
	job := task.DefaultJob()
	job.Role, job.Environment, job.Name = key.Parts()
	job.Cluster, job.Service, job.Instances = "test", true, instances
	process := task.DefaultProcess()
	process.Name, process.Cmdline = "web", "serve {{thermos.ports[http]}}"
	job.Task.Processes, job.Task.Resources = []task.Process{process}, &task.Resources{CPU: 1, RAM: 1 << 20}
	for _, change := range changes {
		change(&job)
	}
	job.Task.FillIn()
	tasks := f.apply(fsm.Event{Created: &fsm.Created{Job: job, Ports: []string{"http"}}})
	slices.SortFunc(tasks, func(a, b *fsm.Task) int { return a.Instance - b.Instance })
	return tasks
}

// assign assigns a task to an agent with the given address. Its port is portOf(t.Instance).
func (f *fixture) assign(t *fsm.Task, host, ip string) {
	f.Helper()
	f.apply(fsm.Event{Assigned: &fsm.Assigned{Task: t.ID, Agent: host, Host: host, IP: ip, Ports: map[string]int{"http": portOf(t.Instance)}}})
}

func (f *fixture) report(t *fsm.Task, ready bool) {
	f.Helper()
	f.apply(fsm.Event{Reported: &fsm.Reported{Task: t.ID, Status: fsm.TaskRunning, Ready: &ready}})
}

// run creates a service whose instances are ready, each on the agent ipOf(instance).
func (f *fixture) run(key fsm.Key, instances int) []*fsm.Task {
	f.Helper()
	tasks := f.create(key, instances)
	for i, t := range tasks {
		f.assign(t, "host"+strconv.Itoa(i), ipOf(i))
		f.report(t, true)
	}
	return tasks
}

func ipOf(instance int) string { return fmt.Sprintf("10.0.%d.%d", instance/256, instance%256) }
func portOf(instance int) int  { return 31000 + instance }

func (f *fixture) exchange(network string, req *dns.Msg) *dns.Msg {
	f.Helper()
	client := dns.Client{Net: network, Timeout: wait.DefaultTimeout}
	resp, _, err := client.Exchange(req, f.addr)
	if err != nil {
		f.Fatalf("query %v: %v", req.Question, err)
	}
	return resp
}

// query returns a response's code, followed by the sorted data of its answers. A negative
// response also has "SOA" if it includes that record.
func (f *fixture) query(name string, recordType uint16) []string {
	f.Helper()
	resp := f.exchange("udp", new(dns.Msg).SetQuestion(name, recordType))
	var data []string
	for _, rr := range resp.Answer {
		data = append(data, rr.String()[len(rr.Header().String()):])
	}
	slices.Sort(data)
	for _, rr := range resp.Ns {
		data = append(data, dns.TypeToString[rr.Header().Rrtype])
	}
	return append([]string{dns.RcodeToString[resp.Rcode]}, data...)
}

func (f *fixture) check(name string, recordType uint16, want ...string) {
	f.Helper()
	if got := f.query(name, recordType); !slices.Equal(got, want) {
		f.Errorf("%s %s = %q, want %q", dns.TypeToString[recordType], name, got, want)
	}
}
