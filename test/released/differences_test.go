package released

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/dewarhq/dewar/test/support/programs"
)

func TestDifferencesFileIsValid(t *testing.T) { loadDifferences(t) }

func TestDifferencesApplyToRelease(t *testing.T) {
	if err := loadDifferences(t).Apply(programs.LastRelease().Source(t)); err != nil {
		t.Error(err)
	}
}

// sampleSteps returns the steps of a changelog in which ' stands for a backtick.
func sampleSteps(t *testing.T) upgradeSteps {
	steps, err := parseUpgradeSteps(strings.ReplaceAll(`# Changelog

## 0.2

The flag '--in-prose' is gone.

| Who is affected | What you will see | Step |
|---|---|---|
| A script deploys nothing with '--allow-empty' | Status 1 | Add '--force' |
| A script stops a task by a prefix | An error of 'dewar stop' | Use 'dewar status \| grep' |

## 0.1

| Applies if | Action |
|---|---|
| You upgrade from 0.0 | Remove '--earlier' |
`, "'", "`"))
	if err != nil {
		t.Fatal(err)
	}
	return steps
}

func TestStepsMentionNames(t *testing.T) {
	steps := sampleSteps(t)
	for name, want := range map[string]bool{
		"allow-empty": true, "stop": true,
		"allow": false, "empty": false, "prefix": false, "force": false, "status": false, "in-prose": false, "earlier": false,
	} {
		if got := steps.mention(name); got != want {
			t.Errorf("mention(%q) = %v, want %v", name, got, want)
		}
	}
}

func TestStepRequiresEveryCell(t *testing.T) {
	_, err := parseUpgradeSteps("# Changelog\n\n## 0.2\n\n| Who | Step |\n|---|---|\n| Users of `--age` | |\n")
	if !strings.Contains(fmt.Sprint(err), "empty cell") {
		t.Errorf("got error %v, want an empty cell", err)
	}
}

func TestAccept(t *testing.T) {
	differences, err := parseDifferences([]byte(`
- reworded: The hint is shorter.
  failures: [{test: cli TestScripts/run, match: 'run\.txt:7:'}]
- step: deploys nothing
  failures: [{test: test TestDeploy, match: 'status 1, want 0'}, {test: cli TestScripts/run, match: 'run\.txt:8:'}]
`), sampleSteps(t))
	if err != nil {
		t.Fatal(err)
	}
	line := func(n int, text string) string { return fmt.Sprintf("FAIL: testdata/script/run.txt:%d: %s\n", n, text) }
	const wrongStatus = "dewar run: exit status 1, want 0"
	for _, c := range []struct {
		name, test, output string
		want               bool
	}{
		{"declared", "test TestDeploy", "exit status 1, want 0", true},
		{"other failure of that test", "test TestDeploy", "exit status 5, want 0", false},
		{"same failure of another test", "test TestRestart", "exit status 1, want 0", false},
		{"declared commands", "cli TestScripts/run", line(7, "no match") + line(8, wrongStatus), true},
		{"a further command", "cli TestScripts/run", line(7, "no match") + line(9, "no match"), false},
		{"status declared as a rewording", "cli TestScripts/run", line(7, wrongStatus), false},
	} {
		if got := differences.Accept(c.test, c.output); got != c.want {
			t.Errorf("%s: accepted = %v, want %v", c.name, got, c.want)
		}
	}
}

func TestInvalidDifferences(t *testing.T) {
	const failures = "failures: [{test: test TestDeploy, match: status 1}]"
	for entry, want := range map[string]string{
		failures: "exactly one of",
		"step: deploys nothing, reworded: a, " + failures: "exactly one of",
		"corrected: a, " + failures:                       "corrected",
		"step: deploys nothing":                           "failures or edits",
		"reworded: a, edits: [{file: a, old: b, new: c}]": "edits require a step",

		"step: A script, " + failures:        "is in 2",
		"step: in-prose, " + failures:        "is in 0",
		"step: Who is affected, " + failures: "is in 0",
		"step: from 0.0, " + failures:        "is in 0",

		"reworded: a, failures: [{test: test/released TestSameSurroundings, match: status 1}]": "compares no messages",

		"reworded: a, failures: [{test: TestDeploy, match: status 1}]":                 "invalid test",
		"reworded: a, failures: [{test: test TestDeploy, match: '('}]":                 "missing closing )",
		"reworded: a, failures: [{test: test TestDeploy}]":                             "matches every failure",
		"reworded: a, failures: [{test: test TestDeploy, match: FAIL}]":                "matches every failure",
		`reworded: a, failures: [{test: cli TestScripts/run, match: 'run\.txt:\d+:'}]`: "matches every failure",
	} {
		_, err := parseDifferences([]byte("- {"+entry+"}"), sampleSteps(t))
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got error %v, want %q", entry, err, want)
		}
	}
}

func TestApply(t *testing.T) {
	files := fstest.MapFS{}
	for _, name := range []string{"README.md", "SECURITY.md", "examples/web.yaml", "scheduler/api/v1/openapi.json"} {
		files[name] = &fstest.MapFile{}
	}
	files[ScriptRunner] = &fstest.MapFile{Data: []byte(continueOnError.Old)}
	files["docs/cli.md"] = &fstest.MapFile{Data: []byte("Run `dewar gc --age 1h` to free the journal.")}
	files["docs/contributing/notes.md"] = &fstest.MapFile{Data: []byte("`journal`")}
	files["gc.txt"] = &fstest.MapFile{Data: []byte("dewar gc --age 1h")}
	edit := func(old string) difference {
		return difference{Edits: []testEdit{{File: "*.txt", Old: old, New: "--max-age"}}}
	}
	for _, c := range []struct {
		difference
		want string // in the error, or else in gc.txt
	}{
		{difference{Undocumented: "journal"}, "dewar gc --age 1h"},
		{difference{Undocumented: "--age"}, `manual shows "--age"`},
		{edit("--age"), "dewar gc --max-age 1h"},
		{edit("--count"), `does not contain "--count"`},
	} {
		source := t.TempDir()
		if err := os.CopyFS(source, files); err != nil {
			t.Fatal(err)
		}
		err := Differences{c.difference}.Apply(source)
		got := string(readFile(t, source, "gc.txt"))
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %q, want %q", c.difference, got, c.want)
		}
	}
}
