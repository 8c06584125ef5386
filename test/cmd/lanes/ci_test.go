package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCIRun(t *testing.T) {
	module := newModule(t, "")
	writeFile(t, filepath.Join(module, "p/p_test.go"), `package p

		import ("os"; "testing")

		type fakeNeeds struct{}

		var needs fakeNeeds

		func (fakeNeeds) User(t *testing.T)      { if os.Geteuid() == 0 { t.Skip() } }
		func (fakeNeeds) FullCheck(t *testing.T) { if os.Getenv("DEWAR_TEST_CI") == "1" { t.Skip("needs: make check") } }

		func TestCheap(t *testing.T)     {}
		func TestUser(t *testing.T)      { needs.User(t) }
		func TestExpensive(t *testing.T) { needs.FullCheck(t) }
		func TestReleases(t *testing.T)  { t.Run("1", needs.FullCheck); t.Run("2", needs.FullCheck) }
	`)
	file := filepath.Join(t.TempDir(), "summary")
	out := checkCommand(t, module, []string{"-ci", "-race=false", "-summary", file, "./p"}, 0,
		"lane root: 2 passed", "lane user: 1 passed, 0 failed, 0 skipped", "3 of 4 test functions ran")
	summary, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	const last = "  ./p: TestExpensive, TestReleases (in part)\n"
	if !strings.HasSuffix(string(summary), last) || !strings.HasSuffix(out, string(summary)) {
		t.Errorf("the output must end with the summary, and that with %q; output:\n%s\nsummary:\n%s", last, out, summary)
	}

	t.Setenv("DEWAR_TEST_CI", "1") // make check must be complete in any environment
	checkCommand(t, module, []string{"-race=false", "-lanes", "root", "./p"}, 0, "lane root: 5 passed")
}

func TestCIRunFailsLikeFullCheck(t *testing.T) {
	checkCommand(t, newModule(t, ""), []string{"-ci", "-race=false", "-run", "TestNowhere|TestFlaky"}, 1,
		"FAIL: m TestNowhere ran in no lane", "FAIL m TestFlaky (passed on rerun: flaky")
}
