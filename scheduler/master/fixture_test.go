package master_test

import (
	"fmt"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/resources"
	"go.uber.org/goleak"

	"github.com/dewarhq/dewar/internal/logging"
	"github.com/dewarhq/dewar/local/minimesos"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/leader"
	"github.com/dewarhq/dewar/scheduler/master"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/idleexecutor"
	"github.com/dewarhq/dewar/test/support/wait"
	"github.com/dewarhq/dewar/test/support/zookeeper"
)

func TestMain(m *testing.M) {
	idleexecutor.MainIfExecutor()
	goleak.VerifyTestMain(tests{m})
}

type tests struct{ *testing.M }

func (t tests) Run() int {
	defer zookeeper.StopShared()
	return t.M.Run()
}

const waitTimeout = 2 * time.Minute

// fixture is a connection to a master.
type fixture struct {
	*testing.T
	*master.Conn
	framework string
	tasks     int
}

// newCluster starts a cluster on real sockets. Its heartbeat and ping timeouts are the defaults, which a busy host
// does not exceed.
func newCluster(t *testing.T) *minimesos.Cluster {
	t.Helper()
	c := minimesos.Config{Dir: t.TempDir(), Agents: 1}
	c.Master.AllocationInterval = 20 * time.Millisecond
	c.Agent.RetryMin = 100 * time.Millisecond
	c.Agent.Resources = []mesos.Resource{
		resources.NewCPUs(8).Resource, resources.NewMemory(4096).Resource, resources.NewDisk(4096).Resource,
		resources.Build().Name(resources.NamePorts).Ranges(resources.BuildRanges().Span(31000, 32000).Ranges).Resource,
	}
	cluster, err := minimesos.Start(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := cluster.Close(); err != nil {
			t.Error(err)
		}
	})
	return cluster
}

func newFixture(t *testing.T, c master.Config) *fixture {
	t.Helper()
	f := &fixture{T: t, Conn: open(t, c)}
	f.subscribe()
	return f
}

func open(t *testing.T, c master.Config) *master.Conn {
	t.Helper()
	c.Log = logging.NewFunc(t.Logf)
	conn, err := master.Open(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn
}

// subscribe starts a new session, and waits for it.
func (f *fixture) subscribe() {
	f.Helper()
	f.Subscribe(f.framework)
	s := f.waitForEvent("a session", func(n master.Event) bool { return n.Subscribed != nil }).Subscribed
	if f.framework != "" && f.framework != s.FrameworkID {
		f.Errorf("the framework ID changed from %s to %s", f.framework, s.FrameworkID)
	}
	f.framework = s.FrameworkID
}

// waitForEvent skips events until match returns true. It acknowledges all reports.
func (f *fixture) waitForEvent(what string, match func(master.Event) bool) master.Event {
	f.Helper()
	for timeout := time.After(waitTimeout); ; {
		select {
		case n := <-f.Events():
			if n.Reported != nil {
				f.Logf("%+v", n.Reported.Reported)
				f.Acknowledge(*n.Reported)
			}
			if match(n) {
				return n
			}
			if n.Ended != nil {
				f.Fatalf("waited for %s: %v", what, n.Ended.Err)
			}
		case <-timeout:
			f.Fatalf("timed out waiting for %s", what)
		}
	}
}

func (f *fixture) waitForStatus(id string, status fsm.Status) *master.Report {
	f.Helper()
	return f.waitForEvent(id+" "+string(status), func(n master.Event) bool {
		return n.Reported != nil && n.Reported.Task == id && n.Reported.Status == status
	}).Reported
}

// waitForReconciled waits until a reconciliation reports a task as running. It skips the updates
// that the agent repeats if an acknowledgment is late.
func (f *fixture) waitForReconciled(id string) {
	f.Helper()
	f.waitForEvent("the reconciliation of "+id, func(n master.Event) bool {
		r := n.Reported
		return r != nil && r.Task == id && r.Status == fsm.TaskRunning && r.Reason == "REASON_RECONCILIATION"
	})
}

// reconcileUntilRunning repeats the call, because a master that was restarted ignores it until the
// agent has reregistered.
func (f *fixture) reconcileUntilRunning(id, agent string) {
	f.Helper()
	wait.Until(f, id+" to be reported as running", func() bool {
		f.Reconcile([]*fsm.Task{{ID: id, Agent: agent}, {ID: "last", Agent: "unknown"}})
		running := false
		f.waitForEvent("the end of the reconciliation", func(n master.Event) bool {
			r := n.Reported
			running = running || r != nil && r.Task == id && r.Status == fsm.TaskRunning
			return r != nil && r.Task == "last"
		})
		return running
	})
}

// waitForCalls waits until the master has processed all earlier calls. It skips other events.
func (f *fixture) waitForCalls() {
	f.Helper()
	f.Reconcile([]*fsm.Task{{ID: "unknown"}})
	f.waitForStatus("unknown", fsm.TaskPartitioned)
}

func (f *fixture) waitForEnded() *master.Ended {
	f.Helper()
	e := f.waitForEvent("the end of the session", func(n master.Event) bool { return n.Ended != nil }).Ended
	f.Log(e.Err)
	return e
}

// launch launches one task with the next offer, and returns the ids of the task and of
// the agent.
func (f *fixture) launch(changes ...func(*leader.Launch)) (id, agent string) {
	f.Helper()
	offer := f.waitForEvent("an offer", func(n master.Event) bool { return len(n.Offers) > 0 }).Offers[0]
	f.tasks++
	id = fmt.Sprintf("t%d", f.tasks)
	process := task.DefaultProcess()
	process.Name = "p"
	process.Cmdline = "sleep {{thermos.ports[http]}}"
	job := task.Job{Role: "www", Environment: "prod", Name: "web", Cluster: "c", Task: task.DefaultTask()}
	job.Task.Name = "web"
	job.Task.Processes = []task.Process{process}
	job.Task.Resources = &task.Resources{CPU: 0.1, RAM: 64 << 20, Disk: 1 << 20}
	l := leader.Launch{Agent: offer.Agent.ID, Offers: []string{offer.ID}, Tasks: []leader.Launched{{
		Task:   &fsm.Task{ID: id, Job: "www/prod/web", Agent: offer.Agent.ID, Ports: map[string]int{"http": offer.Ports[0].First}},
		Config: &fsm.Config{Job: job},
	}}}
	for _, change := range changes {
		change(&l)
	}
	f.Accept(l)
	return id, offer.Agent.ID
}
