package scheduler

import (
	"errors"
	"fmt"
	"log"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/resources"

	"github.com/dewarhq/dewar/local/minimesos"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
	"github.com/dewarhq/dewar/test/support/zookeeper"
)

const (
	serverSetRoot    = "/health-test"
	agreementTimeout = 4 * time.Minute
)

// healthCase is one recipe that runs as a service and breaks in one way.
type healthCase struct {
	*recipe
	fault fault
	job   string // the job's name
	key   string

	want    outcome
	task    string   // the ID of the newest task that has started
	metrics []string // the scheduler's series of the job when all consumers agreed
}

func (c *healthCase) String() string { return fmt.Sprintf("%s (%s, %s)", c.job, c.name, c.fault) }

// cause returns the parts of the explanation of a crash loop.
func (c *healthCase) cause() []string {
	switch {
	case !c.want.crashLoop:
		return nil
	case c.fault == oomKilled:
		return []string{c.victim, "memory"}
	}
	return []string{c.victim, "exited with status 7", standInLastWords}
}

// healthCluster is one agent with an observer, a scheduler and ZooKeeper.
type healthCluster struct {
	*fixture
	cli           cliUser
	zk            *zk.Conn
	observer      string // its URL
	observerPages string // the same with a token
	standIns      string // their directory
	user          string
}

// Every recipe of the manual runs as a service and is broken in every way. All consumers of the
// health summary must agree on its state, both before and after.
func TestHealthConsumersAgree(t *testing.T) {
	needs.FullCheck(t)
	needs.Time(t)
	promtool := needs.Program(t, "promtool")
	h := newHealthCluster(t)
	cases := h.deployRecipes()
	h.waitForAgreement(cases)
	for _, c := range cases {
		h.inject(c)
	}
	h.waitForAgreement(cases)
	h.checkAlerts(promtool, cases)
	h.checkSLAPolicy(cases)
}

func newHealthCluster(t *testing.T) *healthCluster {
	t.Helper()
	needs.Root(t)
	if host, err := cgroup.Detect(); err != nil || !host.Controllers["memory"].Usable {
		t.Skip(needs.ReasonKernel + "a memory cgroup")
	}
	me, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	h := &healthCluster{standIns: installStandIns(t), user: me.Username}
	secrets, ensemble := t.TempDir(), zookeeper.Shared(t).Addr
	err = errors.Join(os.Mkdir(filepath.Join(secrets, h.user), 0o700), os.WriteFile(filepath.Join(secrets, h.user, "shop-db"), []byte("secret"), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	h.fixture = newClusterOf(t, healthClusterConfig(t), false)
	h.node = h.newNode()
	for _, option := range []string{"--secrets=" + secrets, "--path=" + h.standIns + ":/usr/bin:/bin", "--announcer-ensemble=" + ensemble, "--announcer-serverset-path=" + serverSetRoot} {
		h.options = append(h.options, "--executor-option="+option)
	}
	h.startNode(h.node)
	observer := h.startObserver(h.WorkDir(0))
	h.cli, h.observer = h.newCLIUser(), "http://"+observer
	h.cli.env = append(h.cli.env, "DEWAR_OBSERVER="+observer)
	h.observerPages = strings.TrimSpace(h.cli.dewar(0, "open", "--print"))
	h.zk, _, err = zk.Connect([]string{ensemble}, time.Minute, zk.WithLogger(log.New(t.Output(), "", 0)), zk.WithLogInfo(false))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(h.zk.Close)
	return h
}

// healthClusterConfig describes an agent with enough resources for all cases.
func healthClusterConfig(t *testing.T) minimesos.Config {
	c := minimesos.Config{Agents: 1}
	first := uint64(ports.Range(t, 100))
	c.Agent.Resources = []mesos.Resource{
		resources.NewCPUs(8).Resource, resources.NewMemory(8192).Resource, resources.NewDisk(8192).Resource,
		resources.Build().Name(resources.NamePorts).Ranges(resources.BuildRanges().Span(first, first+99).Ranges).Resource,
	}
	return c
}

// onAgent returns the arguments of a dewar command for the agent's tasks.
func (h *healthCluster) onAgent(args ...string) []string {
	return append(args, "--mesos-root", h.WorkDir(0), "--root", h.standIns)
}

const recipeJob = `jobs:
- name: %s
  role: %s
  environment: test
  cluster: here
  service: true
  sla_policy: {count: 1}
  update_config: {watch: 1h, rollback_on_failure: false}
  announce: {}
  task:
    %s`

// deployRecipes creates a job for each recipe and fault, through an update.
func (h *healthCluster) deployRecipes() (cases []*healthCase) {
	files := readRecipes(h.T)
	for i := range recipes {
		r := &recipes[i]
		file := strings.NewReplacer("$DIR", h.standIns, "$USER", h.user, "\n", "\n    ").Replace(r.taskFile(h.T, files))
		faults := r.faults
		if faults == nil {
			faults = allFaults
		}
		for _, f := range faults {
			c := &healthCase{recipe: r, fault: f, job: fmt.Sprintf("case%02d", len(cases)), want: working}
			c.key = h.user + "/test/" + c.job
			task := file
			if f == beingStopped { // until the test ends
				task = strings.Replace(task, "name: "+r.victim+"\n", "name: "+r.victim+"\n        stop_timeout: 20m\n", 1) + "finalization_wait: 30m\n"
				h.writeFault(c) // early, because the stand-in must have read it before it gets the signal
			}
			h.mustDo(http.MethodPost, "/v1/jobs/"+c.key+"/update", fmt.Appendf(nil, recipeJob, c.job, h.user, task), nil)
			cases = append(cases, c)
		}
	}
	if h.Failed() {
		h.FailNow()
	}
	return cases
}

func (h *healthCluster) writeFault(c *healthCase) {
	if err := os.WriteFile(faultFile(h.standIns, c.job, c.victim), []byte(c.fault), 0o644); err != nil {
		h.Fatal(err)
	}
}

// inject breaks the victim of a case, and all of its later runs.
func (h *healthCluster) inject(c *healthCase) {
	if c.fault == beingStopped { // on the agent, so that the scheduler only learns of it from the executor
		h.cli.dewar(0, h.onAgent("kill", "--no-wait", "--grace", "30m", c.task)...)
	} else {
		h.writeFault(c)
	}
	c.want = c.outcomeOf(c.fault)
}

// waitForAgreement waits until, for each case, all consumers report the wanted state in one round.
// Cases whose state has not changed must still agree when the last of the others does.
func (h *healthCluster) waitForAgreement(cases []*healthCase) {
	h.Helper()
	open := slices.Clone(cases)
	start, poll := time.Now(), time.NewTicker(time.Second)
	defer poll.Stop()
	for ; len(open) > 0; <-poll.C {
		r := h.newRound()
		r.last = time.Since(start) > agreementTimeout
		changing := slices.ContainsFunc(open, func(c *healthCase) bool { return c.want != working })
		open = slices.DeleteFunc(open, func(c *healthCase) bool {
			if changing && c.want == working && !r.last {
				return false
			}
			err := r.examine(c)
			if err != nil && r.last {
				h.Errorf("%s: want %+v:\n%v\n%s", c, c.want, err, h.cli.dewar(0, "job", "history", c.key))
			}
			return err == nil
		})
		if h.Failed() {
			h.FailNow()
		}
	}
	h.Logf("all consumers agree on %d cases after %v", len(cases), time.Since(start).Round(time.Second))
}

// examine returns the consumers' objections to the wanted state of a case.
func (r *round) examine(c *healthCase) error {
	var history v1.Tasks
	r.mustDo(http.MethodGet, "/v1/jobs/"+c.key+"/history", nil, &history)
	i := slices.IndexFunc(history.Tasks, func(t v1.Task) bool { return t.Agent != "" })
	if i < 0 {
		return errors.New("no task has started")
	}
	c.task = history.Tasks[i].ID
	var errs []error
	for _, consumer := range consumers {
		if err := consumer.check(r, c); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", consumer.name, err))
			if !r.last { // saves the requests of the remaining consumers
				break
			}
		}
	}
	if len(errs) > 0 {
		return errors.Join(errs...)
	}
	c.metrics = seriesOf(r.schedulerMetrics, c.key)
	return nil
}

// seriesOf returns the lines of the scheduler's metrics that are about a job.
func seriesOf(metrics, key string) []string {
	return slices.DeleteFunc(strings.Split(metrics, "\n"), func(line string) bool { return !strings.Contains(line, `key="`+key+`"`) })
}

// checkAlerts evaluates docs/alerts.yaml as if the series of each case had lasted for 15 minutes.
// It adds a batch job that fails.
func (h *healthCluster) checkAlerts(promtool string, cases []*healthCase) {
	batch := h.createBatch("report", 1, "exit 1")
	h.waitFor("the batch job to fail", func() bool { return len(h.tasks(batch, "FAILED")) == 1 })
	key := strings.TrimPrefix(batch, "/v1/jobs/")
	metrics := seriesOf(fetch(nil, h.url+"/metrics"), key)
	var series, alerts strings.Builder
	fmt.Fprintf(&alerts, "{labels: '{alertname=%q,key=%q}', value: 1}, ", "DewarBatchJobFailed", key)
	for _, c := range cases {
		if c.want.failed && !c.want.crashLoop { // see expectCrashLoop
			continue
		}
		metrics = append(metrics, c.metrics...)
		for name, fires := range map[string]bool{"DewarJobCrashLoop": c.want.crashLoop, "DewarUpdateFailed": c.want.failed, "DewarServiceDown": !c.want.listed} {
			if fires {
				fmt.Fprintf(&alerts, "{labels: '{alertname=%q,key=%q}', value: 1}, ", name, c.key)
			}
		}
	}
	for _, line := range metrics {
		name, value, _ := strings.Cut(line, " ")
		fmt.Fprintf(&series, "{series: '%s', values: '%sx15'}, ", name, value)
	}
	rules, err := filepath.Abs("../../docs/alerts.yaml")
	if err != nil {
		h.Fatal(err)
	}
	file := filepath.Join(h.TempDir(), "alerts.yaml")
	test := fmt.Appendf(nil, `{rule_files: [%q], tests: [{interval: 1m, input_series: [%s], promql_expr_test: [
  {expr: 'count by (alertname, key) (ALERTS{alertstate="firing"})', eval_time: 15m, exp_samples: [%s]}]}]}`, rules, &series, &alerts)
	if err := os.WriteFile(file, test, 0o644); err != nil {
		h.Fatal(err)
	}
	if output, err := exec.Command(promtool, "test", "rules", file).CombinedOutput(); err != nil {
		h.Errorf("promtool test rules: %v\n%s", err, output)
	}
}

// checkSLAPolicy drains the agent. Each job's sla_policy needs its only instance, so the ready
// and the degraded ones must stay, and all others must be stopped.
func (h *healthCluster) checkSLAPolicy(cases []*healthCase) {
	var agents v1.Agents
	h.mustDo(http.MethodGet, "/v1/agents", nil, &agents)
	h.mustDo(http.MethodPost, "/v1/cluster/drain", v1.Maintenance{Hosts: []string{agents.Agents[0].Host}}, nil)
	want, got := map[string]bool{}, map[string]bool{}
	for _, c := range cases {
		want[c.job] = c.want.listed
	}
	defer func() {
		if !maps.Equal(got, want) {
			h.Logf("protected by sla_policy: %v, want %v", got, want)
		}
	}()
	h.waitFor("the drain to stop exactly the instances that are not listed", func() bool {
		for _, c := range cases {
			job := "/v1/jobs/" + c.key
			got[c.job] = len(h.running(job))+len(h.tasks(job, "STARTING")) > 0
		}
		return maps.Equal(got, want)
	})
}
