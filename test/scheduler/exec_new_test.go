package scheduler

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/registry"
)

// command returns a dewar command for the cluster.
func (f *localFixture) command(args ...string) *exec.Cmd {
	cmd := exec.Command(programs.Path(f, "dewar"), args...)
	cmd.Env = append(os.Environ(), "DEWAR_SCHEDULER=http://"+f.address)
	return cmd
}

// checkResult runs a command, and checks its exit status and its exact stdout.
func checkResult(t *testing.T, cmd *exec.Cmd, wantStatus int, want string) {
	t.Helper()
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	if cmd.ProcessState.ExitCode() != wantStatus || string(out) != want {
		t.Errorf("%q: %v, want exit status %d; printed %.200q, want %.200q", cmd.Args[1:], err, wantStatus, out, want)
	}
}

func TestJobExecNew(t *testing.T) {
	needs.Time(t)
	script := needs.Program(t, "script")
	dir, secrets := t.TempDir(), t.TempDir()
	t.Setenv("DEWAR_SECRETS", secrets)
	mine := filepath.Join(secrets, "www")
	if err := errors.Join(os.Mkdir(mine, 0o700), os.WriteFile(mine+"/password", []byte("hunter2"), 0o600)); err != nil {
		t.Fatal(err)
	}
	groups := localCgroups(t)
	f := startLocal(t, "--agents", "1", "--dir", dir)
	f.mustDo(http.MethodPost, "/v1/jobs", []byte(`jobs: [{role: www, environment: prod, name: web, service: true,
  task: {resources: {cpu: 0.1, ram: 128MB}, ports: {http: 1}, storage: [{name: data, size: 1MB}], files: [{path: conf, content: "from the file\n"}],
    processes: [{name: p, cmdline: never placed, env: {PORT: "{{ports.http}}", DATA: "{{storage.data}}"}, secrets: {PASSWORD: password}}]}}]`), nil)
	execNew := func(args ...string) *exec.Cmd {
		return f.command(append([]string{"job", "exec", "--new", "web"}, args...)...)
	}

	checkResult(t, execNew("--", "sh", "-c", `echo $PASSWORD "$0"; cat conf; test $PORT -gt 1 && ! mkdir -p $DATA && exit 7`, "{{ports.http}}"),
		7, "hunter2 {{ports.http}}\nfrom the file\n")
	checkResult(t, execNew("--", "sh", "-c", `head -c 700000 /dev/zero; printf '\377\r\n\rend'`), 0, strings.Repeat("\x00", 700000)+"\xff\r\n\rend")

	piped := execNew("-i", "--", "sh", "-c", "cat; exit 3")
	piped.Stdin = strings.NewReader("typed")
	checkResult(t, piped, 3, "typed")
	terminal := execNew("-i", "--", "sh", "-c", "'test -t 0 && test -t 1 && exit 4'")
	terminal.Path, terminal.Args = script, []string{script, "-qec", strings.Join(terminal.Args, " "), os.DevNull}
	if out, err := terminal.CombinedOutput(); terminal.ProcessState.ExitCode() != 4 {
		t.Errorf("on a terminal: %v\n%s", err, out)
	}

	// A command that exits with 0 when it is stopped has not succeeded.
	started := filepath.Join(t.TempDir(), "started")
	interrupted := execNew("--", "sh", "-c", `trap 'echo stopped; exit 0' TERM; touch "$0"; sleep 1000 & wait`, started)
	var out bytes.Buffer
	interrupted.Stdout, interrupted.Stderr = &out, t.Output()
	if err := interrupted.Start(); err != nil {
		t.Fatal(err)
	}
	f.waitFor("the command", func() bool { _, err := os.Stat(started); return err == nil })
	if err := errors.Join(interrupted.Process.Signal(syscall.SIGINT), interrupted.Wait()); interrupted.ProcessState.ExitCode() != 3 || out.String() != "stopped\n" {
		t.Errorf("after Ctrl-C: %v, and the output %q", err, &out)
	}

	checkResult(t, f.command("job", "list", "--json", "*/*/*.exec*"), 0, "")

	// A reader that exits early, as head does, stops the command. That stop does not fail.
	reader, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	reader.Close()
	defer writer.Close()
	stopped := filepath.Join(t.TempDir(), "stopped")
	unread := execNew("--", "sh", "-c", `trap 'touch "$0"; exit' TERM; echo line; sleep 1000 & wait`, stopped)
	var stderr bytes.Buffer
	unread.Stdout = writer
	unread.Stderr = &stderr
	if err := unread.Run(); !strings.Contains(stderr.String(), "the output is incomplete") || strings.Contains(stderr.String(), "warning") {
		t.Errorf("without a reader: %v, and the messages %q", err, &stderr)
	}
	f.waitFor("the command to be stopped", func() bool { _, err := os.Stat(stopped); return err == nil })

	if err := f.cluster.Process.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	f.checkExited(0, groups)
}

func TestJobExecNewInImage(t *testing.T) {
	needs.Time(t)
	f := newImageFixture(t)
	f.registry.Push("web:1", registry.Config{User: "web", Env: []string{"V=1"}, Cmd: []string{"/bin/sh", "-c", "exit 1"}})
	f.checkDewar(0, "created", "job", "create", f.file("report", "web:1", "cron_schedule: 0 0 1 1 *,", ""))
	for _, flag := range []string{"--interactive=false", "--interactive"} {
		checkResult(t, f.command("job", "exec", "--new", flag, "report", "--", "sh", "-c", "echo $V $(id -un); exit 7"), 7, "1 web\n")
	}
}

// A token that is limited to the job's role suffices, and nothing is lost or repeated in a failover.
func TestJobExecNewThroughFailover(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	t.Parallel()
	me, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	role := me.Username
	if me.Uid == "0" { // a limited token cannot run a task as root
		role = "daemon"
	}
	admin, adminLine := client.NewToken("ada", "admin")
	own, ownLine, ownErr := client.NewLimitedToken("ci", []string{role})
	foreign, foreignLine, foreignErr := client.NewLimitedToken("other", []string{"api"})
	tokens := filepath.Join(t.TempDir(), "tokens")
	if err := errors.Join(ownErr, foreignErr, os.WriteFile(tokens, []byte(adminLine+"\n"+ownLine+"\n"+foreignLine+"\n"), 0o600)); err != nil {
		t.Fatal(err)
	}
	f, _ := newTLSCluster(t, func(f *fixture, n *node) {
		f.Token = admin
		n.options = append(n.options, "--tokens", tokens)
	})
	key := role + "/test/count"
	f.mustDo(http.MethodPost, "/v1/jobs", countingJob(role, 1, 1), nil)
	dewar := func(token string, args ...string) *exec.Cmd {
		cmd := exec.CommandContext(t.Context(), programs.Path(f, "dewar"), args...)
		cmd.Env = []string{"DEWAR_SCHEDULER=" + strings.Join(f.URLs, ","), "DEWAR_CA_FILE=" + f.CAFile, "DEWAR_TOKEN=" + token}
		return cmd
	}
	checkResult(t, dewar(foreign, "job", "exec", "--new", key, "--", "echo", "denied"), 100, "")

	cmd := dewar(own, "job", "exec", "--new", key, "--", "sh", "-c", `echo $PWD; until test -e proceed; do sleep 0.1; done; echo after; exit 7`)
	cmd.Stderr = t.Output()
	stdout, err := cmd.StdoutPipe()
	if err := errors.Join(err, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	var sandbox string
	if _, err := fmt.Fscanln(stdout, &sandbox); err != nil {
		t.Fatal(err)
	}
	var leader *node
	f.waitFor("a leader", func() bool { leader = f.leader(nil); return leader != nil })
	leader.kill()
	if err := os.WriteFile(sandbox+"/proceed", nil, 0o644); err != nil {
		t.Fatal(err)
	}
	var rest bytes.Buffer
	_, readErr := rest.ReadFrom(stdout)
	if err := errors.Join(readErr, cmd.Wait()); cmd.ProcessState.ExitCode() != 7 || rest.String() != "after\n" {
		t.Errorf("after the failover: %v, and the output %q", err, &rest)
	}
	leader.start()
	one := client.Client{URLs: []string{leader.url}, CAFile: f.CAFile, RetryTimeout: time.Nanosecond}
	f.waitFor("the old leader to return", func() bool { return one.Do(t.Context(), http.MethodGet, "/health", nil, nil) == nil })
}

// A file in place of the log directory makes the shim drop output, as a full disk does.
func TestDroppedOutputOfJob(t *testing.T) {
	needs.Time(t)
	const dropOutput = "rm -r .logs; touch .logs; echo dropped; sleep 1; rm .logs; echo kept"
	f := startLocal(t, "--agents", "1", "--dir", t.TempDir())
	f.mustDo(http.MethodPost, "/v1/jobs", []byte(`jobs: [{role: www, environment: prod, name: report,
  task: {resources: {cpu: 0.1, ram: 128MB}, processes: [{name: p, cmdline: "`+dropOutput+`"}]}}]`), nil)
	if out, err := f.command("job", "wait", "report").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, c := range []struct {
		args   []string
		status int
	}{
		{[]string{"logs", "report"}, 111},
		{[]string{"logs", "--follow", "report"}, 111},
		{[]string{"logs", "--lines", "1", "report"}, 0},
		{[]string{"exec", "--new", "report", "--", "sh", "-c", "echo kept; until test -s .logs/p/0/stdout; do sleep 0.01; done; rm -r .logs; echo kept"}, 111},
	} {
		cmd := f.command(append([]string{"job"}, c.args...)...)
		out, err := cmd.CombinedOutput()
		if cmd.ProcessState.ExitCode() != c.status || (c.args[0] == "logs" && !strings.Contains(string(out), "| kept")) {
			t.Errorf("%q: %v, want exit status %d:\n%s", c.args, err, c.status, out)
		}
	}
}
