package scheduler

import (
	"context"
	"errors"
	"fmt"
	"net"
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
	"github.com/mesos/mesos-go/api/v1/lib/resources"

	"github.com/dewarhq/dewar/internal/minimesos"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/idleexecutor"
	"github.com/dewarhq/dewar/test/programs"
	"github.com/dewarhq/dewar/test/zookeeper"
)

func TestMain(m *testing.M) {
	idleexecutor.Play()
	status := programs.Main(m)
	zookeeper.End()
	os.Exit(status)
}

const patience = time.Minute

// world is a cluster with a scheduler that can be killed.
type world struct {
	*testing.T
	*minimesos.Cluster
	*client.Client
	*node // the first
	nodes []*node
	notes string // directory for the notes of understudies, which run nothing; "": dewar-executor runs the tasks
}

// node is one node of the scheduler.
type node struct {
	t       *testing.T
	url     string   // of its API
	within  []string // a command that starts the program; empty: it is started directly
	bin     string   // directory of the program; "": the present one, with crash points
	options []string
	process *exec.Cmd
	dead    chan error // receives the result of the process
}

// newWorld starts a cluster with this many agents and one scheduler.
func newWorld(t *testing.T, agents int, understudies bool) *world {
	t.Helper()
	w := newCluster(t, agents, understudies)
	w.begin(w.newNode())
	w.node = w.nodes[0]
	return w
}

// newCluster starts agents without a scheduler. Each agent looks like a machine with 4
// CPUs.
func newCluster(t *testing.T, agents int, understudies bool) *world {
	t.Helper()
	return newClusterOf(t, minimesos.Config{Agents: agents}, understudies)
}

func newClusterOf(t *testing.T, c minimesos.Config, understudies bool) *world {
	t.Helper()
	c.Dir = t.TempDir()
	c.Master.AllocationInterval = 20 * time.Millisecond
	c.Master.PingTimeout, c.Master.MaxPingTimeouts = 200*time.Millisecond, 5
	c.Agent.RetryMin = 200 * time.Millisecond
	c.Agent.Resources = []mesos.Resource{
		resources.NewCPUs(4).Resource, resources.NewMemory(4096).Resource, resources.NewDisk(4096).Resource,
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
		removeGroups(t, c.Dir)
	})
	w := &world{T: t, Cluster: cluster, Client: &client.Client{Patience: patience}}
	if understudies {
		w.notes = t.TempDir()
	}
	return w
}

// removeGroups removes the control groups of tasks whose container was destroyed, as
// dewar gc does on an agent's machine.
func removeGroups(t *testing.T, dir string) {
	runs, err := filepath.Glob(filepath.Join(dir, "agent-*/slaves/*/frameworks/*/executors/*/runs/*"))
	if err != nil {
		t.Fatal(err)
	}
	for _, run := range runs {
		g, there, err := sandbox.ReadGroups(task.Dir(run))
		if err != nil || !there {
			continue // it had none, or its directory has gone meanwhile
		}
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		if err := cgroup.Open(g.Place).Remove(ctx); err != nil {
			t.Error(err)
		}
		cancel()
	}
}

// newNode returns another node of the scheduler, which is not started.
func (w *world) newNode() *node {
	w.Helper()
	address := free(w.T)
	n := &node{t: w.T, url: "http://" + address, options: []string{"--master", w.Master(), "--listen", address, "--dir", w.TempDir(),
		"--shim", programs.Path(w, "dewar-shim"), "--executor", programs.Path(w, "dewar-executor")}}
	if w.notes != "" {
		self, err := os.Executable()
		if err != nil {
			w.Fatal(err)
		}
		n.options = append(n.options, "--shim", self)
		for name, value := range idleexecutor.Environment(w.notes) {
			n.options = append(n.options, "--executor-env", name+"="+value)
		}
	}
	return n
}

// begin starts a new node.
func (w *world) begin(n *node) {
	w.Helper()
	w.Cleanup(n.end)
	n.start()
	w.nodes, w.URLs = append(w.nodes, n), append(w.URLs, n.url)
}

// free returns an unused address.
func free(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return l.Addr().String()
}

// start starts the node again.
func (n *node) start(env ...string) {
	n.t.Helper()
	bin := n.bin
	if bin == "" {
		bin = programs.WithCrashPoints(n.t)
	}
	command := append(slices.Clone(n.within), filepath.Join(bin, "dewar-scheduler"))
	command = append(command, n.options...)
	n.process = exec.Command(command[0], command[1:]...)
	n.process.Env = append(os.Environ(), env...)
	n.process.Stderr = n.t.Output()
	n.process.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := n.process.Start(); err != nil {
		n.t.Fatal(err)
	}
	dead, process := make(chan error, 1), n.process
	n.dead = dead
	go func() { dead <- process.Wait() }()
}

// kill ends the node at once, whatever it is doing.
func (n *node) kill() {
	n.t.Helper()
	if err := n.process.Process.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
		n.t.Fatal(err)
	}
	<-n.dead
}

// end asks the node to end.
func (n *node) end() {
	if err := n.process.Process.Signal(syscall.SIGTERM); err != nil {
		n.t.Errorf("the scheduler had ended: %v", err)
		return
	}
	select {
	case err := <-n.dead:
		if err != nil {
			n.t.Errorf("asked to end, the scheduler said %v", err)
		}
	case <-time.After(patience):
		n.t.Error("the scheduler does not end")
		n.signal(syscall.SIGQUIT) // it prints its goroutines
		<-n.dead
	}
}

// do makes a request that must succeed.
func (w *world) do(method, path string, body, answer any) {
	w.Helper()
	if err := w.Do(context.Background(), method, path, body, answer); err != nil {
		w.Errorf("%s %s: %v", method, path, err)
	}
}

// create creates a service with this many instances of a command, and returns its path
// in the API.
func (w *world) create(name string, instances int, cmdline string) string {
	w.Helper()
	return w.submit(name, instances, cmdline, true)
}

// batch does the same for a job that is not a service.
func (w *world) batch(name string, instances int, cmdline string) string {
	w.Helper()
	return w.submit(name, instances, cmdline, false)
}

func (w *world) submit(name string, instances int, cmdline string, service bool) string {
	w.Helper()
	me, err := user.Current()
	if err != nil {
		w.Fatal(err)
	}
	w.do("POST", "/v1/jobs", fmt.Appendf(nil, `{"jobs": [{"role": %q, "environment": "test", "name": %q, "cluster": "here", "instances": %d, "service": %v,
		"task": {"processes": [{"name": "p", "cmdline": %q}], "resources": {"cpu": 0.1, "ram": "64MB", "disk": "64MB"}}}]}`, me.Username, name, instances, service, cmdline), nil)
	return "/v1/jobs/" + me.Username + "/test/" + name
}

// await polls for something that sends no notification.
func (w *world) await(what string, is func() bool) {
	w.Helper()
	for end := time.Now().Add(patience); !is(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			w.tell()
			w.Fatalf("waited in vain for %s", what)
		}
	}
}

// running returns the running tasks of a job, by instance.
func (w *world) running(job string) map[int]v1.Task {
	w.Helper()
	return w.tasks(job, "RUNNING")
}

// tasks returns the latest tasks of a job's instances that have this status.
func (w *world) tasks(job, status string) map[int]v1.Task {
	w.Helper()
	var is v1.JobStatus
	w.do("GET", job, nil, &is)
	found := map[int]v1.Task{}
	for _, i := range is.Each {
		if i.Task != nil && i.Task.Status == status {
			found[i.Instance] = *i.Task
		}
	}
	return found
}

// tell adds the history of all tasks to the test's log.
func (w *world) tell() {
	w.Helper()
	var all v1.Tasks
	w.do("GET", "/v1/tasks", nil, &all)
	slices.SortFunc(all.Tasks, func(a, b v1.Task) int { return strings.Compare(a.ID, b.ID) })
	for _, t := range all.Tasks {
		w.do("GET", "/v1/tasks/"+t.ID, nil, &t)
		w.Logf("%s on %s", t.ID, t.Agent)
		for _, e := range t.Events {
			w.Logf("    %s %s %s %s", e.At.Format("05.000"), e.Status, e.Message, e.Reason)
		}
	}
	var agents v1.Agents
	w.do("GET", "/v1/agents", nil, &agents)
	w.Logf("%+v", agents)
	if w.notes != "" {
		living, err := idleexecutor.Living(w.notes)
		w.Logf("there live %q %v", living, err)
	}
}
