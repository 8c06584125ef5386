package main

import (
	"io"
	"maps"
	"os"
	"slices"
	"strings"
)

// fullCheckLanes are the lanes that make ci leaves to make check.
var fullCheckLanes = []string{releasedLane, "view-v1", "view-v2", "v1", "hybrid", "user-v2", "user-systemd"}

// narrowUserLane limits the lane to the tests that require an ordinary user, and to the smoke tests
// with all their subtests, which include the CLI scripts.
func (p *planner) narrowUserLane(l *lane) {
	packages, tests := selectAll(p.packages, func(t testDecl) bool { return t.user || t.smoke })
	l.packages = slices.DeleteFunc(l.packages, func(path string) bool { return !slices.Contains(packages, path) })
	l.run = runPattern(tests)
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
