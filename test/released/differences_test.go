package released

import (
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/programs"
)

var testRelease = programs.Release{Commit: "abcdef0123"}

func TestDifferencesFileIsValid(t *testing.T) {
	if _, err := LoadDifferences(programs.LastRelease()); err != nil {
		t.Fatal(err)
	}
}

func TestAccept(t *testing.T) {
	differences, err := parseDifferences([]byte(`
abcdef0:
  - {test: cli TestScripts/run, match: 'run\.txt:7:', reworded: The hint is shorter.}
  - {test: test TestDeploy, match: 'status 1, want 0', corrected: Nothing was running.}
"0123456":
  - {test: test TestPages, match: mismatch, reworded: Of an earlier release.}
`), testRelease)
	if err != nil {
		t.Fatal(err)
	}
	const line7, line9 = "FAIL: testdata/script/run.txt:7: no match\n", "FAIL: testdata/script/run.txt:9: no match\n"
	for _, c := range []struct {
		name, test, output string
		want               bool
	}{
		{"listed", "test TestDeploy", "exit status 1, want 0", true},
		{"other failure of that test", "test TestDeploy", "exit status 5, want 0", false},
		{"same failure of another test", "test TestRestart", "exit status 1, want 0", false},
		{"other release", "test TestPages", "output mismatch", false},
		{"listed command", "cli TestScripts/run", line7, true},
		{"a further command", "cli TestScripts/run", line7 + line9, false},
	} {
		if got := differences.Accept(c.test, c.output); got != c.want {
			t.Errorf("%s: accepted = %v, want %v", c.name, got, c.want)
		}
	}
}

func TestInvalidDifferences(t *testing.T) {
	for entry, want := range map[string]string{
		`{test: a, match: b}`:                            "either reworded or corrected",
		`{test: a, match: b, reworded: c, corrected: d}`: "either reworded or corrected",
		`{test: a, reworded: c}`:                         "requires test, match",
		`{test: a, match: b, intended: c}`:               "unknown field",
		`{test: a, match: '(', reworded: c}`:             "missing closing )",
	} {
		_, err := parseDifferences([]byte("abcdef0: ["+entry+"]"), testRelease)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got error %v, want %q", entry, err, want)
		}
	}
}
