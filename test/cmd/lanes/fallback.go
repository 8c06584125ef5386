package main

import (
	"regexp"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/test/support/needs"
)

// fallbackGuest runs the tests that every other lane has skipped. A host without cgroup v1 skips
// some in a helper or in one subtest, where no declaration could select a guest.
var fallbackGuest = guest{lane: "fallback", vmFlags: []string{"-c", "hybrid", "-quota"}}

// fallbackLanes returns the lane of fallbackGuest, unless it has no tests or cannot run.
func (p *planner) fallbackLanes(finished []results, missing missingLanes) ([]*lane, error) {
	if missing.partial || missing.guests != nil {
		return nil, nil
	}
	patterns := map[string][]string{} // by import path
	for t, reasons := range skippedEverywhere(finished) {
		if !slices.Contains(reasons, needs.ReasonFullCheck) {
			patterns[t.Package] = append(patterns[t.Package], matchPath(t.Name))
		}
	}
	var binaries []testBinary
	for _, pkg := range p.packages {
		if alternatives := patterns[pkg.ImportPath]; len(alternatives) > 0 {
			slices.Sort(alternatives)
			binaries = append(binaries, p.guestBinary(pkg, p.tree, strings.Join(alternatives, "|")))
		}
	}
	if len(binaries) == 0 {
		return nil, nil
	}
	l, err := p.guestLane(fallbackGuest, p.tree, binaries)
	if err != nil {
		return nil, err
	}
	return []*lane{l}, nil
}

// matchPath returns a pattern for go test -run that matches one test or subtest.
func matchPath(name string) string {
	return "^" + strings.ReplaceAll(regexp.QuoteMeta(name), "/", "$/^") + "$"
}
