package released

import (
	"fmt"
	"io/fs"
	"os"
	"slices"
)

// These directories of the last release have the tests that judge Dewar's programs from outside.
// test/cmd/lanes runs them against the tree's programs.
var (
	blackBoxDirs = []string{"cli", "observer/daemon", "test", "test/faults", "test/hosts", "test/images", "test/mesos", "test/scheduler"}

	// soakDirs have long measurements under load and random faults, which make check runs only in
	// the tree's version.
	soakDirs = []string{"test/chaos", "test/shares", "test/traffic"}
)

// SkipPattern matches the release's tests that check a budget, which the tree may raise, and not a
// behavior.
const SkipPattern = "^TestBinarySize$"

// ScriptRunner is the file that configures the CLI scripts.
const ScriptRunner = "cli/script_test.go"

// CheckDirs returns an error unless the module at root has tests in all blackBoxDirs and soakDirs.
func CheckDirs(root string) error {
	for _, dir := range slices.Concat(blackBoxDirs, soakDirs) {
		tests, err := fs.Glob(os.DirFS(root), dir+"/*_test.go")
		if err != nil {
			return err
		}
		if len(tests) == 0 {
			return fmt.Errorf("no tests in %s, which test/released/black_box.go lists", dir)
		}
	}
	return nil
}

// RunsTestsOf reports whether the release's tests in a directory of the module are to be run.
func RunsTestsOf(dir string) bool {
	isSoak := os.Getenv("DEWAR_SOAK") != ""
	return slices.Contains(blackBoxDirs, dir) || (isSoak && slices.Contains(soakDirs, dir))
}
