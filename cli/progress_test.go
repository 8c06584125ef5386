package cli

import (
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/test/support/needs"
)

// stuckRelease has a step that lasts until the file "migrated" exists, and a server that is never ready.
const stuckRelease = `
name: shop
processes:
  - {name: migrate, cmdline: "echo waiting for a lock; until test -e {{dir}}/migrated; do sleep 0.2; done"}
  - name: web
    after: [migrate]
    cmdline: exec sleep 600
    check: {role: readiness, interval: 500ms, timeout: 10s, shell: "echo attempt $$; exit 1"}
`

// newStuckDeployment starts the task "v1", and returns the arguments that run stuckRelease.
func newStuckDeployment(t *testing.T) (s *shell, args []string) {
	s = newShell(t)
	s.requireOutput("v1", "simplerun", "--detach", "--task", "shop", "--task-id", "v1", "--", "exec sleep 600")
	t.Cleanup(func() { s.runPiped("kill", "--now", "shop") })
	return s, []string{"run", "--detach", "--bind", "dir=" + s.dir, s.writeTaskFile(stuckRelease)}
}

// requireOutput runs a command, which must succeed and print text.
func (s *shell) requireOutput(text string, args ...string) {
	s.t.Helper()
	if output, status := s.runPiped(args...); status != 0 || !strings.Contains(output, text) {
		s.t.Fatalf("dewar %s: exit status %d, want 0 and %q in:\n%s", args, status, text, output)
	}
}

func TestProgressOfReplacement(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	if signal.Ignored(os.Interrupt) { // as in a background job; children inherit that, but not a handler
		signal.Notify(make(chan os.Signal, 1), os.Interrupt)
	}
	const goBack = `to go back, run "dewar start --replace v1"`
	s, args := newStuckDeployment(t)
	args = append(args, "--replace", "--atomic")
	p := s.startPiped(args...)
	p.waitForStderr("is not ready: waiting for step migrate")
	p.waitForStderr("the deployment is undone by")
	p.waitForStderr(goBack)
	s.requireOutput("waiting for step migrate; undo pending", "status")
	s.requireOutput("waiting for step migrate", "status", "shop")
	s.requireOutput("waiting for a lock", "why", "shop")
	s.requireOutput(goBack, "why", "shop")

	queued := s.startPiped(args...)
	queued.waitForStderr("is still being deployed")
	queued.signal(syscall.SIGKILL)

	if err := os.WriteFile(filepath.Join(s.dir, "migrated"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	p.waitForStderr("check web/readiness is failing")
	p.signal(syscall.SIGINT)
	p.waitForStderr("the deployment continues")
	p.assertExitCode(-1) // killed by the signal
	s.requireOutput(goBack, "status", "shop")
	s.requireOutput("task v1 is ready", "start", "--replace", "v1")
}

func TestProgressWithTaskID(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	s, args := newStuckDeployment(t)
	if err := os.WriteFile(filepath.Join(s.dir, "migrated"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	output, _ := s.runPiped(append(args, "--replace", "--atomic", "--task-id", "v1", "--timeout", "18s")...)
	for text, want := range map[string]int{"the deployment is undone by": 1, "and was undone": 1, "dewar start": 0, "dewar stop": 0} {
		if got := strings.Count(output, text); got != want {
			t.Errorf("%q appears %d times, want %d:\n%s", text, got, want, output)
		}
	}
}

// A server whose check keeps restarting it alternates between two reasons for the wait.
func TestProgressRepeatsNothing(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	const neverHealthy = `
name: web
processes:
  - name: web
    cmdline: exec sleep 600
    restart: always
    min_duration: 7s
    checks:
      - {interval: 1s, initial_interval: 3s, timeout: 10s, shell: "exit 1"}
      - {role: readiness, interval: 1s, timeout: 10s, shell: "true"} # its probes earn the server its restarts
`
	s := newShell(t)
	output, _ := s.runPiped("run", "--detach", "--replace", "--atomic", s.writeTaskFile(neverHealthy))
	for _, text := range []string{"is not ready: check web/liveness is failing", "unless the task becomes ready", "for details"} {
		if got := strings.Count(output, text); got != 1 {
			t.Errorf("%q appears %d times, want once:\n%s", text, got, output)
		}
	}
}

func TestProgressOfOtherWaitsRequiresTerminal(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	s, args := newStuckDeployment(t)
	s.requireOutput("v1", append(args, "--replace", "--task-id", "v1")...)
	args = append(args, "--wait", "--task-id", "v1")
	terminals := []*terminal{s.start(args...), s.start("wait", "--ready", "v1")}
	output, status := s.runPiped(append(args, "--timeout", "12s")...)
	if status != cmdio.ExitSystem || strings.Contains(output, "waiting until") {
		t.Errorf("without a terminal: exit status %d:\n%s", status, output)
	}
	for _, terminal := range terminals {
		terminal.waitForOutput("waiting for step migrate")
	}
}

// rejectingServer returns a task whose server logs a line and responds with a status for its first seconds.
func rejectingServer(status, seconds, line string) string {
	return `
name: shop
processes:
  - name: web
    argv:
      - perl
      - -MIO::Socket::INET
      - -e
      - |
        $server = IO::Socket::INET->new(LocalAddr => "127.0.0.1:{{ports.http}}", Listen => 5) or die;
        while ($client = $server->accept) {
          1 while <$client> =~ /\S/;
          print STDERR '` + line + `', "\n";
          print $client "HTTP/1.0 ", (time - $^T < ` + seconds + ` ? ` + status + ` : 200), " X\r\n\r\n";
          close $client;
        }
    check: {interval: 500ms, timeout: 10s, initial_interval: 10m, http: {port: http, path: /}}
`
}

// A framework that rejects the probe's Host header says so only in its log.
func TestProgressQuotesServerThatRejectsProbes(t *testing.T) {
	needs.Time(t)
	needs.Program(t, "perl")
	t.Parallel()
	s := newShell(t)
	t.Cleanup(func() { s.runPiped("kill", "--now", "shop") })
	file := s.writeTaskFile(rejectingServer("400", "600", "add localhost to ALLOWED_HOSTS of pg://app:hunter2@db"))
	p := s.startPiped("run", "--detach", "--replace", "--wait", file)
	p.waitForStderr("HTTP status 400")
	p.waitForStderr("lines like: add localhost to ALLOWED_HOSTS")
	if line := p.lines.Text(); strings.Contains(line, "hunter2") {
		t.Errorf("the output has a password: %s", line)
	}
	p.signal(syscall.SIGKILL)
}

func TestProgressDoesNotQuoteStartingServer(t *testing.T) {
	needs.Time(t)
	needs.Program(t, "perl")
	t.Parallel()
	s := newShell(t)
	t.Cleanup(func() { s.runPiped("kill", "--now", "shop") })
	p := s.startPiped("run", "--detach", "--replace", "--wait", s.writeTaskFile(rejectingServer("503", "16", "password=hunter2")))
	p.waitForStderr("HTTP status 503")
	for p.lines.Scan() {
		if line := p.lines.Text(); strings.Contains(line, "hunter2") {
			t.Errorf("the output has the server's log: %s", line)
		}
	}
	p.assertExitCode(0)
}
