package main

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// outcome is the result of one test in one lane.
type outcome string

const (
	passed  outcome = "pass"
	failed  outcome = "fail"
	skipped outcome = "skip"

	// accepted means that a test of the last release failed only because of accepted differences.
	accepted outcome = "accept"
)

// testID identifies a test or subtest. With an empty Name it identifies a package.
type testID struct {
	Package, Name string
}

func (t testID) String() string { return t.Package + " " + t.Name }

// function returns the top-level test to which t belongs.
func (t testID) function() testID {
	t.Name, _, _ = strings.Cut(t.Name, "/")
	return t
}

func (t testID) compare(other testID) int {
	return cmp.Or(cmp.Compare(t.Package, other.Package), cmp.Compare(t.Name, other.Name))
}

// results are the results of one lane.
type results struct {
	Lane           string
	Outcome        map[testID]outcome
	SkipReason     map[testID]string
	Seconds        map[testID]float64 // of the tests that took at least one
	FailedPackages []string
	Crashed        map[string]bool // packages with a build error, panic, timeout or data race
	Races          int             // number of data race reports
	TimedOut       bool            // the guest hung or exceeded its timeout
	Broken         bool            // the command failed for a reason other than a failed test
	Leaked         []string        // pids of Dewar's programs that outlived the tests
	PassedOnRerun  []testID
	Elapsed        time.Duration
	CPU            time.Duration // of all processes that the lane has started, including the compiler
}

func newResults(lane string) results {
	return results{
		Lane:       lane,
		Outcome:    map[testID]outcome{},
		SkipReason: map[testID]string{},
		Seconds:    map[testID]float64{},
		Crashed:    map[string]bool{},
	}
}

func (r results) count(o outcome) int {
	n := 0
	for _, got := range r.Outcome {
		if got == o {
			n++
		}
	}
	return n
}

// anyBelow reports whether a subtest of t has the outcome o, or any test if t is a package.
func (r results) anyBelow(t testID, o outcome) bool {
	for other, got := range r.Outcome {
		isBelow := other.Package == t.Package && (t.Name == "" || strings.HasPrefix(other.Name, t.Name+"/"))
		if isBelow && got == o {
			return true
		}
	}
	return false
}

// failedTests returns the top-level tests that failed, sorted.
func (r results) failedTests() []testID {
	var tests []testID
	for t, o := range r.Outcome {
		if o == failed {
			tests = append(tests, t.function())
		}
	}
	slices.SortFunc(tests, testID.compare)
	return slices.Compact(tests)
}

// describeTime describes how long the lane took.
func (r results) describeTime() string {
	return fmt.Sprintf("%.0f s elapsed, %.0f s CPU", r.Elapsed.Seconds(), r.CPU.Seconds())
}

// slowest describes the n slowest top-level tests.
func (r results) slowest(n int) string {
	tests := slices.DeleteFunc(slices.Collect(maps.Keys(r.Seconds)), func(t testID) bool { return strings.Contains(t.Name, "/") })
	slices.SortFunc(tests, func(a, b testID) int {
		return cmp.Or(cmp.Compare(r.Seconds[b], r.Seconds[a]), a.compare(b))
	})
	var names []string
	for _, t := range tests[:min(n, len(tests))] {
		names = append(names, fmt.Sprintf("%s %.0f s", t.Name, r.Seconds[t]))
	}
	return strings.Join(names, ", ")
}
