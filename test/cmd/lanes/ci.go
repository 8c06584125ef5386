package main

import (
	"io"
	"maps"
	"os"
	"slices"
	"strings"
)

// fullCheckLanes are the lanes that make ci leaves to make check.
var fullCheckLanes = []string{releasedLane, "view-v1", "view-v2", "v1", "hybrid", "user-v2", "user-systemd", installLane}

// leavePackages moves the packages that are declared as FullCheck from p.packages to p.left.
func (p *planner) leavePackages() {
	all := p.packages
	p.packages = nil
	for _, pkg := range all {
		if pkg.declared.FullCheck {
			p.left = append(p.left, pkg)
		} else {
			p.packages = append(p.packages, pkg)
		}
	}
}

// narrowUserLane limits the lane to the tests that require an ordinary user, and to the smoke tests
// with all their subtests, which include the CLI scripts.
func (p *planner) narrowUserLane(l *lane) {
	packages, tests := selectAll(p.packages, func(t testDecl) bool { return t.user || t.smoke })
	l.packages = slices.DeleteFunc(l.packages, func(path string) bool { return !slices.Contains(packages, path) })
	l.run = runPattern(tests)
}

// reportLeftToFullCheck prints what make ci has omitted.
func (p *planner) reportLeftToFullCheck(w io.Writer, lanes []results) {
	printf(w, "left to make check:\n")
	printf(w, "  lanes %s\n", strings.Join(fullCheckLanes, ", "))
	if os.Geteuid() == 0 {
		printf(w, "  lane %s: all but the smoke tests, and the tests and CLI scripts that are about an ordinary user\n", userLane)
	} else {
		printf(w, "  all that requires root, including the guests and make readme\n")
	}
	printf(w, "  the race detector for packages without goroutines\n")
	for _, pkg := range p.left {
		printf(w, "  %s: all\n", p.relativeDir(pkg))
	}
	names := map[string][]string{} // by import path
	for _, t := range slices.SortedFunc(maps.Keys(skippedEverywhere(lanes)), testID.compare) {
		name := t.function().Name
		if name != t.Name {
			name += " (in part)"
		}
		names[t.Package] = append(names[t.Package], name)
	}
	for _, pkg := range p.packages {
		if left := slices.Compact(names[pkg.ImportPath]); len(left) > 0 {
			printf(w, "  %s: %s\n", p.relativeDir(pkg), strings.Join(left, ", "))
		}
	}
}

// relativeDir returns the directory of a package as an argument for go test in the module's root.
func (p *planner) relativeDir(pkg *testPackage) string {
	return "." + strings.TrimPrefix(pkg.Dir, p.tree)
}
