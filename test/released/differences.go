package released

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
)

// DifferencesFile is the path of the declared differences, relative to the module.
const DifferencesFile = "test/released/differences.yaml"

// comparisonPrefix begins the name of every test of this package in DifferencesFile.
const comparisonPrefix = "test/released "

// difference is one entry of DifferencesFile, which describes the fields.
type difference struct {
	Step         string `yaml:"step"`
	Reworded     string `yaml:"reworded"`
	Undocumented string `yaml:"undocumented"`

	Failures []failure  `yaml:"failures"`
	Edits    []testEdit `yaml:"edits"`
}

// failure is one way in which a difference makes a test fail.
type failure struct {
	Test  string `yaml:"test"`
	Match string `yaml:"match"`
}

// Differences are the declared differences between the last release and the tree.
type Differences []difference

// LoadDifferences reads DifferencesFile in the directory tree, and checks it against the changelog there.
func LoadDifferences(tree string) (Differences, error) {
	steps, err := readUpgradeSteps(tree)
	if err != nil {
		return nil, err
	}
	text, err := os.ReadFile(filepath.Join(tree, DifferencesFile))
	if err != nil {
		return nil, err
	}
	return parseDifferences(text, steps)
}

func parseDifferences(text []byte, steps upgradeSteps) (Differences, error) {
	var ds Differences
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	decoder.KnownFields(true)
	if err := decoder.Decode(&ds); err != nil && !errors.Is(err, io.EOF) { // the file may have only comments
		return nil, fmt.Errorf("%s: %w", DifferencesFile, err)
	}
	for i, d := range ds {
		if err := d.validate(steps); err != nil {
			return nil, fmt.Errorf("%s: entry %d: %w", DifferencesFile, i+1, err)
		}
	}
	return ds, nil
}

func (d difference) validate(steps upgradeSteps) error {
	reasons := slices.DeleteFunc([]string{d.Step, d.Reworded, d.Undocumented}, func(reason string) bool { return reason == "" })
	switch {
	case len(reasons) != 1:
		return errors.New("exactly one of step, reworded and undocumented is required")
	case len(d.Failures) == 0 && len(d.Edits) == 0:
		return errors.New("failures or edits are required")
	case d.Step == "" && len(d.Edits) > 0:
		return errors.New("edits require a step")
	case d.Step != "" && steps.count(d.Step) != 1:
		return fmt.Errorf("step %q must occur in one table row of the newest entry of CHANGELOG.md, but is in %d", d.Step, steps.count(d.Step))
	}
	for _, f := range d.Failures {
		if d.Reworded != "" && strings.HasPrefix(f.Test, comparisonPrefix) {
			return fmt.Errorf("%s compares no messages, so a rewording cannot make it fail", f.Test)
		}
		if err := f.validate(); err != nil {
			return err
		}
	}
	return nil
}

func (f failure) validate() error {
	_, name, ok := strings.Cut(f.Test, " ")
	if !ok {
		return fmt.Errorf(`invalid test %q (example: "cli TestScripts/run")`, f.Test)
	}
	pattern, err := regexp.Compile(f.Match)
	if err != nil {
		return err
	}
	const anyFailure = "=== RUN   %[1]s\n    any_test.go:0: \nFAIL: testdata/script/%[2]s.txt:0: \n--- FAIL: %[1]s (0.00s)\n"
	if pattern.MatchString(fmt.Sprintf(anyFailure, name, path.Base(name))) {
		return fmt.Errorf("%q matches every failure of %s; quote the message", f.Match, f.Test)
	}
	return nil
}

// checkUndocumented returns an error if the manual shows a name that an entry calls undocumented.
func (ds Differences) checkUndocumented(m manual) error {
	for _, d := range ds {
		if d.Undocumented != "" && m.shows(d.Undocumented) {
			return fmt.Errorf("%s: the release's manual shows %q, so a change requires a step", DifferencesFile, d.Undocumented)
		}
	}
	return nil
}

var (
	// scriptFailure matches the line that a CLI script prints for each command that fails.
	scriptFailure = regexp.MustCompile(`FAIL: testdata/script/.*`)

	// wrongExitStatus matches a scriptFailure of the command "status".
	wrongExitStatus = regexp.MustCompile(`: exit status -?\d+, want \d+$`)
)

// Accept reports whether the failure of a test, which has printed output, is declared. In a CLI script,
// that must be so for each command that has failed.
func (ds Differences) Accept(test, output string) bool {
	failures := scriptFailure.FindAllString(output, -1)
	if len(failures) == 0 {
		failures = []string{output}
	}
	for _, text := range failures {
		if !slices.ContainsFunc(ds, func(d difference) bool { return d.explains(test, text) }) {
			return false
		}
	}
	return true
}

// explains reports whether d declares the failure of a test that text describes.
func (d difference) explains(test, text string) bool {
	if d.Reworded != "" && wrongExitStatus.MatchString(text) {
		return false
	}
	return slices.ContainsFunc(d.Failures, func(f failure) bool {
		return f.Test == test && regexp.MustCompile(f.Match).MatchString(text) // validate has compiled it
	})
}
