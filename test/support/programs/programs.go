// Package programs provides Dewar's programs to tests, as a user would install them: static,
// stripped, in one directory.
//
// It uses the directory in DEWAR_BIN if that is set. Otherwise it builds the programs into a
// cache in the temporary directory, keyed by the contents of their source files, so that all
// test binaries share one build.
package programs

import (
	"os"
	"os/signal"
	"path/filepath"
	"sync"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
)

// Locate returns the directory of the programs, building them if necessary. It is for code
// that runs outside a test.
func Locate() (string, error) {
	if dir := os.Getenv("DEWAR_BIN"); dir != "" {
		return dir, nil
	}
	return buildOnce()
}

var buildOnce = sync.OnceValues(func() (string, error) {
	root, err := moduleRoot()
	if err != nil {
		return "", err
	}
	targets := currentTargets()
	key, err := sourceKey(root, targets)
	if err != nil {
		return "", err
	}
	return treeBuilds.get(key, func(dir string) error { return buildAll(root, dir, targets) })
})

// Dir returns the directory of the programs. In a short run it may skip tb; see needs.Programs.
func Dir(tb testing.TB) string {
	tb.Helper()
	needs.Programs(tb)
	if signal.Ignored(syscall.SIGHUP) { // the tests run under nohup, which the programs must not inherit
		signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
	}
	dir, err := Locate()
	if err != nil {
		tb.Fatal(err)
	}
	return dir
}

// WithCrashPoints is like Dir, but the programs kill themselves at the crash point that
// DEWAR_CRASH_AT selects.
func WithCrashPoints(tb testing.TB) string {
	tb.Helper()
	return filepath.Join(Dir(tb), "crashpoints")
}

// Path returns the path of one program.
func Path(tb testing.TB, name string) string {
	tb.Helper()
	return filepath.Join(Dir(tb), name)
}
