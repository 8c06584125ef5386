package why

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// writeLogAt writes one stream of a run.
func writeLogAt(t *testing.T, v *taskdir.View, id task.RunID, stream, output string, at time.Time) {
	path := v.Dir.Logs(id) + "/" + stream
	must(t, os.MkdirAll(v.Dir.Logs(id), 0o700), os.WriteFile(path, []byte(output), 0o600), os.Chtimes(path, time.Time{}, at))
}

func TestQuoteTaskFindsErrorAboveLastLines(t *testing.T) {
	var shutdown string
	for _, pool := range "abcdefghijklm" {
		shutdown += fmt.Sprintf("INFO closing pool %c\n", pool)
	}
	for name, c := range map[string]struct {
		state          machine.RunState
		stderr, stdout string
	}{
		"exit status 0":      {state: machine.RunSuccess, stderr: shutdown + "bye\n"},
		"stdout outlasts it": {state: machine.RunFailed, stderr: shutdown, stdout: "bye\n"},
	} {
		v := failedTask(t, "web", "")
		v.State.Processes[0].History[0].State = c.state
		id := task.RunID{Process: "web"}
		writeLogAt(t, v, id, "stderr", "ERROR no db7\n"+c.stderr, time.Now().Add(-time.Minute))
		writeLogAt(t, v, id, "stdout", c.stdout, time.Now())
		if got := fmt.Sprint(QuoteTask(v, "web")); !strings.Contains(got, "ERROR no db7") {
			t.Errorf("%s: got %s, want the error", name, got)
		}
	}
}

func TestQuoteTaskKeepsCrashOfRestartedSibling(t *testing.T) {
	v := unhealthyTask(t)
	db := &v.State.Processes[1]
	db.History = append(db.History, db.History[0])
	db.History[0].State = machine.RunFailed
	db.History[1].Run = 1
	writeLogAt(t, v, task.RunID{Process: "db", Run: 1}, "stderr", "db is starting\n", time.Now().Add(time.Second))
	const want = "[private error of web private error of db db is starting]"
	if got := fmt.Sprint(QuoteTask(v, "web")); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
