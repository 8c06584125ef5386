package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/test/support/needs"
)

// missingLanes records which lanes did not run. A test that needs one of them may be skipped.
type missingLanes struct {
	root    bool
	guests  error // why guests are unavailable
	partial bool  // only some lanes or tests were requested, so any test may be skipped
}

// excuse returns the first of a test's skip reasons that a missing lane explains, or "".
func (m missingLanes) excuse(reasons []string) string {
	for _, reason := range reasons {
		// Besides needs.Root, tests skip when they fail to create a cgroup, a mount or a namespace.
		if m.root && !strings.HasPrefix(reason, needs.ReasonMissing) {
			return reason
		}
		needsGuest := strings.HasPrefix(reason, needs.ReasonKernel) || strings.HasPrefix(reason, needs.ReasonGuest)
		if m.guests != nil && needsGuest {
			return reason
		}
	}
	return ""
}

// report prints the results, and reports whether all lanes succeeded and every test ran in one.
func report(w io.Writer, lanes []results, missing missingLanes, flaky flakyList) bool {
	ok := true
	for _, r := range lanes {
		printf(w, "lane %s: %d passed, %d failed, %d skipped; %s\n", r.Lane, r.count(passed), r.count(failed), r.count(skipped), r.describeTime())
		for _, t := range r.PassedOnRerun {
			if r.Lane == releasedLane {
				printf(w, "lane %s: FLAKY: %s passed on rerun\n", r.Lane, t)
			} else if flaky[t] != "" {
				printf(w, "lane %s: FLAKY: %s passed on rerun and is listed in %s: %s\n", r.Lane, t, flakyFile, flaky[t])
			}
		}
		for _, problem := range r.problems(flaky) {
			printf(w, "lane %s: FAIL %s\n", r.Lane, problem)
			ok = false
		}
	}
	if missing.root {
		printf(w, "the root lanes did not run: they require root\n")
	}
	if missing.guests != nil {
		printf(w, "the guest lanes did not run: %v\n", missing.guests)
	}
	if missing.partial {
		return ok
	}
	reasons := skippedEverywhere(lanes)
	for _, t := range slices.SortedFunc(maps.Keys(reasons), testID.compare) {
		if slices.Contains(reasons[t], needs.ReasonFullCheck) {
			continue // reportLeftToFullCheck lists it
		}
		if excuse := missing.excuse(reasons[t]); excuse != "" {
			printf(w, "not run: %s (%s)\n", t, excuse)
			continue
		}
		printf(w, "FAIL: %s ran in no lane: %s\n", t, strings.Join(reasons[t], "; "))
		ok = false
	}
	return ok
}

// reportTotal prints how many of the test functions in the source have run.
func reportTotal(w io.Writer, packages []*testPackage, lanes []results) {
	var ran, total int
	for _, pkg := range packages {
		for _, t := range pkg.declared.tests {
			total++
			if ranInAny(lanes, testID{pkg.ImportPath, t.name}) {
				ran++
			}
		}
	}
	printf(w, "%d of %d test functions ran in at least one lane\n", ran, total)
}

// reportOmitted prints, for each top-level directory of tree, how many test functions a short run
// has left to make check. These include the smoke tests that run only some of their subtests.
func reportOmitted(w io.Writer, tree string, packages []*testPackage, lanes []results) {
	total := map[string]int{}
	omitted := map[string]int{}
	for _, pkg := range packages {
		dir, _, _ := strings.Cut(strings.TrimPrefix(pkg.Dir, tree+"/"), "/")
		dir = cmp.Or(dir, ".")
		for _, t := range pkg.declared.tests {
			total[dir]++
			if len(t.subtests) > 0 || !ranInAny(lanes, testID{pkg.ImportPath, t.name}) {
				omitted[dir]++
			}
		}
	}
	if len(omitted) == 0 {
		return
	}
	printf(w, "left to make check (slow and end-to-end tests, and those that require another user, kernel or program):\n")
	for _, dir := range slices.Sorted(maps.Keys(omitted)) {
		printf(w, "  %-16s %3d of %3d tests\n", dir+"/...", omitted[dir], total[dir])
	}
}

// ranInAny reports whether the tree's version of t passed or failed in at least one lane.
func ranInAny(lanes []results, t testID) bool {
	return slices.ContainsFunc(lanes, func(r results) bool {
		return r.Lane != releasedLane && (r.Outcome[t] == passed || r.Outcome[t] == failed)
	})
}

// problems describes everything that makes the lane fail.
func (r results) problems(flaky flakyList) []string {
	var problems []string
	failedTests := r.failedTests()
	for _, t := range failedTests {
		switch {
		case !slices.Contains(r.PassedOnRerun, t):
			problems = append(problems, t.String())
		case flaky[t] == "" && r.Lane != releasedLane: // a released test cannot be fixed
			problems = append(problems, fmt.Sprintf("%s (passed on rerun: flaky; fix it, or list it in %s)", t, flakyFile))
		}
	}
	for _, pkg := range r.FailedPackages {
		switch {
		case r.Crashed[pkg]:
			problems = append(problems, pkg+" (build error, panic, timeout or data race; never rerun)")
		case !slices.ContainsFunc(failedTests, func(t testID) bool { return t.Package == pkg }):
			problems = append(problems, pkg)
		}
	}
	if r.Races > 0 {
		problems = append(problems, "(the race detector reported a data race; never rerun)")
	}
	if r.TimedOut {
		problems = append(problems, "(the guest timed out)")
	} else if r.Broken {
		problems = append(problems, "(go test failed outside of any test)")
	}
	if len(r.Leaked) > 0 {
		problems = append(problems, "(killed leaked processes: "+strings.Join(r.Leaked, " ")+")")
	}
	return problems
}

// skippedEverywhere returns the tree's tests that ran in no lane, with the distinct reasons.
func skippedEverywhere(lanes []results) map[testID][]string {
	reasons := map[testID][]string{}
	for _, r := range lanes {
		if r.Lane == releasedLane {
			continue
		}
		for t, o := range r.Outcome {
			if o == skipped && !ranInAny(lanes, t) && !slices.Contains(reasons[t], r.SkipReason[t]) {
				reasons[t] = append(reasons[t], r.SkipReason[t])
			}
		}
	}
	return reasons
}

// printf panics if w fails, because the results could not be reported anyway.
func printf(w io.Writer, format string, args ...any) {
	if _, err := fmt.Fprintf(w, format, args...); err != nil {
		panic(err)
	}
}
