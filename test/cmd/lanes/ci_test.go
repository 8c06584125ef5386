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
		"lane programs: 2 passed", "lane user: 1 passed, 0 failed, 0 skipped", "3 of 4 test functions ran")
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

func TestCIRunLeavesPackage(t *testing.T) {
	module := newModule(t, "")
	writeFile(t, filepath.Join(module, "needs/needs.go"), "package needs\n\ntype Package struct{ FullCheck bool }")
	writeFile(t, filepath.Join(module, "p/p_test.go"), `package p

		import ("testing"; "m/needs")

		var _ = needs.Package{FullCheck: true}

		func TestFails(t *testing.T) { t.Fail() }
	`)
	checkCommand(t, module, []string{"-ci", "-race=false", "./p"}, 0, "0 of 1 test functions ran", "  ./p: all\n")
	checkCommand(t, module, []string{"-race=false", "./p"}, 1, "FAIL m/p TestFails")
}

func TestCIRunFindsRacesOfPackagesWithGoroutines(t *testing.T) {
	const test = `package p

		import "testing"

		func TestRaces(t *testing.T) {
			var n int
			done := make(chan bool)
			go func() { n++; close(done) }()
			n++
			<-done
		}
	`
	for source, wantStatus := range map[string]int{
		"func f() {}":                                      0,
		"func f() { go f() }":                              1,
		`import "sync"; var _ sync.Once`:                   1,
		`import "time"; func f() { time.AfterFunc(0, f) }`: 1,
	} {
		module := newModule(t, "")
		writeFile(t, filepath.Join(module, "p/p_test.go"), test)
		writeFile(t, filepath.Join(module, "p/p.go"), "package p\n"+source)
		checkCommand(t, module, []string{"-ci", "./p"}, wantStatus)
		checkCommand(t, module, []string{"-lanes", "root", "./p"}, 1, "WARNING: DATA RACE")
	}
}

func TestCIRunFailsLikeFullCheck(t *testing.T) {
	checkCommand(t, newModule(t, ""), []string{"-ci", "-race=false", "-run", "TestNowhere|TestFlaky"}, 1,
		"FAIL: m TestNowhere ran in no lane", "FAIL m TestFlaky (passed on rerun: flaky")
}
