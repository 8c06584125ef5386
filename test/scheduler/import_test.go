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

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/test/needs"
)

// afternoon is a cluster beside an Aurora, and the person who moves its jobs.
type afternoon struct {
	commands
	*oldScheduler
	dir string
}

func newAfternoon(t *testing.T, jobs map[string]*oldJob) afternoon {
	needs.Time(t)
	w := newWorld(t, 1, false)
	a := afternoon{w.person(), w.oldScheduler(jobs), t.TempDir()}
	if err := os.WriteFile(filepath.Join(a.dir, "login"), []byte("me:secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return a
}

func (a afternoon) job(name string) string  { return a.role + "/test/" + name }
func (a afternoon) file(name string) string { return filepath.Join(a.dir, a.job(name)+".yaml") }

func (a afternoon) importing(name string, more ...string) []string {
	return append([]string{"job", "import", "--from", a.oldScheduler.url, "--dir", a.dir, "--login-file", filepath.Join(a.dir, "login"), a.job(name)}, more...)
}

func (a afternoon) has(text string, parts ...string) {
	a.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			a.Errorf("%q is not in\n%s", part, text)
		}
	}
}

func (a afternoon) read(path string) string {
	text, err := os.ReadFile(path)
	if err != nil {
		a.Fatal(err)
	}
	return string(text)
}

func (a afternoon) edit(name, old, new string) {
	if err := os.WriteFile(a.file(name), []byte(strings.Replace(a.read(a.file(name)), old, new, 1)), 0o600); err != nil {
		a.Fatal(err)
	}
}

// runs checks which instances Aurora has, and waits until so many run here.
func (a afternoon) runs(name, there string, here int) {
	a.Helper()
	a.with(func() { a.has(fmt.Sprint(a.jobs[name].active), there) })
	a.await(fmt.Sprint(here, " instances of ", name), func() bool { return len(a.running("/v1/jobs/"+a.job(name))) == here })
}

// All jobs move, although the command is killed again and again. No instance is ever missing, or
// started twice.
func TestAdopt(t *testing.T) {
	a := newAfternoon(t, map[string]*oldJob{
		"web":  {active: []int{0, 1, 2}, cmdline: "exec sleep 1000", sla: `"countSlaPolicy": {"count": 2, "durationSecs": 1}`},
		"sum":  {cron: "0 3 29 2 *", cmdline: "true"},
		"once": {active: []int{0}, cmdline: "true", once: true},
	})
	a.dewar(0, a.importing("*", "--cron-timezone", "Europe/Berlin")...)
	a.has(a.read(a.file("web")), "instances: 3", "batch_sizes: [1, 5]", "count: 2", "limit:9", `"build": "7"`, "ram: 64MB")
	a.has(a.read(filepath.Join(a.dir, a.role, "quota.sh")), "--cpu 2.5 --ram 2GB --disk 4GB")
	a.has(a.dewar(0, "job", "list"), "no such jobs")
	a.edit("web", "sleep 1000", "sleep 2000")
	a.with(func() {
		a.killing = func(job string, i int) {
			here := a.running("/v1/jobs/" + a.job(job))
			if len(here) != i+1 || i > 0 && time.Since(here[i-1].Since) < time.Second {
				t.Errorf("instance %d ends in Aurora while these run here: %v", i, here)
			}
		}
	})
	for life, done := 10*time.Millisecond, false; !done; life += life / 4 {
		cmd := exec.Command(a.program, a.importing("*", "--adopt")...)
		var said strings.Builder
		cmd.Env, cmd.Stderr = a.env, &said
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		time.AfterFunc(life, func() { _ = cmd.Process.Kill() }) // it may have ended
		if done = cmd.Wait() == nil; !done && (cmd.ProcessState.Exited() || life > patience) {
			t.Fatal(said.String())
		}
	}
	a.runs("web", "[]", 3)
	var history v1.Tasks
	if a.do("GET", "/v1/jobs/"+a.job("web")+"/history", nil, &history); len(history.Tasks) != 3 {
		t.Errorf("these tasks were started: %v", history.Tasks)
	}
	a.dewar(0, "job", "diff", a.file("web"))
	a.has(a.dewar(0, "cron", "next", a.job("sum")), "Europe/Berlin")
	a.has(a.dewar(0, "quota", "get"), "2.5")
	a.has(a.dewar(0, a.importing("sum", "--adopt")...), "nothing of")
	a.has(a.dewar(0, a.importing("once", "--adopt")...), "left to finish")
}

// What does not work here stays in Aurora, and runs once.
func TestAdoptStops(t *testing.T) {
	var asked atomic.Int32
	coordinator := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(out, `{"go": %t}`, asked.Add(1) > 1)
	}))
	defer coordinator.Close()
	const serve = "exec sleep 1000"
	a := newAfternoon(t, map[string]*oldJob{
		"half":  {active: []int{0, 1, 2}, cmdline: "test {{mesos.instance}} != 1 && " + serve},
		"gap":   {active: []int{0, 2}, cmdline: serve},
		"busy":  {active: []int{0}, cmdline: serve, update: "ROLL_FORWARD_PAUSED"},
		"asked": {active: []int{0}, cmdline: serve, sla: fmt.Sprintf(`"coordinatorSlaPolicy": {"coordinatorUrl": %q, "statusKey": "go"}`, coordinator.URL)},
		"sum":   {cron: "0 3 29 2 *", cmdline: "true"},
	})
	a.dewar(0, "quota", "set", a.role, "--cpu", "3.5")
	a.dewar(0, a.importing("half")...)
	a.edit("half", "watch_secs: 0.1", "watch_secs: 2")
	a.has(a.dewar(1, a.importing("half", "--adopt", "--at-once", "2")...), "instance 1 has failed here")
	a.runs("half", "[1 2]", 1)
	a.edit("half", "!= 1", "!= 9")
	a.edit("half", "watch_secs: 2", "watch_secs: 0")
	a.has(a.dewar(1, a.importing("half", "--adopt")...), "not as its file says")
	a.dewar(0, "job", "update", "--wait", a.file("half"))
	a.dewar(0, a.importing("half", "--adopt")...)
	a.runs("half", "[]", 3)
	a.has(a.dewar(0, "quota", "get"), "3.5")

	a.has(a.dewar(1, a.importing("gap", "--adopt")...), "instance 1 does not run in Aurora")
	a.with(func() { a.jobs["gap"].cmdline = "newer" })
	a.has(a.dewar(1, a.importing("gap", "--adopt")...), "as it is in Aurora now")
	a.has(a.dewar(1, a.importing("busy", "--adopt")...), "ROLL_FORWARD_PAUSED")
	a.with(func() { a.jobs["busy"].update = "ABORTED" })
	a.has(a.dewar(111, a.importing("busy", a.job("sum"), "--adopt", "--login-file=")...), "killTasks", "descheduleCronJob", "--login-file")
	a.runs("busy", "[0]", 0)
	a.dewar(100, "cron", "next", a.job("sum"))
	a.edit("busy", "watch_secs: 0.1", "start_timeout: 0.2")
	a.edit("busy", "limit:9", "nowhere")
	a.has(a.dewar(1, a.importing("busy", "--adopt")...), "is PENDING here after")
	a.has(a.dewar(100, a.importing("none")...), "no job")

	a.has(a.dewar(1, a.importing("asked", "--adopt")...), "--coordinators")
	a.has(a.dewar(0, a.importing("asked", "--adopt", "--coordinators", coordinator.Listener.Addr().String())...), "it has answered no", "adopted")
}

// The verbs of aurora that need tasks which run.
func TestVerbsOfAurora(t *testing.T) {
	flag := filepath.Join(t.TempDir(), "broken")
	a := newAfternoon(t, map[string]*oldJob{"web": {active: []int{0, 1}, cmdline: "test ! -e " + flag + " && exec sleep {{thermos.ports[http]}}"}})
	a.dewar(0, a.importing("web")...)
	link := filepath.Join(a.dir, "aurora")
	if err := os.Symlink(a.program, link); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(a.dir, "ssh"), []byte("#!/bin/sh\necho \"$@\"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	a.program, a.env = link, append(a.env, "AURORA_CONFIG_ROOT="+a.dir, "HOME="+a.dir, "PATH="+a.dir)
	key, at := "here/"+a.job("web"), "/v1/jobs/"+a.job("web")
	a.dewar(0, "job", "create", key, a.file("web"), "--wait-until=RUNNING")
	a.dewar(0, "job", "kill", key+"/1")
	a.dewar(0, "job", "add", key+"/0", "2", "--wait-until=RUNNING")
	before := a.running(at)
	port := before[2].Ports["http"]
	a.has(a.dewar(0, "task", "ssh", key+"/2", "-L", "80:http", "--ssh-options=-4 -q", "-c", "ask {{thermos.ports[http]}}"), "-4 -q -t -L 80:", fmt.Sprint("ask ", port))
	a.has(a.dewar(0, "sla", "get-task-up-count", key, "--durations", "0s,1d"), "0s\t- 100.00 %", "1d\t- 0.00 %")
	a.dewar(0, "job", "restart", key+"/1-2", "--watch-secs=0")
	after := a.running(at)
	if len(after) != 3 || after[0].ID != before[0].ID || after[2].ID == before[2].ID {
		t.Errorf("before the restart: %v; after it: %v", before, after)
	}
	if err := os.WriteFile(flag, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	a.has(a.dewar(4, "job", "restart", key, "--watch-secs=60"), "[0]")
	if now := a.running(at); now[1].ID != after[1].ID {
		t.Errorf("the restart went on: %v", now)
	}
	a.dewar(0, "job", "killall", key, "--batch-size=2")
	if said := a.dewar(0, "job", "list", "here"); said != "" {
		t.Error(said)
	}
}
