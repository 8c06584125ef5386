package cli

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// startInstanceTask starts a scheduler with the job www/prod/web, and runs the task of instance 0
// in the shell's task root. It returns the task's ID.
func startInstanceTask(t *testing.T, s *shell) string {
	scheduler, err := startScheduler(t.TempDir(), t.TempDir(), t.Logf)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := scheduler.close(); err != nil {
			t.Error(err)
		}
	})
	s.env = append(s.env, "DEWAR_SCHEDULER="+scheduler.url)
	file := s.writeTaskFile(`jobs: [{cluster: c, role: www, environment: prod, name: web, instances: 2, service: true, task: {resources: {cpu: 1, ram: 64MB}, processes: [{name: p, cmdline: x}]}}]`)
	if output, status := s.runPiped("job", "create", file); status != 0 {
		t.Fatal(output)
	}
	slot := fsm.Slot{Job: "www/prod/web"}
	if err := scheduler.setTaskStatus(slot, fsm.TaskRunning, ""); err != nil {
		t.Fatal(err)
	}
	task, err := scheduler.latestTask(slot)
	if err != nil {
		t.Fatal(err)
	}
	file = s.writeTaskFile(`{name: web, processes: [{name: server, cmdline: exec sleep 1000, env: {WHO: server}}, {name: proxy, cmdline: exec sleep 1000}]}`)
	if output, status := s.runPiped("run", "--detach", "--task-id", task.ID, file); status != 0 {
		t.Fatal(output)
	}
	t.Cleanup(func() { s.runPiped("kill", "--now", task.ID) })
	for _, process := range []string{"server", "proxy"} {
		wait.Until(t, process+" to start", func() bool {
			_, status := s.runPiped("exec", task.ID, process, "--", "true")
			return status == 0
		})
	}
	return task.ID
}

func TestJobExecThroughSSH(t *testing.T) {
	s, bin := newShell(t), t.TempDir()
	config := startSSHServer(t, "SetEnv PATH="+bin+":/usr/bin:/bin DEWAR_ROOT="+filepath.Join(s.dir, "tasks"))
	program, err := os.ReadFile(programs.Path(t, "dewar"))
	if err == nil { // the server does not see the home directory, where the program may be
		err = os.WriteFile(filepath.Join(bin, "dewar"), program, 0o755)
	}
	if err != nil {
		t.Fatal(err)
	}
	id := startInstanceTask(t, s)
	enterServer := []string{"job", "exec", "web/0", "-F", config, "--user", "root", "--process", "server", "--"}

	words := []string{"", "a b", "it's", `"$HOME" \`, "*", "~", "a;b\nc", "`id`", "--help", "--", "{{mesos.instance}}", "é\xff"}
	cmd := exec.Command(programs.Path(t, "dewar"), append(enterServer, "sh", "-c", `printf '[%s]' "$WHO" "$@"; cat; echo aside >&2; exit 7`, "sh")...)
	cmd.Args = append(cmd.Args, words...)
	cmd.Env, cmd.Stdin, cmd.Stderr = append(os.Environ(), s.env...), strings.NewReader("\x00in\r\n"), t.Output()
	output, err := cmd.Output()
	if want := "[server][" + strings.Join(words, "][") + "]\x00in\r\n"; string(output) != want || cmd.ProcessState.ExitCode() != 7 {
		t.Errorf("got %q and %v, want %q and exit status 7", output, err, want)
	}

	p := s.start(append(enterServer, "sh", "-c", "stty size; read -r line; echo got:$line; exit 3")...)
	p.waitForOutput("24 80")
	p.send("typed\r")
	p.waitForOutput("got:typed")
	if status := p.wait(); status != 3 {
		t.Errorf("on a terminal: exit status %d, want 3\n%s", status, p.output())
	}

	for _, c := range []struct {
		args   string
		status int
		output string
	}{
		{"web/0 -n -p server -- ls -l", 0, "ssh -T -- host0 'sudo dewar exec " + id + " server -- ls -l'\n"},
		{"web/0 -n --user ada -- ls", 0, "ssh -T -- ada@host0 'sudo dewar exec "},
		{"web/0 --user root -F " + config + " -- true", 100, `specify one of: "server", "proxy"`},
		{"web/1 -- true", 5, "is not placed on any host"},
		{"web/2 -- true", 100, "has no instance 2"},
		{"web/0 true", 100, "requires KEY/INSTANCE -- CMD"},
	} {
		output, status := s.runPiped(strings.Fields("job exec " + c.args)...)
		if status != c.status || !strings.Contains(output, c.output) {
			t.Errorf("dewar job exec %s: exit status %d, want %d and %q:\n%s", c.args, status, c.status, c.output, output)
		}
	}
}
