package supervisor

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/task/logscan"
)

// realCrash is a file in testdata/crashes.
type realCrash struct{ name, message, output string }

func readCrashes(t *testing.T) (crashes []realCrash) {
	t.Helper()
	paths, err := filepath.Glob("testdata/crashes/*.txt")
	if err != nil || len(paths) == 0 {
		t.Fatalf("found no crashes: %v", err)
	}
	for _, path := range paths {
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		header, output, _ := strings.Cut(string(data), "\n---\n")
		_, message, _ := strings.Cut(header, "\n")
		crashes = append(crashes, realCrash{name: filepath.Base(path), message: message, output: output})
	}
	return crashes
}

// displayedCause returns what the views quote from a run, after it has passed through a health summary.
func displayedCause(t *testing.T, run machine.Run, exit string) string {
	t.Helper()
	failure := health.Failure{Process: "web", Exit: exit, Output: run.ErrorMessage()}
	summary, err := health.Decode(health.Summary{LastFailure: failure.Handle()}.Encode())
	if err != nil {
		t.Fatal(err)
	}
	return summary.LastFailure.Value().QuoteOutput()
}

const (
	crashExit = "exited with status 1"
	checkExit = "exited with status 0: check web/up is unhealthy: 3 consecutive failures"
)

// A crash's own message also wins over an error that the program has logged before.
func TestCauseOfRealCrashes(t *testing.T) {
	for _, c := range readCrashes(t) {
		for _, start := range []string{"starting\n", "FATAL no huge pages\nINFO starting\n"} {
			run := machine.Run{Tail: excerptOfExited(start+c.output, 0)}
			if got, want := displayedCause(t, run, crashExit), `"`+c.message+`"`; got != want {
				t.Errorf("%s after %q: got %s, want %s", c.name, start, got, want)
			}
		}
	}
}

func TestCauseOfRealCrashesInJSON(t *testing.T) {
	for _, c := range readCrashes(t) {
		line, err := json.Marshal(map[string]string{"level": "error", "msg": "no start", "exception": c.output})
		if err != nil {
			t.Fatal(err)
		}
		run := machine.Run{Tail: excerptOfExited(string(line), 0)}
		message := strings.Join(strings.Fields(c.message), " ")
		if got, want := displayedCause(t, run, crashExit), `"no start: `+message+`"`; got != want {
			t.Errorf("%s: got %s, want %s", c.name, got, want)
		}
	}
}

func TestCauseOfRealServers(t *testing.T) {
	paths, err := filepath.Glob("testdata/servers/*.txt")
	if err != nil || len(paths) == 0 {
		t.Fatalf("found no servers: %v", err)
	}
	for _, path := range paths {
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		header, output, _ := strings.Cut(string(data), "\n--- stdout\n")
		_, want, _ := strings.Cut(header, "\n")
		stdout, stderr, _ := strings.Cut(output, "--- stderr\n")
		run := machine.Run{Tail: excerptOfExited(stderr, 0), StdoutTail: excerptOfExited(stdout, 0)}
		if got := displayedCause(t, run, crashExit); got != `"`+want+`"` {
			t.Errorf("%s: got %s, want %q", path, got, want)
		}
	}
}

// Before OTP 26, the virtual machine repeats the error on both streams, at any length.
func TestCauseOfOlderElixirRelease(t *testing.T) {
	const message = "** (MatchError) no match of right hand side value: {:error, :econnrefused}"
	term := "{application_start_failure,mailer," + strings.Repeat("{gen_server,init_it,2},", 200) + "}"
	notice := "Kernel pid terminated (application_controller) (" + term[:100] + ")"
	stdout := "[notice] Application mailer exited\n    ** (EXIT) an exception was raised:\n        " + message + "\n" +
		strings.Repeat("            (stdlib 4.2) gen_server.erl:851: :gen_server.init_it/2\n", 6) +
		`{"Kernel pid terminated",application_controller,"` + term + `"}`
	run := machine.Run{Tail: excerptOfExited(notice+"\n\nCrash dump is being written to: erl_crash.dump...done", 0)}
	if got := displayedCause(t, run, crashExit); got != `"`+notice+`"` {
		t.Errorf("without a message: got %s, want the notice", got)
	}
	run.StdoutTail = excerptOfExited(stdout, 0)
	if got := displayedCause(t, run, crashExit); got != `"`+message+`"` {
		t.Errorf("got %s, want %q", got, message)
	}
}

// The crash of a worker does not displace the cause of a later exit, in whichever format that is.
func TestEarlierCrashIsNotTheCause(t *testing.T) {
	crashes := readCrashes(t)
	later := append(crashes, realCrash{name: "a plain line", message: "no license", output: "no license\n"})
	for _, worker := range crashes {
		for _, c := range later {
			run := machine.Run{Tail: excerptOfExited(worker.output+strings.Repeat("served\n", logscan.TailLines)+c.output, 0)}
			if got, want := displayedCause(t, run, crashExit), `"`+c.message+`"`; got != want {
				t.Errorf("%s after %s: got %s, want %s", c.name, worker.name, got, want)
			}
		}
	}
}

// A JSON log line can still be decoded after every cut on its way to a view.
func TestCauseInLongJSONLine(t *testing.T) {
	const want = "opening the store failed: cannot reach db7"
	for _, size := range []int{0, 200, 500, 5000} {
		padding := strings.Repeat("x", size)
		fatal := `{"level":"fatal","caller":"` + padding + `","msg":"opening the store failed","error":"cannot reach db7","stack":"` + padding + `"}`
		bye := strings.Repeat(`{"level":"info","caller":"`+padding+`","msg":"bye"}`+"\n", logscan.TailLines)
		crashed := machine.Run{Tail: excerptOfKilled(bye+fatal, 0)}
		stopped := machine.Run{Tail: storedExcerpt(logscan.Run{StopSignal: time.Now()}, fatal+"\n"+bye, 0)}
		for _, stdout := range []string{"", "ready"} {
			crashed.StdoutTail = stdout
			stopped.StdoutTail = stdout
			for name, got := range map[string]string{
				"crashed":       displayedCause(t, crashed, crashExit),
				"stopped":       displayedCause(t, stopped, checkExit),
				"final message": health.Reword(strings.Join(crashed.QuoteOutput(), "; ")),
				"update":        health.Reword("process web " + checkExit + health.OutputLabel + stopped.ErrorMessage() + " (on a1)"),
			} {
				if !strings.Contains(got, want) || strings.Contains(got, "{") {
					t.Errorf("%s, fields of %d bytes, stdout %q: got %s, want %s", name, size, stdout, got, want)
				}
			}
		}
		if stored := crashed.ErrorMessage(); !strings.Contains(stored, `"level":"fatal"`) {
			t.Errorf("fields of %d bytes: stored %s, want JSON with the level, which older releases look for", size, stored)
		}
	}
}
