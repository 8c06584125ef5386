package released

import (
	_ "embed"
	"fmt"
	"regexp"
	"slices"

	"github.com/goccy/go-yaml"

	"github.com/dewarhq/dewar/test/support/programs"
)

// DifferencesFile is the path of the accepted differences, relative to the module.
const DifferencesFile = "test/released/differences.yaml"

//go:embed differences.yaml
var differencesYAML []byte

// difference is one entry of DifferencesFile, which describes the fields.
type difference struct {
	Test      string `yaml:"test"`
	Match     string `yaml:"match"`
	Reworded  string `yaml:"reworded"`
	Corrected string `yaml:"corrected"`

	pattern *regexp.Regexp // compiled from Match
}

// Differences are the accepted differences between one release and the tree.
type Differences struct {
	list []difference
}

// LoadDifferences returns the entries of DifferencesFile for a release.
func LoadDifferences(release programs.Release) (Differences, error) {
	return parseDifferences(differencesYAML, release)
}

func parseDifferences(text []byte, release programs.Release) (Differences, error) {
	var byRelease map[string][]difference
	if err := yaml.UnmarshalWithOptions(text, &byRelease, yaml.Strict()); err != nil {
		return Differences{}, fmt.Errorf("%s: %w", DifferencesFile, err)
	}
	list := byRelease[release.String()]
	for i, d := range list {
		hasOneReason := (d.Reworded == "") != (d.Corrected == "")
		if d.Test == "" || d.Match == "" || !hasOneReason {
			return Differences{}, fmt.Errorf("%s: entry %d of %s requires test, match, and either reworded or corrected", DifferencesFile, i+1, release)
		}
		pattern, err := regexp.Compile(d.Match)
		if err != nil {
			return Differences{}, fmt.Errorf("%s: entry %d of %s: %w", DifferencesFile, i+1, release, err)
		}
		list[i].pattern = pattern
	}
	return Differences{list: list}, nil
}

// scriptFailure matches the line that a CLI script prints for each command that fails.
var scriptFailure = regexp.MustCompile(`FAIL: testdata/script/.*`)

// Accept reports whether the failure of a test, which has printed output, is accepted. Each
// failed command of a CLI script requires an entry of its own.
func (ds Differences) Accept(test, output string) bool {
	failures := scriptFailure.FindAllString(output, -1)
	if len(failures) == 0 {
		failures = []string{output}
	}
	for _, failure := range failures {
		matches := func(d difference) bool { return d.Test == test && d.pattern.MatchString(failure) }
		if !slices.ContainsFunc(ds.list, matches) {
			return false
		}
	}
	return true
}
