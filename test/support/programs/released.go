package programs

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
)

// Release is a released version with which Dewar must stay compatible.
type Release struct {
	Commit    string
	LogFormat int // the newest format of the scheduler's log that it supports
}

// Releases lists all releases, oldest first.
var Releases = []Release{
	{Commit: "4b318407001240aefdc514ba1c4d23dad2f7c17b", LogFormat: 1},
	{Commit: "0c739e7db14cb98ce55c500f7642cdb159b78e1f", LogFormat: 2},
	{Commit: "ae750d3311b5fe2e3f9b4e47e98180991175dad9", LogFormat: 3},
	{Commit: "ae190f74b677c51733927e7b0d3c685db644c31b", LogFormat: 4},
	{Commit: "9c8c32c697a23b828d0b783416d4c471c1f0e7c5", LogFormat: 5},
	{Commit: "74cb172d30dcfc07c8b80100dde4fdde006c8aa0", LogFormat: 6},
	{Commit: "6c57ece46f9e01e7f36cba6867dfd578904d9914", LogFormat: 7},
	{Commit: "564924332ace6b4ae061634e8d9f9fe9e7e60694", LogFormat: 8},
	{Commit: "45373dc5bc6e2e90e42f209b451a514ea1d2c2f4", LogFormat: 8},
	{Commit: "bb1ce0670fd08a7970413332a6e96664ec3ec1f5", LogFormat: 8},
	{Commit: "e3f16e118609de608eab167c277ca5f9508534ca", LogFormat: 9},
	{Commit: "8eb626d2ca6b3dc2a1eb48662cc16165bc2d5c2b", LogFormat: 9},
	{Commit: "09304f3474dcd8ae041a7f92c5cae7fcbeb4c9cb", LogFormat: 9},
	{Commit: "320d7daf22a6be87dad7c2bde822cd1305989953", LogFormat: 10},
	{Commit: "4a1cf9788b11f37e8fecfc5456555484e538f626", LogFormat: 11},
	{Commit: "a6a3793ceb57187137ce87d94889572d8d624823", LogFormat: 12},
}

// LastRelease returns the newest release.
func LastRelease() Release { return Releases[len(Releases)-1] }

// Version returns release 0.minor.
func Version(minor int) Release { return Releases[minor-1] }

// String returns the abbreviated commit.
func (r Release) String() string { return r.Commit[:7] }

// Dir returns a directory with the release's dewar, scheduler, observer, executor and shim.
func (r Release) Dir(tb testing.TB) string {
	tb.Helper()
	return r.provide(tb, "dewar", "dewar-scheduler", "dewar-observer", "dewar-executor", "dewar-shim")
}

// AllPrograms is like Dir, but the directory has every program that this host can build.
func (r Release) AllPrograms(tb testing.TB) string {
	tb.Helper()
	return r.provide(tb, "...", containerProgram)
}

// Program returns the path of one of the programs in Dir.
func (r Release) Program(tb testing.TB, name string) string {
	tb.Helper()
	return filepath.Join(r.Dir(tb), name)
}

// provide returns a directory with the named programs: $DEWAR_RELEASED/COMMIT if that exists,
// or else a cached build from the repository's history.
func (r Release) provide(tb testing.TB, names ...string) string {
	tb.Helper()
	r.requireTime(tb)
	if base := os.Getenv("DEWAR_RELEASED"); base != "" {
		dir := filepath.Join(base, r.String())
		if _, err := os.Stat(dir); err == nil {
			return dir
		}
	}
	r.requireHistory(tb)
	key := strings.Join(append([]string{r.String(), toolchain}, names...), "_")
	dir, err := releaseBuilds.get(key, func(dir string) error { return buildAll(r.Source(tb), dir, r.targets(names)) })
	if err != nil {
		tb.Fatalf("build release %s: %v", r, err)
	}
	return dir
}

// containerProgram is the only program that requires cgo, so the name "..." does not include it.
const containerProgram = "dewar-container"

// targets returns the builds of the named programs.
func (r Release) targets(names []string) []target {
	var targets []target
	pure := target{version: r.String(), tags: pureTags}
	for _, name := range names {
		if name == containerProgram {
			targets = appendContainer(targets, r.String())
		} else {
			pure.packages = append(pure.packages, "./cmd/"+name)
		}
	}
	return append(targets, pure)
}

// requireTime skips the test in a run that has no time to compile the release. make ci has time
// only for the last one.
func (r Release) requireTime(tb testing.TB) {
	tb.Helper()
	needs.Time(tb)
	if r != LastRelease() {
		needs.FullCheck(tb)
	}
}

// requireHistory skips the test unless the release can be built from this clone.
func (r Release) requireHistory(tb testing.TB) {
	tb.Helper()
	needs.Program(tb, "git")
	needs.Go(tb)
	if err := r.CheckHistory(); err != nil {
		tb.Skip(err)
	}
}

// CheckHistory returns an error unless the working directory is in a clone that has the release.
func (r Release) CheckHistory() error {
	if exec.Command("git", "cat-file", "-e", r.Commit).Run() != nil {
		return fmt.Errorf("this clone does not have release %s; run git fetch --unshallow", r)
	}
	return nil
}

// Source returns a directory with the release's source, from the repository's history. It
// skips the test if the clone does not have the commit.
func (r Release) Source(tb testing.TB) string {
	tb.Helper()
	r.requireTime(tb)
	r.requireHistory(tb)
	source := tb.TempDir()
	if err := r.Extract(source); err != nil {
		tb.Fatal(err)
	}
	return source
}

// Extract writes the release's source into an existing directory.
func (r Release) Extract(dir string) error {
	const extract = `git -C "$(git rev-parse --show-toplevel)" archive "$0" | tar x -C "$1"`
	if out, err := exec.Command("sh", "-c", extract, r.Commit, dir).CombinedOutput(); err != nil {
		return fmt.Errorf("extract the source of release %s: %w\n%s", r, err, out)
	}
	return nil
}
