package why

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"pgregory.net/rapid"

	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/test/support/leaky"
	"github.com/dewarhq/dewar/test/support/needs"
)

// addSecret gives the first run of web a secret, and returns the path of its file, which does not exist yet.
func addSecret(t *testing.T, v *taskdir.View) string {
	path := filepath.Join(t.TempDir(), "password")
	id := task.RunID{Process: "web"}
	v.Launch.Task.Processes[0].SecretFiles = map[string]string{"PASSWORD": "password"}
	must(t, client.WriteSpec(v.Dir, id, protocol.Spec{Args: []string{"web"}, Cwd: "/", Dest: "file", Mode: "standard", LogDir: "logs", SecretFiles: []string{"PASSWORD=" + path}}),
		os.MkdirAll(v.Dir.Logs(id), 0o700))
	return path
}

func TestExplanationRevealsNothing(t *testing.T) {
	needs.Time(t)
	killed := failedTask(t, "web", "")
	killed.State.Processes[0].History[0].Kill = machine.CauseHealth
	views := []*taskdir.View{failedTask(t, "web", ""), killed, unhealthyTask(t)}
	var secretPaths []string
	for _, v := range views {
		secretPaths = append(secretPaths, addSecret(t, v))
	}
	rapid.Check(t, func(t *rapid.T) {
		i := rapid.IntRange(0, len(views)-1).Draw(t, "task")
		v := views[i]
		log := leaky.Draw(t)
		logged := strings.Repeat(log.Text, rapid.SampledFrom([]int{1, minRecurrences}).Draw(t, "repeats"))
		logPath := v.Dir.Logs(task.RunID{Process: "web"}) + "/stderr"
		if err := errors.Join(os.WriteFile(secretPaths[i], []byte(log.Secret), 0o600), os.WriteFile(logPath, []byte(logged), 0o600)); err != nil {
			t.Fatal(err)
		}
		v.State.Processes[0].Last().Forked = taskdir.Now() // after the secret was written
		e := Explain(v, AllProcesses, TaskOnly)
		if !strings.Contains(e.String(), "stderr:") {
			t.Fatalf("the log is not quoted:\n%s", e)
		}
		leaky.Check(t, "the text", e.String())
		leaky.Check(t, "the excerpts of a page", fmt.Sprint(e.Excerpts))

		leaky.Check(t, "the report for job why", ExplainForCluster(v).String())
		quoted := QuoteTask(v, "web")
		if len(quoted) == 0 {
			t.Fatal("job run gets no line")
		}
		for _, l := range quoted {
			leaky.Check(t, "a line for job run and job why", l.Text)
		}

		report := e.Report()
		leaky.CheckSecret(t, "tails", fmt.Sprint(report.Tails))
		report.Tails = nil
		encoded, err := json.Marshal(report)
		if err != nil {
			t.Fatal(err)
		}
		leaky.Check(t, "the JSON", string(encoded))
	})
}

// The log has a value that the host can no longer mask, so only what the supervisor has stored leaves the host.
func TestReplacedSecretStaysOnHost(t *testing.T) {
	v := failedTask(t, "web", "wrong password xxxxx")
	must(t, os.WriteFile(addSecret(t, v), []byte("another-5582"), 0o600),
		os.WriteFile(v.Dir.Logs(task.RunID{Process: "web"})+"/stderr", []byte("wrong password kettle-4471\n"), 0o600))
	for _, got := range []string{ExplainForCluster(v).String(), fmt.Sprint(QuoteTask(v, "web"))} {
		if strings.Contains(got, "kettle") || !strings.Contains(got, "wrong password xxxxx") {
			t.Errorf("got %s, want only the stored line", got)
		}
	}
}

func TestTailsKeepURLs(t *testing.T) {
	const line = "cannot reach postgres://shop:kettle@db7"
	report := Explain(failedTask(t, "web", line), AllProcesses, TaskOnly).Report()
	if len(report.Tails) != 1 || report.Tails[0].Lines[0] != line {
		t.Errorf("got the tails %v, want %q", report.Tails, line)
	}
}

// The secret is not consumed, and the report is complete.
func TestSecretIsPipeOrGone(t *testing.T) {
	const value = "kettle-4471"
	v := failedTask(t, "web", "no db7")
	path := addSecret(t, v)
	checkReport := func(state string) {
		if got := Explain(v, AllProcesses, TaskOnly).String(); !strings.Contains(got, "no db7") {
			t.Errorf("%s: got\n%s", state, got)
		}
	}
	checkReport("gone")
	must(t, syscall.Mkfifo(path, 0o600))
	checkReport("a pipe without a writer")

	pipe, err := syscall.Open(path, syscall.O_RDWR|syscall.O_NONBLOCK, 0)
	must(t, err)
	defer syscall.Close(pipe)
	_, err = syscall.Write(pipe, []byte(value))
	must(t, err)
	checkReport("a pipe with a value")
	if n, err := syscall.Read(pipe, make([]byte, 100)); n != len(value) {
		t.Errorf("the pipe has %d bytes (%v), want %d", n, err, len(value))
	}
}

// Otherwise a user could name one of root's files, log guesses, and see which of them root's report masks.
func TestSecretsOfAnotherUserAreNotRead(t *testing.T) {
	needs.Root(t)
	const guess, nobody = "kettle-4471", 65534
	v := failedTask(t, "web", guess)
	must(t, os.WriteFile(addSecret(t, v), []byte(guess), 0o600))
	if got := Explain(v, AllProcesses, TaskOnly).String(); strings.Contains(got, guess) {
		t.Fatalf("for root's own task, got\n%s", got)
	}
	must(t, os.Chown(string(v.Dir), nobody, nobody))
	if got := Explain(v, AllProcesses, TaskOnly).String(); !strings.Contains(got, guess) {
		t.Errorf("for another user's task, got\n%s", got)
	}
}
