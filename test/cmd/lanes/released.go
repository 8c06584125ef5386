package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/dewarhq/dewar/test/released"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

// releasedLane runs the last release's tests against the tree's programs. A change that breaks a
// released behavior passes the other lanes if it also edits the test's expectation.
const releasedLane = "released"

// releasedLanes returns that lane, unless it was not requested or the clone lacks the release.
func (p *planner) releasedLanes() ([]*lane, error) {
	if !p.opts.wants(releasedLane) {
		return nil, nil
	}
	release := programs.LastRelease()
	if err := release.CheckHistory(); err != nil {
		if needs.Strict() {
			return nil, err
		}
		printf(os.Stdout, "the lane %s cannot run: %v\n", releasedLane, err)
		return nil, nil
	}
	source := filepath.Join(p.workDir, "release")
	if err := os.Mkdir(source, 0o755); err != nil {
		return nil, err
	}
	if err := release.Extract(source); err != nil {
		return nil, err
	}
	return p.releasedLanesIn(source, release)
}

// releasedLanesIn is like releasedLanes, for a release that has been extracted into source.
func (p *planner) releasedLanesIn(source string, release programs.Release) ([]*lane, error) {
	if err := released.CheckDirs(source); err != nil {
		return nil, fmt.Errorf("release %s: %w", release, err)
	}
	// The lane selects from the tree's packages, so it would skip a suite that the tree has moved.
	if err := released.CheckDirs(p.tree); err != nil {
		return nil, fmt.Errorf("work tree: %w", err)
	}
	differences, err := released.LoadDifferences(p.tree)
	if err != nil {
		return nil, err
	}
	module, err := goTool(source, "list", "-m")
	if err != nil {
		return nil, err
	}
	prefix := strings.TrimSpace(module) + "/"
	l := p.hostLane(releasedLane, "the tests of "+release.String(), func(pkg *testPackage) bool {
		return released.RunsTestsOf(strings.TrimPrefix(pkg.ImportPath, prefix))
	})
	l.tree = source
	l.env = append(l.env, "DEWAR_RELEASED=") // without that and Git, the tests that run still older releases skip
	l.skip = released.SkipPattern
	l.secondary = true
	l.accept = func(t testID, output string) bool {
		return differences.Accept(strings.TrimPrefix(t.String(), prefix), output)
	}
	if err := differences.Apply(source); err != nil {
		return nil, err
	}
	return p.filter(l), nil
}
