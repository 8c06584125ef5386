package cluster

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
)

// TestCases runs the histories in testdata. It prints the log of one that fails, and with -v of all.
func TestCases(t *testing.T) {
	needs.Time(t)
	paths, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(paths) == 0 {
		t.Fatalf("no cases found: %v", err)
	}
	for _, path := range paths {
		t.Run(strings.TrimSuffix(filepath.Base(path), ".txt"), func(t *testing.T) {
			data, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			lines := parseHistory(string(data))
			if !statesOutcome(lines) { // it still runs, so that a newly saved failure shows its log
				t.Errorf("%s states no outcome; add an await or expect line (see testdata/README.md)", path)
			}
			result := runHistory(t, lines, historyOptions{})
			if result.failure != "" {
				t.Error(result.failure)
			}
			t.Logf("the log:\n%s", strings.Join(result.log, "\n"))
		})
	}
}

// parseHistory returns the lines of a history without indentation, comments and empty lines. It panics
// if one is invalid.
func parseHistory(text string) (lines []string) {
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if line != "" && !strings.HasPrefix(line, "#") {
			checkSyntax(line)
			lines = append(lines, line)
		}
	}
	return lines
}

// statesOutcome reports whether a history requires something to happen. The negative expectations are not
// enough, because they also hold if the history no longer reaches its situation.
func statesOutcome(lines []string) bool {
	return slices.ContainsFunc(lines, func(line string) bool {
		return strings.HasPrefix(line, "await ") || strings.HasPrefix(line, "expect ")
	})
}

func TestHistoryMustStateOutcome(t *testing.T) {
	for text, want := range map[string]bool{
		"dewar job kill www/prod/a": false,
		"never a/0 revision 2":      false,
		"spare a oldest":            false,
		"! expect FAILED":           false,
		"# await a/0 revision 1":    false,
		"await a/0 revision 1":      true,
		"expect 1 of 1 ready":       true,
	} {
		if got := statesOutcome(parseHistory(text)); got != want {
			t.Errorf("statesOutcome(%q) = %v, want %v", text, got, want)
		}
	}
}

// oneService starts the histories that test the expectations themselves.
const oneService = "cluster hosts=1\ndewar job create a {service: true}\nwait 1s\n"

func TestUnmetExpectations(t *testing.T) {
	needs.Time(t)
	tests := []struct{ name, lines, wantFailure string }{
		{"rejected command", "dewar update abort www/prod/a", "exit status 5"},
		{"accepted command", "! dewar job kill www/prod/a", "succeeded, but must fail"},
		{"rejected request", "request POST /v1/jobs/www/prod/b/cron/deschedule", "not found"},
		{"no advice", "advise a", "advises no command"},
		{"no such task", "hang a/1", "has no task"},
		{"no such host", "crash host2", "does not exist"},
		{"no such node", "kill follower for 3s", "no such node"},
		{"missing text", "expect created for nobody", "the last command printed"},
		{"unwanted text", "! expect created", "succeeded, but must fail"},
		{"events out of order", "await a/0 revision 1 READY\nawait a/0 revision 1 PENDING", "no such event"},
		{"event before the last fault", "add-host\nawait a/0 revision 1 READY", "no such event"},
		{"late event", "crash host1\nawait within=1m a/0 revision 1 LOST", "no such event within 1m0s"},
		{"early event", "crash host1\n! await within=5m a/0 revision 1 LOST", "succeeded, but must fail"},
		{"forbidden event", "never a/* KILLED\ndewar job kill www/prod/a", "never a/* KILLED"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			result := runHistory(t, parseHistory(oneService+tt.lines), historyOptions{})
			if !strings.Contains(result.failure, tt.wantFailure) {
				t.Errorf("got the failure %q, want %q", result.failure, tt.wantFailure)
			}
		})
	}
}

// The generator's lines may fail. A printed history marks them, so that it can be saved as it is.
func TestGeneratedHistoryCanBeSaved(t *testing.T) {
	needs.Time(t)
	lines := parseHistory(oneService + "dewar update abort www/prod/a\nhang a/1\ndewar job kill www/prod/a")
	generated := runHistory(t, lines, historyOptions{generated: true})
	saved := runHistory(t, parseHistory(strings.Join(generated.lines, "\n")), historyOptions{})
	if generated.failure != "" || saved.failure != "" {
		t.Errorf("got the failure %q, and %q after saving the history as %q", generated.failure, saved.failure, generated.lines)
	}
}
