package scheduler

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

// cliUser runs commands as a user would, on a host where ssh connects to the host itself.
type cliUser struct {
	*fixture
	env     []string
	program string // the path of dewar
}

func (f *fixture) newCLIUser() cliUser {
	f.Helper()
	bin := f.TempDir()
	if err := os.WriteFile(filepath.Join(bin, "ssh"), []byte("#!/bin/sh\nshift 2\nexec sh -c \"$*\"\n"), 0o755); err != nil {
		f.Fatal(err)
	}
	return cliUser{f, append(os.Environ(), "DEWAR_SCHEDULER="+f.URLs[0], "PATH="+bin+":"+os.Getenv("PATH")), cmp.Or(f.cli, programs.Path(f, "dewar"))}
}

// dewar checks the exit status and returns the output of stdout and stderr.
func (c cliUser) dewar(want int, args ...string) string {
	c.Helper()
	cmd := exec.Command(c.program, args...)
	cmd.Env = c.env
	var output bytes.Buffer
	cmd.Stdout, cmd.Stderr = &output, &output
	err := cmd.Run()
	if got := cmd.ProcessState.ExitCode(); got != want {
		c.logHistory()
		c.Fatalf("dewar %q: %v, want %d\n%s", args, err, want, output.String())
	}
	return output.String()
}

func (c cliUser) checkContains(text string, parts ...string) {
	c.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			c.Errorf("output does not contain %q:\n%s", part, text)
		}
	}
}

// Users can create, find, change and kill jobs, and see why one is not running.
func TestCommands(t *testing.T) {
	needs.AnyUser(t)
	t.Parallel()
	f := newFixture(t, 1, false)
	f.kill()
	f.options = append(f.options, "--mesos-root", f.WorkDir(0))
	f.start()
	me, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	job := func(name, rest, cmdline string, cpu int) string {
		return fmt.Sprintf("  - {name: %s, role: %s, environment: test, cluster: here, %s task: {resources: {cpu: %d, ram: 64MB, disk: 64MB}, processes: [{name: p, cmdline: %q}]}}\n",
			name, me.Username, rest, cpu, cmdline)
	}
	path := filepath.Join(t.TempDir(), "jobs.yaml")
	text := "jobs:\n" + job("web", "service: true,", "echo $$ >here; exec sleep 1000", 1) + job("sum", "", "echo it is odd >&2; exit 3", 1) + job("big", "service: true,", "true", 100)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	key := func(name string) string { return me.Username + "/test/" + name }
	c := f.newCLIUser()
	waitForPIDFiles := func(n int) { // a task is ready after a second, even if its shell has not got that far
		f.waitFor(fmt.Sprint(n, " PID files"), func() bool {
			files, _ := filepath.Glob(f.WorkDir(0) + "/slaves/*/frameworks/*/executors/*/runs/latest/sandbox/here") // the pattern is valid
			return len(files) == n && !slices.ContainsFunc(files, func(file string) bool {
				info, err := os.Stat(file)
				return err != nil || info.Size() == 0
			})
		})
	}

	c.dewar(0, "job", "create", "--wait", path, "web")
	waitForPIDFiles(1)
	first := c.dewar(0, "task", "run", key("web")+"/0", "cat", "here")
	c.dewar(0, "job", "restart", "--wait", key("web"))
	waitForPIDFiles(2)
	if again := c.dewar(0, "task", "run", key("web")+"/0", "cat", "here"); again == first || strings.TrimSpace(again) == "" {
		t.Errorf("the sandbox of the restarted instance contains %q, want new content (was %q)", again, first)
	}
	c.dewar(1, "job", "create", "--wait", path, "sum")
	if output := c.dewar(0, "job", "why", key("sum")); !strings.Contains(output, "exited with status 3") {
		t.Errorf("unexpected output of job why for a failed job: %s", output)
	}
	c.dewar(0, "job", "create", path, "big")
	f.waitFor("a placement veto", func() bool {
		output := c.dewar(0, "job", "why", key("big"))
		return strings.Contains(output, "not enough CPUs: 100") && strings.Contains(output, "the closest fit is ")
	})
	if output := c.dewar(0, "cluster", "status"); !strings.Contains(output, "mesos      connected\nmaster     127.0.0.1:") {
		t.Errorf("cluster status does not report a connected master: %s", output)
	}
	if err := f.StopMaster(); err != nil {
		t.Fatal(err)
	}
	f.waitFor("the master to be reported as unreachable", func() bool {
		return strings.Contains(c.dewar(0, "job", "why", key("big")), "the scheduler is not connected to the Mesos master: ")
	})
	if err := f.StartMaster(); err != nil {
		t.Fatal(err)
	}
	c.dewar(0, "job", "kill", "--wait", "*/test/*")
	if output := c.dewar(0, "job", "list"); strings.Contains(output, "running") {
		t.Errorf("job list shows running tasks after all were killed: %s", output)
	}
}
