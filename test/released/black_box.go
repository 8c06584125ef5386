package released

import (
	"os"
	"slices"
)

// These directories have the tests that judge Dewar's programs from outside. test/cmd/lanes runs the
// last release's version of them against the tree's programs.
var (
	blackBoxDirs = []string{"cli", "observer/daemon", "test", "test/faults", "test/hosts", "test/images", "test/mesos", "test/scheduler"}

	// soakDirs have long measurements under load and random faults, which make check runs only in
	// the tree's version.
	soakDirs = []string{"test/chaos", "test/shares", "test/traffic"}
)

// ScriptRunner is the file that configures the CLI scripts.
const ScriptRunner = "cli/script_test.go"

// RunsTestsOf reports whether the release's tests in a directory of the module are to be run.
func RunsTestsOf(dir string) bool {
	isSoak := os.Getenv("DEWAR_SOAK") != ""
	return slices.Contains(blackBoxDirs, dir) || (isSoak && slices.Contains(soakDirs, dir))
}
