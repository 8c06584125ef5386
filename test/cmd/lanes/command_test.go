package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
)

// newModule creates a module with the tests in testdata, in a directory that only its owner
// can read.
func newModule(t *testing.T, flaky string) string {
	t.Helper()
	needs.Root(t)
	needs.Go(t)
	needs.Time(t)
	source, err := os.ReadFile("testdata/m_test.go")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, "go.mod"), "module m\n\ngo 1.26\n")
	writeFile(t, filepath.Join(dir, "m_test.go"), string(source))
	writeFile(t, filepath.Join(dir, flakyFile), flaky)
	return dir
}

// checkCommand runs the lanes command in module, checks its exit status and output, and
// returns the output.
func checkCommand(t *testing.T, module string, args []string, wantStatus int, wantOutput ...string) string {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(self, args...)
	cmd.Dir = module
	cmd.Env = append(os.Environ(), "LANES_IS_MAIN=1", "DEWAR_BIN="+module, "DEWAR_TEST_STRICT=")
	out, err := cmd.CombinedOutput()
	if got := cmd.ProcessState.ExitCode(); got != wantStatus {
		t.Errorf("lanes %s: got exit status %d (%v), want %d\n%s", args, got, err, wantStatus, out)
	}
	for _, want := range wantOutput {
		if !strings.Contains(string(out), want) {
			t.Errorf("lanes %s: output lacks %q:\n%s", args, want, out)
		}
	}
	return string(out)
}

func TestCommandRunsBothUsers(t *testing.T) {
	module := newModule(t, "")
	checkCommand(t, module, []string{"-race=false", "-run", "TestRoot|TestUser"}, 0,
		"\nok  \tm\t", "\t[root]\n", "\t[user]\n", "the guest lanes did not run: ",
		"lane root: 1 passed, 0 failed, 1 skipped", "lane user: 1 passed, 0 failed, 1 skipped")
	checkCommand(t, module, []string{"-race=false", "-run", "TestNowhere"}, 1,
		"FAIL: m TestNowhere ran in no lane: needs: a unicorn")
}

func TestShortRun(t *testing.T) {
	module := newModule(t, "")
	const source = `package p

		import "testing"

		var needs = struct{ QuickTests func() }{func() {}}
		var programs = struct{ Dir func() }{func() {}}

		func TestQuick(t *testing.T) { programs.Dir() }
		func TestSlow(t *testing.T)  { if testing.Short() { t.Skip() } }
	`
	writeFile(t, filepath.Join(module, "other/sub/p_test.go"), source)
	writeFile(t, filepath.Join(module, "quick/p_test.go"), source+"func TestMain(m *testing.M) { needs.QuickTests(); m.Run() }")
	if out := checkCommand(t, module, []string{"-list-omitted", "./quick", "./other/sub"}, 0); out != "m/other/sub\n" {
		t.Errorf("omitted packages = %q, want m/other/sub", out)
	}
	for range 2 {
		out := checkCommand(t, module, []string{"-short", "./quick", "./other/sub"}, 0,
			"lane quick: 1 passed, 0 failed, 1 skipped", "left to make check",
			"other/...          2 of   2 tests", "quick/...          1 of   2 tests")
		if strings.Contains(out, "(cached)") {
			t.Errorf("a result was reused, although the programs may have changed:\n%s", out)
		}
	}
}

// Except for TestFails, the module's tests fail only in their first run.
func TestCommandRetries(t *testing.T) {
	tests := []struct {
		test   string
		listed bool
		status int
		rerun  bool
		want   string
	}{
		{"TestFlaky", true, 0, true, "FLAKY: m TestFlaky passed on rerun and is listed in test/flaky.txt: some reason"},
		{"TestFlaky", false, 1, true, "FAIL m TestFlaky (passed on rerun: flaky"},
		{"TestFails", true, 1, true, "lane root: FAIL m TestFails\n"},
		{"TestPanics", true, 1, false, "never rerun"},
		{"TestHangs", true, 1, false, "never rerun"},
		{"TestLogsPanicOfChild", true, 1, false, "never rerun"},
		{"TestRaces", true, 1, false, "WARNING: DATA RACE"},
		{"TestIgnoresRaceInChild", true, 1, false, "WARNING: DATA RACE"},
	}
	for _, tt := range tests {
		t.Run(tt.test, func(t *testing.T) {
			flaky := "# comment\n\n"
			if tt.listed {
				flaky += ". " + tt.test + " some reason\n"
			}
			args := []string{"-lanes", "root", "-run", "^" + tt.test + "$"}
			if tt.test == "TestHangs" {
				args = append(args, "-timeout", "100ms")
			}
			out := checkCommand(t, newModule(t, flaky), args, tt.status, tt.want)
			if got := strings.Contains(out, "rerunning"); got != tt.rerun {
				t.Errorf("rerun = %v, want %v\n%s", got, tt.rerun, out)
			}
		})
	}
}

func TestCommandRejectsBadFlakyList(t *testing.T) {
	checkCommand(t, newModule(t, ". TestGone a reason\n"), nil, exitInternal, "test/flaky.txt:1: . has no test TestGone")
	checkCommand(t, newModule(t, "\n. TestFlaky\n"), nil, exitInternal, "test/flaky.txt:2: expected a directory, a test and a reason")
}
