package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// flakyFile lists the tests that may pass on a rerun. The path is relative to the module.
const flakyFile = "test/flaky.txt"

// flakyList maps the known flaky tests to the reasons.
type flakyList map[testID]string

// loadFlakyList reads the module's list, if it has one. Each line is "DIRECTORY TEST REASON".
// An entry without a reason, or for a test that does not exist, is an error.
func loadFlakyList(tree string) (flakyList, error) {
	data, err := os.ReadFile(filepath.Join(tree, flakyFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	list := flakyList{}
	for i, line := range strings.Split(string(data), "\n") {
		fields := strings.Fields(line)
		if len(fields) == 0 || strings.HasPrefix(fields[0], "#") {
			continue
		}
		if len(fields) < 3 {
			return nil, fmt.Errorf("%s:%d: expected a directory, a test and a reason", flakyFile, i+1)
		}
		t, err := findTest(tree, fields[0], fields[1])
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", flakyFile, i+1, err)
		}
		list[t] = strings.Join(fields[2:], " ")
	}
	return list, nil
}

// findTest returns the ID of a top-level test in a directory of the module.
func findTest(tree, dir, name string) (testID, error) {
	packages, err := loadPackages(tree, []string{"./" + dir})
	if err != nil {
		return testID{}, err
	}
	if len(packages) != 1 || !slices.ContainsFunc(packages[0].declared.tests, func(t testDecl) bool { return t.name == name }) {
		return testID{}, fmt.Errorf("%s has no test %s", dir, name)
	}
	return testID{packages[0].ImportPath, name}, nil
}
