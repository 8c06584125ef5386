package main

import (
	"io"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/test/released"
)

// fullCheckLanes are the lanes that make ci leaves to make check.
var fullCheckLanes = []string{"view-v1", "view-v2", "v1", "hybrid", "user-v2", "user-systemd"}

// narrowUserLane limits the lane to the tests that require an ordinary user, and to the smoke tests
// with all their subtests, which include the CLI scripts.
func (p *planner) narrowUserLane(l *lane) {
	packages, tests := selectAll(p.packages, func(t testDecl) bool { return t.user || t.smoke })
	l.packages = slices.DeleteFunc(l.packages, func(path string) bool { return !slices.Contains(packages, path) })
	l.run = runPattern(tests)
}

// narrowReleasedLane limits the lane to the release's tests that may differ from the tree's, except
// those that the tree leaves to make check. prefix is the common start of the import paths.
func (p *planner) narrowReleasedLane(l *lane, prefix string) error {
	var packages []string
	var tests []testDecl
	for _, pkg := range p.packages {
		if !slices.Contains(l.packages, pkg.ImportPath) {
			continue
		}
		distinct, err := released.DistinctTests(l.tree, p.tree, strings.TrimPrefix(pkg.ImportPath, prefix))
		if err != nil {
			return err
		}
		for _, old := range distinct {
			isLeft := func(t testDecl) bool { return t.name == old.Name && t.fullCheck }
			if !slices.ContainsFunc(pkg.declared.tests, isLeft) {
				packages = append(packages, pkg.ImportPath)
				tests = append(tests, testDecl{name: old.Name, subtests: old.Subtests})
			}
		}
	}
	l.packages = slices.Compact(packages)
	l.run = subtestPattern(tests)
	return nil
}

// reportLeftToFullCheck prints what make ci has omitted.
func reportLeftToFullCheck(w io.Writer, tree string, packages []*testPackage, lanes []results) {
	printf(w, "left to make check:\n")
	printf(w, "  lanes %s\n", strings.Join(fullCheckLanes, ", "))
	if os.Geteuid() == 0 {
		printf(w, "  lane %s: all but the smoke tests, the CLI scripts and the tests that require an ordinary user\n", userLane)
	} else {
		printf(w, "  all that requires root, including the guests and make readme\n")
	}
	printf(w, "  lane %s: the tests that equal the tree's\n", releasedLane)
	printf(w, "  lane %s: the pages that TestLogin follows as root\n", installLane) // skipped inside its guest
	names := map[string][]string{}                                                  // by import path
	for _, t := range slices.SortedFunc(maps.Keys(skippedEverywhere(lanes)), testID.compare) {
		name := t.function().Name
		if name != t.Name {
			name += " (in part)"
		}
		names[t.Package] = append(names[t.Package], name)
	}
	for _, pkg := range packages {
		if left := slices.Compact(names[pkg.ImportPath]); len(left) > 0 {
			printf(w, "  %s: %s\n", "."+strings.TrimPrefix(pkg.Dir, tree), strings.Join(left, ", "))
		}
	}
}
