package main

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// maxReruns limits how many failed tests of a lane are rerun. More failures than that are not
// caused by a busy host.
const maxReruns = 12

// retry reruns the failed tests of a lane, and records which of them passed in the second
// run. Whether that excuses them is for report to decide.
func (l *lane) retry(w io.Writer, o options, r results) (results, error) {
	tests := r.rerunnable()
	if len(tests) == 0 {
		return r, nil
	}
	var packages, names []string
	for _, t := range tests {
		packages = append(packages, t.Package)
		names = append(names, t.Name)
	}
	o.packages = slices.Compact(packages)
	o.run = matchExactly(names)
	printf(w, "== lane %s: rerunning %s in %s\n", l.name, o.run, strings.Join(o.packages, " "))
	removeEmptyCgroups(filepath.SplitList(os.Getenv("DEWAR_OWN_GROUPS")))
	second, err := l.runOnce(w, o)
	if err != nil {
		return r, err
	}
	r.addRerun(tests, second)
	return r, nil
}

// rerunnable returns the failed top-level tests that may be rerun.
func (r results) rerunnable() []testID {
	if r.Races > 0 || r.Broken {
		return nil
	}
	tests := slices.DeleteFunc(r.failedTests(), func(t testID) bool { return r.Crashed[t.Package] })
	if len(tests) > maxReruns {
		return nil
	}
	return tests
}

// addRerun records the results of rerunning tests.
func (r *results) addRerun(tests []testID, second results) {
	for _, t := range tests {
		succeeded := second.Outcome[t] == passed || second.Outcome[t] == accepted
		if succeeded && !second.Crashed[t.Package] {
			r.PassedOnRerun = append(r.PassedOnRerun, t)
		}
	}
	// The first failure may have hidden another one, such as a leak check in TestMain.
	for _, pkg := range second.FailedPackages {
		if !slices.ContainsFunc(second.failedTests(), func(t testID) bool { return t.Package == pkg }) {
			r.Broken = true
		}
	}
	r.Broken = r.Broken || second.Broken
	r.Races += second.Races
	r.Leaked = append(r.Leaked, second.Leaked...)
}

// removeEmptyCgroups removes the empty cgroups that failed tests have left below dirs, which
// test/cmd/newgroups would otherwise report.
func removeEmptyCgroups(dirs []string) {
	for _, dir := range dirs {
		children, _ := filepath.Glob(filepath.Join(dir, "*", "cgroup.procs"))
		for _, procs := range children {
			child := filepath.Dir(procs)
			removeEmptyCgroups([]string{child})
			_ = syscall.Rmdir(child) // fails if it still has a process
		}
	}
}
