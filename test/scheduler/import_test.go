package scheduler

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/test/support/needs"
)

// migration is a cluster beside an Aurora, and the user who moves its jobs.
type migration struct {
	cliUser
	*fakeAurora
	dir string
}

func newMigration(t *testing.T, jobs map[string]*auroraJob) migration {
	needs.Time(t)
	f := newFixture(t, 1, false)
	m := migration{f.newCLIUser(), f.startFakeAurora(jobs), t.TempDir()}
	if err := os.WriteFile(filepath.Join(m.dir, "login"), []byte("me:secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return m
}

func (m migration) job(name string) string  { return m.role + "/test/" + name }
func (m migration) file(name string) string { return filepath.Join(m.dir, m.job(name)+".yaml") }

func (m migration) importArgs(name string, more ...string) []string {
	return append([]string{"job", "import", "--from", m.fakeAurora.url, "--dir", m.dir, "--login-file", filepath.Join(m.dir, "login"), m.job(name)}, more...)
}

func (m migration) read(path string) string {
	text, err := os.ReadFile(path)
	if err != nil {
		m.Fatal(err)
	}
	return string(text)
}

func (m migration) edit(name, old, new string) {
	if err := os.WriteFile(m.file(name), []byte(strings.Replace(m.read(m.file(name)), old, new, 1)), 0o600); err != nil {
		m.Fatal(err)
	}
}

// checkInstances checks which instances Aurora has, and waits until the given number run in Dewar.
func (m migration) checkInstances(name, wantAurora string, wantDewar int) {
	m.Helper()
	m.with(func() { m.checkContains(fmt.Sprint(m.jobs[name].active), wantAurora) })
	m.waitFor(fmt.Sprint(wantDewar, " instances of ", name), func() bool { return len(m.running("/v1/jobs/"+m.job(name))) == wantDewar })
}

// All jobs move, although the command is killed again and again. No instance is ever missing, or
// started twice.
func TestAdopt(t *testing.T) {
	needs.AnyUser(t)
	t.Parallel()
	m := newMigration(t, map[string]*auroraJob{
		"web":  {active: []int{0, 1, 2}, cmdline: "exec sleep 1000", sla: `"countSlaPolicy": {"count": 2, "durationSecs": 1}`},
		"sum":  {cron: "0 3 29 2 *", cmdline: "true"},
		"once": {active: []int{0}, cmdline: "true", once: true},
	})
	m.dewar(0, m.importArgs("*", "--cron-timezone", "Europe/Berlin")...)
	m.checkContains(m.read(m.file("web")), "instances: 3", "batch_sizes: [1, 5]", "count: 2", "limit:9", "metadata: {build: 7}", "ram: 64MB")
	m.checkContains(m.read(filepath.Join(m.dir, m.role, "quota.sh")), "--cpu 2.5 --ram 2GB --disk 4GB")
	m.checkContains(m.dewar(0, "job", "list"), "no jobs found")
	m.edit("web", "sleep 1000", "sleep 2000")
	m.with(func() {
		m.killing = func(job string, i int) {
			running := m.running("/v1/jobs/" + m.job(job))
			if len(running) != i+1 || !*running[i].Ready || i > 0 && time.Since(running[i-1].Since) < time.Second {
				t.Errorf("instance %d was stopped in Aurora too early; running in Dewar: %v", i, running)
			}
		}
	})
	for lifetime, done := 10*time.Millisecond, false; !done; lifetime += lifetime / 4 {
		cmd := exec.Command(m.program, m.importArgs("*", "--adopt")...)
		var output strings.Builder
		cmd.Env, cmd.Stderr = m.env, &output
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		time.AfterFunc(lifetime, func() { _ = cmd.Process.Kill() }) // it may have ended
		done = cmd.Wait() == nil
		if !done && (cmd.ProcessState.Exited() || lifetime > waitTimeout) {
			t.Fatal(output.String())
		}
	}
	m.checkInstances("web", "[]", 3)
	var history v1.Tasks
	m.mustDo(http.MethodGet, "/v1/jobs/"+m.job("web")+"/history", nil, &history)
	if len(history.Tasks) != 3 {
		t.Errorf("unexpected started tasks: %v", history.Tasks)
	}
	m.dewar(0, "job", "diff", m.file("web"))
	m.checkContains(m.dewar(0, "cron", "next", m.job("sum")), "Europe/Berlin")
	m.checkContains(m.dewar(0, "quota", "get"), "2.5")
	m.checkContains(m.dewar(0, m.importArgs("sum", "--adopt")...), "nothing of")
	m.checkContains(m.dewar(0, m.importArgs("once", "--adopt")...), "left to finish")
}

// An instance that cannot be adopted stays in Aurora and is not duplicated.
func TestAdoptStops(t *testing.T) {
	needs.AnyUser(t)
	t.Parallel()
	var requests atomic.Int32
	coordinator := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"go": %t}`, requests.Add(1) > 1)
	}))
	defer coordinator.Close()
	const serve = "exec sleep 1000"
	m := newMigration(t, map[string]*auroraJob{
		"half":  {active: []int{0, 1, 2}, cmdline: "test {{mesos.instance}} != 1 && " + serve},
		"gap":   {active: []int{0, 2}, cmdline: serve},
		"busy":  {active: []int{0}, cmdline: serve, update: "ROLL_FORWARD_PAUSED"},
		"asked": {active: []int{0}, cmdline: serve, sla: fmt.Sprintf(`"coordinatorSlaPolicy": {"coordinatorUrl": %q, "statusKey": "go"}`, coordinator.URL)},
		"sum":   {cron: "0 3 29 2 *", cmdline: "true"},
	})
	m.dewar(0, "quota", "set", m.role, "--cpu", "3.5")
	m.dewar(0, m.importArgs("half")...)
	m.edit("half", "watch_secs: 0.1", "watch_secs: 2")
	m.checkContains(m.dewar(1, m.importArgs("half", "--adopt", "--max-overlap", "2")...), "instance 1 failed in Dewar")
	m.checkInstances("half", "[1 2]", 1)
	m.edit("half", "!= 1", "!= 9")
	m.edit("half", "watch_secs: 2", "watch_secs: 0")
	m.checkContains(m.dewar(1, m.importArgs("half", "--adopt")...), "differs from its file")
	m.dewar(0, "job", "update", "--wait", m.file("half"))
	m.dewar(0, m.importArgs("half", "--adopt")...)
	m.checkInstances("half", "[]", 3)
	m.checkContains(m.dewar(0, "quota", "get"), "3.5")

	m.checkContains(m.dewar(1, m.importArgs("gap", "--adopt")...), "instance 1 is not running in Aurora")
	m.with(func() { m.jobs["gap"].cmdline = "newer" })
	m.checkContains(m.dewar(1, m.importArgs("gap", "--adopt")...), "current configuration in Aurora")
	m.checkContains(m.dewar(1, m.importArgs("busy", "--adopt")...), "ROLL_FORWARD_PAUSED")
	m.with(func() { m.jobs["busy"].update = "ABORTED" })
	m.checkContains(m.dewar(111, m.importArgs("busy", m.job("sum"), "--adopt", "--login-file=")...), "killTasks", "descheduleCronJob", "--login-file")
	m.checkInstances("busy", "[0]", 0)
	m.waitFor("the withdrawn task to exit", func() bool { return len(m.tasks("/v1/jobs/"+m.job("busy"), "KILLED")) == 1 })
	m.dewar(100, "cron", "next", m.job("sum"))
	m.edit("busy", "watch_secs: 0.1", "start_timeout: 0.2")
	m.edit("busy", "limit:9", "nowhere")
	m.checkContains(m.dewar(1, m.importArgs("busy", "--adopt")...), "is still PENDING in Dewar after")
	m.checkContains(m.dewar(100, m.importArgs("none")...), "no job")

	m.checkContains(m.dewar(1, m.importArgs("asked", "--adopt")...), "--coordinators")
	m.checkContains(m.dewar(0, m.importArgs("asked", "--adopt", "--coordinators", coordinator.Listener.Addr().String())...), "permission denied", "adopted")
}

// The aurora subcommands that require running tasks.
func TestAuroraCommands(t *testing.T) {
	needs.AnyUser(t)
	t.Parallel()
	flag := filepath.Join(t.TempDir(), "broken")
	m := newMigration(t, map[string]*auroraJob{"web": {active: []int{0, 1}, cmdline: "test ! -e " + flag + "{{mesos.instance}} && exec sleep {{thermos.ports[http]}}"}})
	m.dewar(0, m.importArgs("web")...)
	link := filepath.Join(m.dir, "aurora")
	if err := os.Symlink(m.program, link); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(m.dir, "ssh"), []byte("#!/bin/sh\necho \"$@\"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	m.program, m.env = link, append(m.env, "AURORA_CONFIG_ROOT="+m.dir, "HOME="+m.dir, "PATH="+m.dir)
	key, at := "here/"+m.job("web"), "/v1/jobs/"+m.job("web")
	m.dewar(0, "job", "create", key, m.file("web"), "--wait-until=RUNNING")
	m.dewar(0, "job", "kill", key+"/1")
	m.dewar(0, "job", "add", key+"/0", "2", "--wait-until=RUNNING")
	before := m.running(at)
	port := before[2].Ports["http"]
	m.checkContains(m.dewar(0, "task", "ssh", key+"/2", "-L", "80:http", "--ssh-options=-4 -q", "-c", "ask {{thermos.ports[http]}}"), "-4 -q -t -L 80:", fmt.Sprint("ask ", port))
	var upCount string
	m.waitFor("every instance to be ready", func() bool {
		upCount = m.dewar(0, "sla", "get-task-up-count", key, "--durations", "0s,1d")
		return strings.Contains(upCount, "0 secs\t- 100.00 %")
	})
	m.checkContains(upCount, "1 days\t- 0.00 %")
	m.dewar(0, "job", "restart", key+"/1-2", "--watch-secs=0")
	after := m.running(at)
	if len(after) != 3 || after[0].ID != before[0].ID || after[2].ID == before[2].ID {
		t.Errorf("before the restart: %v; after it: %v", before, after)
	}
	if err := os.WriteFile(flag+"0", nil, 0o600); err != nil { // the other instances may not have checked for it yet
		t.Fatal(err)
	}
	m.checkContains(m.dewar(4, "job", "restart", key, "--watch-secs=60"), "[0]")
	if now := m.running(at); now[1].ID != after[1].ID {
		t.Errorf("the restart replaced another task: %v", now)
	}
	m.dewar(0, "job", "killall", key, "--batch-size=2")
	if output := m.dewar(0, "job", "list", "here"); output != "" {
		t.Error(output)
	}
}
