package machine

import (
	"fmt"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
)

// crashes returns commands that make n runs of a process fail at once, and fork the next.
func crashes(process string, n int) string {
	return strings.Repeat("started "+process+"\nexit "+process+" 1\nnext-deadline\n", n)
}

// healthCases are scripts for a simulator. A line that starts with "=>" is the expected summary.
// The option cmdline of a process may contain the named ports 31000 and 31001.
var healthCases = map[string]string{
	"a process is up one second after its first start": `
		process app daemon
		begin
		=> app is starting
		started app
		at 999ms
		=> app is starting
		at 1s
		=> ready listed`,

	"a process is up five seconds after a failure": `
		process app daemon max_failures=0 min_duration=1s
		started app
		at 10s
		exit app 1
		=> failures=1 app failed and is waiting to restart
		next-deadline
		started app
		at 15999ms
		=> restarts=1 failures=1 app was restarted after a failure
		at 16s
		=> ready listed restarts=1 failures=1`,

	"three early failures are a crash loop until a run stays up": `
		process app daemon max_failures=0 min_duration=1s
		` + crashes("app", 2) + `
		=> restarts=2 failures=2 app is starting
		` + crashes("app", 1) + `
		started app
		at 7s
		=> restarts=3 failures=3 loop=app app is in a crash loop
		at 8s
		=> ready listed restarts=3 failures=3
		dies app KILL oom=task
		=> restarts=3 failures=4 loop=app app is in a crash loop
		stop app
		=> restarts=3 failures=4 app was stopped by an operator`,

	"rare failures are not a crash loop": `
		process app daemon max_failures=0 min_duration=1s
		` + crashes("app", 2) + `
		started app
		at 1h
		exit app 1
		=> restarts=2 failures=3 app failed and is waiting to restart`,

	"a passing check replaces the five seconds, except in a crash loop": `
		process web daemon max_failures=0 min_duration=1s
		check web/live action=restart
		` + crashes("web", 1) + `
		started web
		probe web/live ok
		=> ready listed restarts=1 failures=1
		exit web 1
		next-deadline
		` + crashes("web", 1) + `
		started web
		probe web/live ok
		=> restarts=3 failures=3 loop=web web is in a crash loop
		at 8s
		=> ready listed restarts=3 failures=3`,

	"restarts by a check that never passes are a crash loop": `
		process web daemon max_failures=0 min_duration=0s
		check web/live action=restart
		started web
		at 2m
		probe web/live fail fail
		=> web is being stopped
		exit web 0 delivered=TERM
		started web
		at 4m
		probe web/live fail fail
		exit web 0 delivered=TERM
		started web
		at 6m
		probe web/live fail fail
		exit web 0 delivered=TERM
		started web
		at 8m
		=> restarts=3 failures=3 loop=web web is in a crash loop
		probe web/live ok
		=> ready listed restarts=3 failures=3`,

	"a crashing shipper leaves the server listed": `
		process web daemon cmdline=serve_-p31000
		process shipper daemon max_failures=0 min_duration=1s cmdline=ship_131000
		started web
		` + crashes("shipper", 3) + `
		=> listed restarts=3 failures=3 loop=shipper shipper is in a crash loop`,

	"a crashing server is not listed although its shipper runs": `
		process web daemon max_failures=0 cmdline=serve_:31000
		process shipper daemon
		started shipper
		started web
		at 10s
		exit web 1
		=> failures=1 web failed and is waiting to restart`,

	"the task's own check counts": `
		process app daemon
		check health
		started app
		at 1s
		=> check health has not passed yet
		probe health ok
		=> ready listed
		probe health fail
		=> stopping the task is being stopped`,

	"a readiness check counts": `
		process web daemon
		check web/ready role=readiness action=none
		started web
		probe web/ready ok
		=> ready listed
		probe web/ready fail
		=> check web/ready is failing`,

	"a periodic daemon is up between its runs": `
		process tick daemon
		started tick
		exit tick 0
		=> ready listed
		next-deadline
		=> ready listed
		started tick
		=> ready listed`,

	"a daemon that must stay up is down after an immediate exit, and in a crash loop after three": `
		process worker daemon stay_up min_duration=1s
		started worker
		exit worker 0
		=> worker ` + health.ProcessExitsAtOnce.Text() + `
		next-deadline
		started worker
		exit worker 0
		next-deadline
		started worker
		=> worker ` + health.ProcessExitsAtOnce.Text() + `
		exit worker 0
		=> loop=worker worker is in a crash loop
		next-deadline
		started worker
		at 9s
		=> ready listed`,

	"a daemon that must stay up may exit after a second": `
		process worker daemon stay_up
		started worker
		at 1s
		exit worker 0
		=> ready listed`,

	"a daemon with a port is down between its runs": `
		process web daemon cmdline=serve_31000
		started web
		at 2s
		exit web 0
		=> web is not running`,

	"with await_steps, a step after the server delays readiness, but not listing": `
		task await_steps
		process web daemon cmdline=serve_31000
		process smoke max_runtime=1m
		started web
		started smoke
		at 2s
		=> listed smoke is a step that has not finished
		exit smoke 0
		=> ready listed`,

	"a step may succeed within its retries": `
		process migrate max_failures=5 min_duration=1s cmdline=migrate_31001
		process web daemon after=migrate
		started migrate
		at 2s
		=> listed web is waiting for migrate
		exit migrate 1
		=> migrate failed and is waiting to restart
		next-deadline
		` + crashes("migrate", 3) + `
		=> restarts=4 migrate is starting
		started migrate
		exit migrate 0
		started web
		at 1m
		=> ready listed restarts=4`,

	"a step without retries left is a failure, also after an operator's restart": `
		task max_failures=0
		process web daemon cmdline=serve_31000
		process warm cmdline=curl_localhost:31000
		started web
		started warm
		exit warm 1
		=> failures=1 warm failed and has no retries left
		restart warm
		started warm
		exit warm 0
		at 1s
		=> ready listed restarts=1 failures=1`,

	"a step with unlimited retries can be in a crash loop": `
		process migrate max_failures=0
		process web daemon after=migrate
		` + crashes("migrate", 3) + `
		=> restarts=3 loop=migrate migrate is in a crash loop`,

	"a failure that the plan expects leaves the task ready": `
		task max_failures=0
		process probe
		process web daemon after=probe:exit
		started probe
		exit probe 1
		started web
		at 1s
		=> ready listed failures=1`,

	"a server with retries is not a step": `
		process web max_failures=5 cmdline=serve_31000
		process shipper daemon
		started web
		exit web 1
		=> failures=1 web failed and is waiting to restart`,

	"the only process is not a step": `
		process worker max_failures=5
		started worker
		exit worker 1
		=> failures=1 worker failed and is waiting to restart`,

	"a cleanup after the server is not missed": `
		process web cmdline=serve_31000
		process cleanup after=web
		process last final
		started web
		at 1s
		=> ready listed`,

	"ephemeral processes are ignored": `
		process app daemon
		process helper daemon ephemeral max_failures=0
		started app
		` + crashes("helper", 3) + `
		=> ready listed`,

	"operators and lost shims cause no failures": `
		process app daemon max_failures=0 min_duration=0s
		started app
		at 1s
		pause
		=> the task is paused
		unpause
		=> ready listed
		restart app
		=> app is being stopped
		dies app TERM delivered=TERM
		started app
		lost app
		started app
		at 2s
		=> ready listed
		kill
		=> stopping the task is being stopped`,

	"a lost task is the host's fault": `
		process app daemon
		started app
		suspend-decisions
		lost app
		kill lose
		resume-decisions
		cleared
		=> host-fault the task has ended`,
}

func TestHealth(t *testing.T) {
	for name, script := range healthCases {
		t.Run(name, func(t *testing.T) {
			s := newSimulator()
			for line := range strings.Lines(script) {
				line = strings.TrimSpace(line)
				if want, ok := strings.CutPrefix(line, "=> "); ok {
					if got := formatSummary(replayHealth(t, s)); got != want {
						t.Fatalf("at %s: got %q, want %q", s.formatTime(s.now), got, want)
					}
				} else if line != "" {
					runCommand(t, s, line)
				}
			}
		})
	}
}

func runCommand(t *testing.T, s *simulator, line string) {
	t.Helper()
	if out := s.command(line); strings.Contains(out, "error:") || strings.Contains(out, "rejected:") {
		t.Fatalf("%s: got %s, want no error", line, out)
	}
}

// replayHealth returns the summary that a reader of the simulator's journal computes.
func replayHealth(t *testing.T, s *simulator) health.Summary { return replay(t, s).Health().At(s.now) }

func replay(t *testing.T, s *simulator) *Machine {
	t.Helper()
	m := NewForLaunch(&task.Launch{Task: s.task, Ports: map[string]int{"http": 31000, "db": 31001}})
	for _, payload := range s.journal {
		if err := m.Replay(payload); err != nil {
			t.Fatal(err)
		}
	}
	return m
}

func formatSummary(s health.Summary) string {
	var words []string
	add := func(present bool, word string) {
		if present {
			words = append(words, word)
		}
	}
	add(s.Ready, "ready")
	add(s.Listed, "listed")
	add(s.Stopping, "stopping")
	add(s.HostFault, "host-fault")
	add(s.Restarts > 0, fmt.Sprint("restarts=", s.Restarts))
	add(s.Failures > 0, fmt.Sprint("failures=", s.Failures))
	add(s.CrashLoop != "", "loop="+s.CrashLoop)
	add(s.Reason != "", s.Reason)
	return strings.Join(words, " ")
}

func TestLastFailure(t *testing.T) {
	want := health.Failure{Process: "tick", Exit: "exited with status 3", Output: "no route"}
	s := newSimulator()
	run := func(script string) {
		t.Helper()
		for line := range strings.Lines(script) {
			runCommand(t, s, strings.TrimSpace(line))
		}
	}
	check := func(when string) {
		t.Helper()
		if got := replayHealth(t, s).LastFailure.Value(); got != want {
			t.Errorf("%s: got %+v, want %+v", when, got, want)
		}
	}
	run("process tick daemon max_failures=0\n" + crashes("tick", 1) + "started tick\nexit tick 3 tail=no_route\nnext-deadline\n")
	check("after the failure")

	s.m.LastFailure = health.Failure{}
	run("compact\n")
	check("from a snapshot of an older release")

	run(strings.Repeat("started tick\nexit tick 0\nnext-deadline\n", maxKeptRuns) + "compact\n")
	check("after the run is no longer kept")

	run("started tick\nkill\nexit tick 9\n")
	check("after a failure during the stop")
}

func TestPortsUsed(t *testing.T) {
	launch := &task.Launch{Ports: map[string]int{"http": 31000}, Task: task.Task{Publish: map[string]int{"http": 8080}}}
	for _, c := range []struct {
		process task.Process
		want    bool
	}{
		{task.Process{Cmdline: "serve --port=31000"}, true},
		{task.Process{Argv: []string{"serve", ":8080"}}, true},
		{task.Process{Env: map[string]string{"PORT": "31000"}}, true},
		{task.Process{Cmdline: "sleep 310000"}, false},
	} {
		if got := len(portsUsed(&c.process, portNumbers(launch))) > 0; got != c.want {
			t.Errorf("%+v uses a named port: got %t, want %t", c.process, got, c.want)
		}
	}
}

func TestPortInSharedVariable(t *testing.T) {
	env := map[string]string{"PORT": "31000"}
	m := NewForLaunch(&task.Launch{Ports: map[string]int{"http": 31000}, Task: task.Task{Processes: []task.Process{
		{Name: "web", Cmdline: "serve $PORT", Env: env},
		{Name: "rotate", Cmdline: "logrotate", Daemon: true, Env: env},
	}}})
	if web, rotate := m.procs[0].role, m.procs[1].role; !web.serves || web.oneShot || rotate.serves {
		t.Errorf("got roles %+v and %+v, want only web to serve", web, rotate)
	}
}
