package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/test/support/needs"
)

// testPackage is a package that has tests. go list fills in the exported fields.
type testPackage struct {
	ImportPath   string
	Dir          string
	Imports      []string
	GoFiles      []string
	TestGoFiles  []string
	XTestGoFiles []string

	declared   declarations
	testBytes  int64 // total size of its test files
	concurrent bool  // see isConcurrent
}

// loadPackages returns the matching packages that have tests. Those likely to take longest
// come first, so that they start early: integration packages and other suites, and larger before smaller.
func loadPackages(tree string, patterns []string) ([]*testPackage, error) {
	out, err := goTool(tree, append([]string{"list", "-json=ImportPath,Dir,Imports,GoFiles,TestGoFiles,XTestGoFiles"}, patterns...)...)
	if err != nil {
		return nil, err
	}
	var suites, unit []*testPackage
	for dec := json.NewDecoder(strings.NewReader(out)); dec.More(); {
		p := new(testPackage)
		if err := dec.Decode(p); err != nil {
			return nil, fmt.Errorf("decode the output of go list: %w", err)
		}
		if err := p.scan(); err != nil {
			return nil, err
		}
		switch {
		case p.testBytes == 0:
		case p.declared.Integration || filepath.Base(filepath.Dir(p.Dir)) == "test":
			suites = append(suites, p)
		default:
			unit = append(unit, p)
		}
	}
	largestFirst := func(a, b *testPackage) int { return cmp.Compare(b.testBytes, a.testBytes) }
	slices.SortStableFunc(suites, largestFirst)
	slices.SortStableFunc(unit, largestFirst)
	return append(suites, unit...), nil
}

func (p *testPackage) scan() (err error) {
	for _, name := range slices.Concat(p.TestGoFiles, p.XTestGoFiles) {
		path := filepath.Join(p.Dir, name)
		info, err := os.Stat(path)
		if err != nil {
			return err
		}
		p.testBytes += info.Size()
		if err := p.declared.scanFile(path); err != nil {
			return err
		}
	}
	p.concurrent, err = p.isConcurrent()
	return err
}

// dependsOnUser reports whether the package's tests are worth repeating as an ordinary user.
// make readme already runs the other unit tests as one.
func (p *testPackage) dependsOnUser() bool {
	return p.declared.user || (p.declared.Integration && !p.declared.AnyUser)
}

// isOmitted reports whether a short run omits the package, apart from its smoke tests.
func (p *testPackage) isOmitted() bool {
	return p.declared.Integration && !p.declared.quick
}

// importPaths returns the import paths of the packages for which keep returns true.
func importPaths(packages []*testPackage, keep func(*testPackage) bool) []string {
	var paths []string
	for _, p := range packages {
		if keep(p) {
			paths = append(paths, p.ImportPath)
		}
	}
	return paths
}

// selector decides from a test's declarations whether it belongs in a lane.
type selector func(testDecl) bool

func repeatedIn(lanes needs.Lanes) selector {
	return func(t testDecl) bool { return t.repeat&lanes != 0 }
}

func needsSystemd(t testDecl) bool     { return t.systemd }
func needsInstallLane(t testDecl) bool { return t.install }
func isSmoke(t testDecl) bool          { return t.smoke }

// selectTests returns the package's tests that belong in a lane.
func (p *testPackage) selectTests(belongs selector) []testDecl {
	var tests []testDecl
	for _, t := range p.declared.tests {
		t.repeat |= p.declared.Repeat
		if belongs(t) {
			tests = append(tests, t)
		}
	}
	return tests
}

// selectAll returns the tests that belong in a lane, and the import paths of their packages.
func selectAll(packages []*testPackage, belongs selector) (paths []string, tests []testDecl) {
	for _, p := range packages {
		if selected := p.selectTests(belongs); len(selected) > 0 {
			paths = append(paths, p.ImportPath)
			tests = append(tests, selected...)
		}
	}
	return paths, tests
}

// runPattern returns a pattern for go test -run that matches the tests.
func runPattern(tests []testDecl) string {
	var names []string
	for _, t := range tests {
		names = append(names, t.name)
	}
	return matchExactly(names)
}

// subtestPattern is like runPattern, but matches only the subtests that a test has named.
func subtestPattern(tests []testDecl) string {
	var patterns []string
	for _, t := range tests {
		pattern := "^" + t.name + "$"
		if len(t.subtests) > 0 {
			pattern += "/" + matchExactly(t.subtests)
		}
		patterns = append(patterns, pattern)
	}
	return strings.Join(patterns, "|")
}

func matchExactly(names []string) string {
	var quoted []string
	for _, name := range names {
		quoted = append(quoted, regexp.QuoteMeta(name))
	}
	slices.Sort(quoted)
	return "^(" + strings.Join(slices.Compact(quoted), "|") + ")$"
}

// goTool runs the go command in dir and returns its output.
func goTool(dir string, args ...string) (string, error) {
	cmd := exec.Command("go", args...)
	cmd.Dir = dir
	out, err := cmd.Output()
	if err != nil {
		if exit, ok := errors.AsType[*exec.ExitError](err); ok {
			out = append(out, exit.Stderr...)
		}
		return "", fmt.Errorf("go %s: %w\n%s", strings.Join(args, " "), err, out)
	}
	return string(out), nil
}
