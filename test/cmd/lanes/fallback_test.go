package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

func TestSkippedTestsRunInGuest(t *testing.T) {
	needs.Guest(t)
	module := newModule(t, "")
	if err := os.Symlink(programs.Path(t, "test/vm"), filepath.Join(module, "test/vm")); err != nil {
		t.Fatal(err)
	}
	writeFile(t, filepath.Join(module, "p/p_test.go"), `package p

		import ("os"; "testing")

		func inGuestWithV1(t *testing.T) {
			if _, err := os.Stat("/sys/fs/cgroup/memory/vm"); err != nil { t.Skip() }
		}

		func TestAnywhere(t *testing.T) {}
		func TestWhole(t *testing.T)    { inGuestWithV1(t) }
		func TestPart(t *testing.T)     { t.Run("v1 (a|b)", inGuestWithV1); t.Run("other", TestAnywhere) }
		func TestNowhere(t *testing.T)  { t.Skip("needs: a unicorn") }
	`)
	checkCommand(t, module, []string{"-race=false", "./p"}, 1,
		"lane fallback: 3 passed, 0 failed, 1 skipped", "FAIL: m/p TestNowhere ran in no lane", "3 of 4 test functions ran")
}
