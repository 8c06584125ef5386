package scheduler

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	operatorapi "github.com/mesos/mesos-go/api/v1/lib/master"
	"github.com/mesos/mesos-go/api/v1/lib/resources"

	"github.com/dewarhq/dewar/local/minimesos"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/test/support/idleexecutor"
	"github.com/dewarhq/dewar/test/support/mesostest"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/soak"
	"github.com/dewarhq/dewar/test/support/wait"
	"github.com/dewarhq/dewar/test/support/zookeeper"
)

func TestMain(m *testing.M) {
	idleexecutor.MainIfExecutor()
	runStandIn()
	status := m.Run()
	zookeeper.StopShared()
	os.Exit(status)
}

const waitTimeout = time.Minute

// fixture is a cluster with a scheduler that can be killed.
type fixture struct {
	*testing.T
	*mesostest.Cluster
	*client.Client
	*node // the first
	nodes []*node
	rng   soak.Rand
	notes string // directory for the notes of understudies, which run nothing; "": dewar-executor runs the tasks
	cli   string // path of the dewar that a cliUser runs; "": the present one
}

// node is one node of the scheduler.
type node struct {
	t       *testing.T
	url     string   // of its API
	wrapper []string // a command that starts the program; empty: it is started directly
	bin     string   // directory of the program; "": the present one, with crash points
	options []string
	stderr  *os.File // nil: the output of the test
	process *exec.Cmd
	exited  chan error // receives the result of the process
}

// newFixture starts a cluster with this many agents and one scheduler. If there are several
// agents, the master quickly removes one that fails; see quickAgentLoss.
func newFixture(t *testing.T, agents int, idleExecutors bool) *fixture {
	t.Helper()
	if agents == 1 {
		return newStableFixture(t, agents, idleExecutors)
	}
	return newClusterOf(t, quickAgentLoss(agents), idleExecutors).withScheduler()
}

// newStableFixture is like newFixture for a test in which no agent fails.
func newStableFixture(t *testing.T, agents int, idleExecutors bool) *fixture {
	t.Helper()
	return newCluster(t, agents, idleExecutors).withScheduler()
}

// withScheduler starts the first node, and returns f.
func (f *fixture) withScheduler() *fixture {
	f.Helper()
	f.node = f.newNode()
	f.startNode(f.node)
	return f
}

const pingInterval = 200 * time.Millisecond

// quickAgentLoss configures a master that removes an agent after a second without a response. On
// a busy host that can also happen to a working agent, whose tasks are then replaced.
func quickAgentLoss(agents int) minimesos.Config {
	c := minimesos.Config{Agents: agents}
	c.Master.MaxPingTimeouts = int(time.Second / pingInterval)
	return c
}

// newCluster starts agents without a scheduler. Each agent looks like a host with 4
// CPUs. The master removes an agent only after waitTimeout without a response.
func newCluster(t *testing.T, agents int, idleExecutors bool) *fixture {
	t.Helper()
	return newClusterOf(t, minimesos.Config{Agents: agents}, idleExecutors)
}

func newClusterOf(t *testing.T, c minimesos.Config, idleExecutors bool) *fixture {
	t.Helper()
	needs.Programs(t)
	if c.Dir == "" {
		c.Dir = t.TempDir()
	}
	c.Master.AllocationInterval = 20 * time.Millisecond
	c.Master.PingTimeout = cmp.Or(c.Master.PingTimeout, pingInterval)
	c.Master.MaxPingTimeouts = cmp.Or(c.Master.MaxPingTimeouts, int(waitTimeout/pingInterval))
	c.Agent.RetryMin = 200 * time.Millisecond
	if c.Agent.Resources == nil {
		first := uint64(ports.Range(t, 200))
		c.Agent.Resources = []mesos.Resource{
			resources.NewCPUs(4).Resource, resources.NewMemory(4096).Resource, resources.NewDisk(4096).Resource,
			resources.Build().Name(resources.NamePorts).Ranges(resources.BuildRanges().Span(first, first+199).Ranges).Resource,
		}
	}
	cluster := mesostest.Start(t, c)
	t.Cleanup(func() {
		if err := cluster.Close(); err != nil && !errors.Is(err, syscall.EROFS) && !errors.Is(err, syscall.EIO) { // see mesostest.Disk
			t.Error(err)
		}
		mesostest.RemoveTaskCgroups(t, filepath.Join(c.Dir, "agent-*"))
	})
	f := &fixture{T: t, Cluster: cluster, Client: &client.Client{RetryTimeout: waitTimeout}, rng: soak.NewRand(t)}
	if idleExecutors {
		f.notes = t.TempDir()
	}
	// Tests that check placement require the first offers to include every agent.
	wait.Until(t, "the agents to register", func() bool {
		return len(f.queryMaster("GET_AGENTS").GetAgents.Agents) == max(1, c.Agents)
	})
	return f
}

// queryMaster makes a call without arguments to the master's operator API.
func (f *fixture) queryMaster(call string) *operatorapi.Response {
	f.Helper()
	request, err := http.NewRequest(http.MethodPost, "http://"+f.Master()+"/api/v1", strings.NewReader(fmt.Sprintf(`{"type": %q}`, call)))
	f.must(err)
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Accept", "application/x-protobuf") // mesos-go cannot decode the JSON of Clusterd 1.12's tasks
	resp, err := http.DefaultClient.Do(request)
	f.must(err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	f.must(err)
	var result operatorapi.Response
	if err := result.Unmarshal(body); err != nil || resp.StatusCode != http.StatusOK {
		f.Fatalf("%s: %s: %v", call, resp.Status, err)
	}
	return &result
}

// newNode returns another node of the scheduler, which is not started.
func (f *fixture) newNode() *node {
	f.Helper()
	address := ports.Address(f.T)
	n := &node{t: f.T, url: "http://" + address, options: []string{"--master", f.Master(), "--listen", address, "--insecure", "--dir", f.TempDir(),
		"--shim", programs.Path(f, "dewar-shim"), "--executor", programs.Path(f, "dewar-executor")}}
	if f.notes != "" {
		self, err := os.Executable()
		if err != nil {
			f.Fatal(err)
		}
		n.options = append(n.options, "--shim", self)
		for name, value := range idleexecutor.Environment(f.notes) {
			n.options = append(n.options, "--executor-env", name+"="+value)
		}
	}
	return n
}

// startNode starts a new node.
func (f *fixture) startNode(n *node) {
	f.Helper()
	n.start()
	f.Cleanup(n.stop)
	f.nodes, f.URLs = append(f.nodes, n), append(f.URLs, n.url)
}

// start starts the node again.
func (n *node) start(env ...string) {
	n.t.Helper()
	bin := n.bin
	if bin == "" {
		bin = programs.WithCrashPoints(n.t)
	}
	command := append(slices.Clone(n.wrapper), filepath.Join(bin, "dewar-scheduler"))
	command = append(command, n.options...)
	n.process = exec.Command(command[0], command[1:]...)
	n.process.Env = append(os.Environ(), env...)
	n.process.Stderr = n.t.Output()
	if n.stderr != nil {
		n.process.Stderr = n.stderr
	}
	n.process.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := n.process.Start(); err != nil {
		n.t.Fatal(err)
	}
	dead, process := make(chan error, 1), n.process
	n.exited = dead
	go func() { dead <- process.Wait() }()
}

// kill kills the node.
func (n *node) kill() {
	n.t.Helper()
	if err := n.process.Process.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
		n.t.Fatal(err)
	}
	<-n.exited
}

// stop stops the node gracefully.
func (n *node) stop() {
	if err := n.process.Process.Signal(syscall.SIGTERM); err != nil {
		n.t.Errorf("the scheduler had already exited: %v", err)
		return
	}
	select {
	case err := <-n.exited:
		if err != nil {
			n.t.Errorf("stop the scheduler: %v", err)
		}
	case <-time.After(waitTimeout):
		n.t.Error("the scheduler did not exit")
		if n.stderr != nil { // which may be blocked
			n.kill()
			return
		}
		n.signal(syscall.SIGQUIT) // it prints its goroutines
		<-n.exited
	}
}

func (f *fixture) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

// mustDo makes a request that must succeed.
func (f *fixture) mustDo(method, path string, body, resp any) {
	f.Helper()
	if err := f.Do(context.Background(), method, path, body, resp); err != nil {
		f.Errorf("%s %s: %v", method, path, err)
	}
}

// create creates a service with this many instances of a command, and returns its path
// in the API.
func (f *fixture) create(name string, instances int, cmdline string) string {
	f.Helper()
	return f.submit(name, instances, cmdline, true)
}

// createBatch is like create for a batch job.
func (f *fixture) createBatch(name string, instances int, cmdline string) string {
	f.Helper()
	return f.submit(name, instances, cmdline, false)
}

func (f *fixture) submit(name string, instances int, cmdline string, service bool) string {
	f.Helper()
	me, err := user.Current()
	if err != nil {
		f.Fatal(err)
	}
	f.mustDo(http.MethodPost, "/v1/jobs", fmt.Appendf(nil, `{"jobs": [{"role": %q, "environment": "test", "name": %q, "cluster": "here", "instances": %d, "service": %v,
		"task": {"processes": [{"name": "p", "cmdline": %q}], "resources": {"cpu": 0.1, "ram": "64MB", "disk": "64MB"}}}]}`, me.Username, name, instances, service, cmdline), nil)
	return "/v1/jobs/" + me.Username + "/test/" + name
}

// waitFor polls for something that sends no notification.
func (f *fixture) waitFor(what string, cond func() bool) {
	f.Helper()
	if !wait.Poll(waitTimeout, cond) {
		f.logHistory()
		f.Fatalf("timed out waiting for %s", what)
	}
}

// running returns the running tasks of a job, by instance.
func (f *fixture) running(job string) map[int]v1.Task {
	f.Helper()
	return f.tasks(job, "RUNNING")
}

// tasks returns the latest tasks of a job's instances that have this status.
func (f *fixture) tasks(job, status string) map[int]v1.Task {
	f.Helper()
	var jobStatus v1.JobStatus
	f.mustDo(http.MethodGet, job, nil, &jobStatus)
	found := map[int]v1.Task{}
	for _, i := range jobStatus.Each {
		if i.Task != nil && i.Task.Status == status {
			found[i.Instance] = *i.Task
		}
	}
	return found
}

// logHistory adds the history of all tasks to the test's log.
func (f *fixture) logHistory() {
	f.Helper()
	var all v1.Tasks
	f.mustDo(http.MethodGet, "/v1/tasks", nil, &all)
	slices.SortFunc(all.Tasks, func(a, b v1.Task) int { return strings.Compare(a.ID, b.ID) })
	for _, t := range all.Tasks {
		f.mustDo(http.MethodGet, "/v1/tasks/"+t.ID, nil, &t)
		f.Logf("%s on %s", t.ID, t.Agent)
		for _, e := range t.Events {
			f.Logf("    %s %s %s %s", e.At.Format("05.000"), e.Status, e.Message, e.Reason)
		}
	}
	var agents v1.Agents
	f.mustDo(http.MethodGet, "/v1/agents", nil, &agents)
	f.Logf("%+v", agents)
	if f.notes != "" {
		live, err := idleexecutor.LiveTasks(f.notes)
		f.Logf("still running: %q %v", live, err)
	}
}
