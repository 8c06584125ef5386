package released

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// testEdit replaces every occurrence of a text in a file of the last release.
type testEdit struct{ file, old, new string }

// testEdits adapts the last release's tests to their lane and to the host. An edit never changes an
// expectation; DifferencesFile is for those.
func testEdits() []testEdit {
	edits := []testEdit{
		// A CLI script continues after a failed command, so that an accepted difference does not hide
		// the rest of it. testscript has no flag for that.
		{file: ScriptRunner, old: "testscript.Params{", new: "testscript.Params{ContinueOnError: true,"},
	}
	// The release names the directories of Debian 12's PostgreSQL.
	if installed, _ := filepath.Glob("/usr/lib/postgresql/*"); len(installed) > 0 { // the pattern is valid
		dir := strings.TrimPrefix(installed[0], "/usr/lib")
		for _, file := range []string{"docs/guides/application.md", "test/scheduler/postgres_test.go"} {
			edits = append(edits, testEdit{file: file, old: "/postgresql/15", new: dir})
		}
	}
	return edits
}

// EditTests applies testEdits to the extracted source of the last release.
func EditTests(source string) error {
	for _, edit := range testEdits() {
		path := filepath.Join(source, edit.file)
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		if !strings.Contains(string(text), edit.old) {
			return fmt.Errorf("the release's %s does not contain %q; update test/released/edits.go", edit.file, edit.old)
		}
		if err := os.WriteFile(path, []byte(strings.ReplaceAll(string(text), edit.old, edit.new)), 0o644); err != nil {
			return err
		}
	}
	return nil
}
