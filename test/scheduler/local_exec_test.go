package scheduler

import (
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/mesos/localctl"
)

// runCLI runs dewar against the cluster, and returns its combined output and exit status.
func (f *localFixture) runCLI(args ...string) (output string, status int) {
	f.Helper()
	cmd := f.command(args...)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		f.Fatal(err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

// The agents of a local cluster have no SSH server.
func TestLocalRunsCommandsDirectly(t *testing.T) {
	groups := localCgroups(t)
	f := startLocal(t, "--agents", "2", localFile(t))
	const web = "anybody/test/web"
	f.waitFor("all instances", func() bool {
		_, status := f.runCLI("task", "run", web+"/0,1", "true")
		_, execStatus := f.runCLI("job", "exec", web+"/1", "--", "true")
		return status == 0 && execStatus == 0 && len(f.running("/v1/jobs/"+web)) == 4
	})
	task := f.running("/v1/jobs/" + web)[1]
	file := filepath.Join(t.TempDir(), "a b.txt")
	if err := os.WriteFile(file, []byte("words\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		args   []string
		status int
		output string
	}{
		{[]string{"job", "exec", "web/1", "--", "sh", "-c", `printf '[%s]' "$MESOS_TASK_ID" "$@"; exit 7`, "sh", "a b", "", "$x"}, 7, "[" + task.ID + "][a b][][$x]"},
		{[]string{"job", "exec", "web", "--", "true"}, 100, "matches 4 instances"},
		{[]string{"task", "scp", file, "web/0:"}, 0, ""},
		{[]string{"task", "scp", "web/0:a b.txt", "web/1:c"}, 0, ""},
		{[]string{"task", "run", "web/1", "cat c; pwd"}, 0, "words\n" + task.Directory + "\n"},
		{[]string{"task", "run", "web/1", "kill -TERM $$"}, 128 + int(syscall.SIGTERM), ""},
		{[]string{"task", "ssh", "web/1", "-c", "cat c; exit 3"}, 3, "words\n"},
	} {
		if output, status := f.runCLI(c.args...); status != c.status || !strings.Contains(output, c.output) {
			t.Errorf("dewar %q: exit status %d, want %d and %q:\n%s", c.args, status, c.status, c.output, output)
		}
	}

	// The files of a task that has been replaced are reached by its ID.
	if output, status := f.runCLI("job", "stop", web+"/1"); status != 0 {
		t.Fatal(output)
	}
	f.waitFor("the stop", func() bool { return len(f.running("/v1/jobs/"+web)) == 3 })
	if output, status := f.runCLI("job", "restart", web+"/1"); status != 0 {
		t.Fatal(output)
	}
	f.waitFor("the replacement", func() bool { return len(f.running("/v1/jobs/"+web)) == 4 })
	output, _ := f.runCLI("task", "scp", task.ID+":c", file+".copy")
	if got, err := os.ReadFile(file + ".copy"); string(got) != "words\n" {
		t.Errorf("copy from a finished task: got %q, %v:\n%s", got, err, output)
	}

	// Another scheduler is not local, even if its responses are those of a local one.
	proxy := httptest.NewServer(httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: f.address}))
	defer proxy.Close()
	token, _ := localctl.Token(f.address)
	if err := os.WriteFile(file, []byte(token), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, command := range []string{"job exec", "task run"} {
		args := append(strings.Fields(command), "--scheduler", proxy.URL, "--token-file", file, "--dry-run", "web/1", "--", "true")
		if output, _ := f.runCLI(args...); !strings.HasPrefix(output, "ssh ") {
			t.Errorf("dewar %s with another scheduler: got %q, want an ssh command", command, output)
		}
	}
	if samePort := strings.Replace(f.address, "127.0.0.1", "127.0.0.2", 1); localctl.Find(samePort) != nil {
		t.Errorf("%s was mistaken for the local cluster at %s", samePort, f.address)
	}

	if err := f.cluster.Process.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	f.checkExited(0, groups)
}
