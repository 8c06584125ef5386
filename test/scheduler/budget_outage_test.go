package scheduler

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

const (
	outageJobKey    = "anybody/test/shop"
	outageInstances = 10
	outageJob       = `
jobs:
  - name: shop
    role: anybody
    environment: test
    cluster: here
    service: true
    instances: 10
    %s
    task:
      resources: {cpu: 0.1, ram: 128MB, disk: 64MB}
      processes:
        - name: web
          cmdline: exec python3 -m http.server --bind 127.0.0.1 {{thermos.ports[http]}} 2>/dev/null
          restart: always
          checks:
            - {name: db, tcp: {port: %d, send: "PING\r\n", expect: +PONG}, interval: %[3]s, initial_interval: 0s, timeout: 30s}
            - {name: port, role: readiness, tcp: {port: http}, interval: %[3]s, timeout: 30s}
`
)

// outageCluster is a dewar local with ten web servers whose liveness checks depend on one Redis.
type outageCluster struct {
	testing.TB
	api       *client.Client
	web       *http.Client
	redisPort int
	redis     *exec.Cmd // nil while it is stopped
}

// startOutageCluster returns when all instances are ready. budget is a line of the job file.
func startOutageCluster(tb testing.TB, budget string, checkInterval time.Duration) *outageCluster {
	needs.Program(tb, "redis-server")
	needs.Program(tb, "python3")
	dewar, address := programs.Path(tb, "dewar"), ports.Address(tb)
	c := &outageCluster{
		TB: tb, redisPort: ports.Port(tb),
		api: &client.Client{URLs: []string{"http://" + address}, RetryTimeout: waitTimeout},
		web: &http.Client{Timeout: waitTimeout, Transport: &http.Transport{DisableKeepAlives: true}},
	}
	c.startRedis()
	tb.Cleanup(c.stopRedis)
	file := filepath.Join(tb.TempDir(), "jobs.yaml")
	if err := os.WriteFile(file, fmt.Appendf(nil, outageJob, budget, c.redisPort, checkInterval), 0o644); err != nil {
		tb.Fatal(err)
	}
	local := exec.Command(dewar, "local", "--listen", address, "--agents", "2", file)
	local.Env = append(os.Environ(), "TMPDIR="+tb.TempDir())
	local.Stderr, local.SysProcAttr = tb.Output(), &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := local.Start(); err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { c.interrupt(local) })
	c.waitUntilReady()
	return c
}

func (c *outageCluster) interrupt(cmd *exec.Cmd) {
	if err := cmd.Process.Signal(syscall.SIGINT); err != nil {
		c.Error(err)
	}
	if err := cmd.Wait(); err != nil {
		c.Errorf("%s: %v", cmd.Path, err)
	}
}

func (c *outageCluster) startRedis() {
	c.redis = exec.Command("redis-server", "--bind", "127.0.0.1", "--port", strconv.Itoa(c.redisPort), "--save", "", "--dir", c.TempDir())
	c.redis.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := c.redis.Start(); err != nil {
		c.Fatal(err)
	}
	wait.Until(c, "Redis listens", func() bool {
		conn, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", c.redisPort))
		return err == nil && conn.Close() == nil
	})
}

func (c *outageCluster) stopRedis() {
	if c.redis != nil {
		_ = c.redis.Process.Kill() // it may have exited
		_ = c.redis.Wait()         // it was killed
		c.redis = nil
	}
}

// waitForJob returns the first status of the job that satisfies cond.
func (c *outageCluster) waitForJob(what string, cond func(*v1.JobStatus) bool) (job *v1.JobStatus) {
	c.Helper()
	var err error
	done := wait.Poll(3*waitTimeout, func() bool {
		job, err = c.api.JobStatus(c.Context(), outageJobKey)
		return err == nil && job.Health != nil && cond(job)
	})
	if !done {
		why, _ := c.api.ExplainJob(c.Context(), outageJobKey, client.AllInstances) // nil is informative too
		c.Fatalf("timed out waiting until %s (last error: %v)\n%+v", what, err, why)
	}
	return job
}

func (c *outageCluster) waitUntilReady() *v1.JobStatus {
	c.Helper()
	return c.waitForJob("all instances are ready", func(j *v1.JobStatus) bool { return j.Health.Ready == outageInstances })
}

// serves reports whether a request to the port succeeds.
func (c *outageCluster) serves(port int) bool {
	resp, err := c.web.Get(fmt.Sprintf("http://127.0.0.1:%d/", port))
	if err != nil {
		return false
	}
	defer resp.Body.Close()
	_, err = io.Copy(io.Discard, resp.Body)
	return err == nil && resp.StatusCode == http.StatusOK
}

func (c *outageCluster) endpoints() []v1.Endpoint {
	c.Helper()
	endpoints, err := c.api.ListEndpoints(c.Context(), outageJobKey, "")
	if err != nil {
		c.Fatal(err)
	}
	return endpoints
}

// countRestarted returns the number of instances that have restarted at least once.
func countRestarted(j *v1.JobStatus) (n int) {
	for _, i := range j.Each {
		if i.Health != nil && i.Health.Restarts > 0 {
			n++
		}
	}
	return n
}

// BenchmarkDependencyOutage stops Redis for 30 s and sends 50 requests per second meanwhile:
// to the instances that service discovery lists, and to all instances in turn.
func BenchmarkDependencyOutage(b *testing.B) {
	for _, test := range []struct{ name, budget string }{{"no_budget", ""}, {"budget_1", "restart_budget: {max_unavailable: 1}"}} {
		b.Run(test.name, func(b *testing.B) {
			c := startOutageCluster(b, test.budget, time.Second)
			var sent, discovered, static int
			var job *v1.JobStatus
			for b.Loop() {
				all := c.endpoints()
				c.stopRedis()
				tick := time.NewTicker(20 * time.Millisecond)
				for end := time.Now().Add(30 * time.Second); time.Now().Before(end); sent++ {
					<-tick.C
					if listed := c.endpoints(); len(listed) > 0 && c.serves(listed[sent%len(listed)].Ports["http"]) {
						discovered++
					}
					if c.serves(all[sent%len(all)].Ports["http"]) {
						static++
					}
				}
				tick.Stop()
				c.startRedis()
				job = c.waitUntilReady()
			}
			b.ReportMetric(100*float64(discovered)/float64(sent), "%ok-listed")
			b.ReportMetric(100*float64(static)/float64(sent), "%ok-all")
			b.ReportMetric(float64(countRestarted(job)), "instances-restarted")
			b.ReportMetric(float64(job.Health.Restarts), "restarts")
		})
	}
}
