package daemon

import (
	"encoding/json"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/program"
	"github.com/dewarhq/dewar/test/support/programs"
)

// The observer logs a warning about a variable, and exits with an error because its address is taken.
func TestLogSettings(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	run := func(settings string, env ...string) []string {
		file := filepath.Join(t.TempDir(), "observer.yaml")
		if err := os.WriteFile(file, []byte(settings), 0o600); err != nil {
			t.Fatal(err)
		}
		cmd := exec.Command(programs.Path(t, "dewar-observer"), "--config", file, "--root", t.TempDir(), "--listen", taken.Addr().String())
		cmd.Env = append(env, "DEWAR_LISTN=x")
		output, _ := cmd.CombinedOutput() // the exit status is checked
		if status := cmd.ProcessState.ExitCode(); status != program.ExitSystem {
			t.Fatalf("got exit status %d and output %s", status, output)
		}
		return strings.Split(strings.TrimSpace(string(output)), "\n")
	}
	const warning, failure = "ignoring unknown environment variable DEWAR_LISTN", "serve: listen tcp"
	if lines := run(""); len(lines) != 2 || !strings.HasPrefix(lines[0], "dewar-observer: "+warning) || !strings.HasPrefix(lines[1], "dewar-observer: "+failure) {
		t.Errorf("got %q by default, want the warning and the error as text", lines)
	}
	for _, lines := range [][]string{
		run("log-level: error\nlog-json: true\n"),
		run("log-level: debug\n", "DEWAR_LOG_LEVEL=error", "DEWAR_LOG_JSON=true"),
	} {
		var record struct{ Level, Msg string }
		err := json.Unmarshal([]byte(lines[0]), &record)
		if err != nil || len(lines) != 1 || record.Level != "ERROR" || !strings.HasPrefix(record.Msg, failure) {
			t.Errorf("got %q, want only the error as JSON", lines)
		}
	}
}
