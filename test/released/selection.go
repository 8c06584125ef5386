package released

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// scriptTest is the test in ScriptRunner. It has a subtest for each file that matches scriptFiles.
const (
	scriptTest  = "TestScripts"
	scriptFiles = "cli/testdata/script/*.txt"
)

// scriptReadsManual matches the command with which a script reads a file other than itself.
var scriptReadsManual = regexp.MustCompile(`\bdocumented\b`)

// Test names a test function and, optionally, some of its subtests.
type Test struct {
	Name     string
	Subtests []string // empty means all
}

// DistinctTests returns the release's tests in dir that may expect something else than the tree's
// tests of the same name. Running the others would only repeat the tree's. release and tree are the
// roots of the two modules.
//
// A test is distinct if its code differs, including what it uses of its package's test files. So is
// a test that reads files of its module, such as pages and examples, because its source does not
// show exactly which. Only the CLI scripts are compared one by one.
//
// Imported packages are not compared, so make check runs all tests of the release.
func DistinctTests(release, tree, dir string) ([]Test, error) {
	old, err := parseSuite(filepath.Join(release, dir))
	if err != nil {
		return nil, err
	}
	current, err := parseSuite(filepath.Join(tree, dir))
	if err != nil {
		return nil, err
	}
	var distinct []Test
	for _, name := range old.tests {
		code := old.codeOf(name)
		switch {
		case !slices.Equal(code.texts, current.codeOf(name).texts):
			distinct = append(distinct, Test{Name: name})
		case name == scriptTest && dir == filepath.Dir(ScriptRunner):
			scripts, err := distinctScripts(release, tree)
			if err != nil {
				return nil, err
			}
			if len(scripts) > 0 {
				distinct = append(distinct, Test{Name: name, Subtests: scripts})
			}
		case code.readsFiles:
			distinct = append(distinct, Test{Name: name})
		}
	}
	return distinct, nil
}

// distinctScripts returns the names of the release's scripts that the tree has changed or removed,
// or that read the manual.
func distinctScripts(release, tree string) ([]string, error) {
	paths, err := fs.Glob(os.DirFS(release), scriptFiles)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, path := range paths {
		old, err := os.ReadFile(filepath.Join(release, path))
		if err != nil {
			return nil, err
		}
		current, err := os.ReadFile(filepath.Join(tree, path))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		if !bytes.Equal(old, current) || scriptReadsManual.Match(old) {
			names = append(names, strings.TrimSuffix(filepath.Base(path), ".txt"))
		}
	}
	return names, nil
}
