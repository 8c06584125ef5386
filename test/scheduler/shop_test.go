package scheduler

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
	"github.com/dewarhq/dewar/test/traffic"
)

var errDataLost = errors.New("the counter went back")

// visitor sends requests to the shop.
type visitor struct {
	url      string
	greeting string // of the last response
	visits   int    // the counter in the last response
}

// visit sends one request. The counter must have grown since the last one.
func (v *visitor) visit() error {
	httpClient := http.Client{Timeout: waitTimeout, Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := httpClient.Get(v.url)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return err
	}
	greeting, count, _ := strings.Cut(strings.TrimSpace(string(body)), ", visitor ")
	visits, err := strconv.Atoi(count)
	if resp.StatusCode != http.StatusOK || err != nil {
		return fmt.Errorf("%s: %q", resp.Status, body)
	}
	if visits <= v.visits {
		return fmt.Errorf("%w from %d to %d", errDataLost, v.visits, visits)
	}
	v.greeting, v.visits = greeting, visits
	return nil
}

// interruptDeployments starts "dewar job run" and interrupts it after a random number of lines of output
// and a random delay, until one of them completes.
func (c cliUser) interruptDeployments(file string) {
	c.Helper()
	seed := uint64(time.Now().UnixNano())
	if fixed, err := strconv.ParseUint(os.Getenv("DEWAR_SEED"), 10, 64); err == nil {
		seed = fixed
	}
	c.Logf("DEWAR_SEED=%d", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	for round, deadline := 0, time.Now().Add(waitTimeout); time.Now().Before(deadline); round++ {
		cmd := exec.Command(c.program, "job", "run", file)
		cmd.Env = c.env
		output, err := cmd.StdoutPipe()
		if err != nil {
			c.Fatal(err)
		}
		cmd.Stderr = cmd.Stdout
		if err := cmd.Start(); err != nil {
			c.Fatal(err)
		}
		lines, last := bufio.NewScanner(output), ""
		for n := random.IntN(8 + round/4); n > 0 && lines.Scan(); n-- {
			last = lines.Text()
		}
		time.Sleep(time.Duration(random.Int64N(int64(20 * time.Millisecond))))
		signal := []syscall.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGKILL}[random.IntN(3)]
		c.Logf("round %d: %v after %q", round, signal, last)
		_ = cmd.Process.Signal(signal) // it may have exited
		rest, _ := io.ReadAll(output)
		if cmd.Wait() == nil {
			return
		}
		if status := cmd.ProcessState.ExitCode(); status != -1 && status != 111 {
			c.Fatalf("round %d: exit status %d after signal %q:\n%s", round, status, signal, rest)
		}
	}
	c.Fatal("no deployment completed")
}

// deployedState describes the revisions, updates and tasks of the jobs that match a pattern.
func (c cliUser) deployedState(pattern string) string {
	c.Helper()
	state := c.dewar(0, "job", "revisions", pattern) + c.dewar(0, "update", "list", "--json", pattern)
	tasks, err := c.ListTasks(c.Context(), client.TaskFilter{Job: pattern})
	if err != nil {
		c.Fatal(err)
	}
	for _, task := range tasks {
		state += task.ID + "\n"
	}
	return state
}

// TestShop deploys examples/shop on agents with their own addresses, with one command that is
// interrupted at random points. The migration runs once, and deploying again changes nothing.
// Redis requires its password, and keeps its data. One DNS address is dead.
// Package traffic tests changes under load.
func TestShop(t *testing.T) {
	needs.AnyUser(t)
	for _, program := range traffic.Programs {
		needs.Program(t, program)
	}
	needs.Program(t, "curl")
	const db = "shop/dev/db"
	groups := localCgroups(t)
	shop, err := traffic.Copy("../../examples/shop", t.TempDir(), ports.Range(t, 3))
	if err != nil {
		t.Fatal(err)
	}
	edit := func(job, old, replacement string) {
		t.Helper()
		if err := shop.Edit(job, old, replacement); err != nil {
			t.Fatal(err)
		}
	}
	edit("db", "task:", "constraints: {host: agent1}\n    task:") // the agent that is killed
	edit("proxy", "task:", "constraints: {host: '!agent1'}\n    task:")
	edit("migrate", "&dns-host 127.0.0.1", "&dns-host 127.0.0.9 127.0.0.1") // for all jobs, the first node is dead
	file := shop.File
	f := startLocal(t, "--agent-ips", "--dns-listen", "127.0.0.1:"+shop.DNSPort)
	c := f.newCLIUser()
	c.interruptDeployments(file)
	before := c.deployedState("shop/dev/*")
	c.dewar(0, "job", "run", file)
	if after := c.deployedState("shop/dev/*"); after != before {
		t.Errorf("deploying again changed\n%s\nto\n%s", before, after)
	}
	redisPort := strconv.Itoa(f.running("/v1/jobs/" + db)[0].Ports["redis"])
	endpoints, err := c.ListEndpoints(t.Context(), db, "redis")
	if err != nil || len(endpoints) != 1 {
		t.Fatalf("got the endpoints %+v (%v), want one", endpoints, err)
	}
	agent1 := endpoints[0].Address
	redis := func(args ...string) ([]byte, error) {
		return exec.Command("redis-cli", append([]string{"-h", agent1, "-p", redisPort}, args...)...).CombinedOutput()
	}
	if reply, err := redis("GET", "visits"); !strings.Contains(string(reply), "NOAUTH") {
		t.Errorf("without a password, Redis replied %q (%v)", reply, err)
	}
	if reply, err := redis("-a", "change-me", "CONFIG", "GET", "protected-mode"); !strings.Contains(string(reply), "yes") {
		t.Errorf("protected mode is %q (%v)", reply, err)
	}
	stats, err := redis("-a", "change-me", "INFO", "commandstats")
	if err != nil || !strings.Contains(string(stats), "cmdstat_setnx:calls=1,") {
		t.Errorf("the migration did not run exactly once: %v\n%s", err, stats)
	}

	proxies, err := c.ListEndpoints(t.Context(), "shop/dev/proxy", "http")
	if err != nil || len(proxies) != 2 {
		t.Fatalf("got the proxies %+v (%v), want two", proxies, err)
	}
	v := &visitor{url: "http://" + proxies[0].Address + ":" + shop.ProxyPort + "/"}
	defer func() {
		if t.Failed() {
			t.Logf("next visit: %v\n%s", v.visit(), c.dewar(0, "job", "logs", "shop/dev/proxy"))
		}
	}()
	if err := v.visit(); err != nil || v.visits != 1001 {
		t.Errorf("the first visit after the deployment counted %d, want 1001: %v", v.visits, err)
	}
	for _, greeting := range []string{"Welcome to instance 0", "Welcome to instance 1"} {
		f.waitFor(greeting, func() bool { return v.visit() == nil && v.greeting == greeting })
	}

	checkShopCommands(t, file)

	var webLog string
	f.waitFor("the checks of the proxies", func() bool {
		webLog = c.dewar(0, "job", "logs", "shop/dev/web")
		return strings.Count(webLog, "GET /ready") >= 25
	})
	if strings.Contains(webLog, "Traceback") {
		t.Errorf("the healthy application has logged a traceback:\n%s", webLog)
	}

	checkData := func(after string, change func()) {
		t.Helper()
		old := f.running("/v1/jobs/" + db)[0].ID
		change()
		f.waitFor("a new Redis after "+after, func() bool {
			task, running := f.running("/v1/jobs/" + db)[0]
			return running && task.ID != old
		})
		f.waitFor("a response after "+after, func() bool {
			err := v.visit()
			if errors.Is(err, errDataLost) {
				t.Fatalf("after %s: %v", after, err)
			}
			return err == nil
		})
	}
	checkData("a restart", func() { c.dewar(0, "job", "restart", db) })
	checkData("an update", func() {
		edit("db", "cpu: 0.2, ram: 128MB", "cpu: 0.3, ram: 192MB")
		c.dewar(0, "job", "update", file, db)
	})
	checkData("a restart of the agent and the scheduler", func() {
		f.sendCommand("agent1 was killed", "kill-agent", "1")
		f.sendCommand("started a new one", "restart-scheduler")
		f.sendCommand("agent1 was restarted", "return-agent", "1")
	})

	if err := f.cluster.Process.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	f.checkExited(0, groups)
}

// checkShopCommands runs the requests that the comment of the example shows.
func checkShopCommands(t *testing.T, file string) {
	content, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	_, script, _ := strings.Cut(string(content), "dewar job run examples/shop/shop.yaml\n")
	script, _, _ = strings.Cut(script, "#\n")
	cmd := exec.Command("sh", "-ec", strings.ReplaceAll(script, "#", ""))
	cmd.Env = append(os.Environ(), "no_proxy=*")
	output, err := cmd.Output()
	if err != nil || !strings.Contains(string(output), "visitor") || !strings.Contains(string(output), "order 1") {
		t.Errorf("%s printed %q (%v)", script, output, err)
	}
}
