package released

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// testEdits adapt the last release's tests to their lane. An edit never changes an expectation;
// DifferencesFile is for those.
var testEdits = []struct{ file, old, new string }{
	// A CLI script continues after a failed command, so that an accepted difference does not hide
	// the rest of it. testscript has no flag for that.
	{file: ScriptRunner, old: "testscript.Params{", new: "testscript.Params{ContinueOnError: true,"},
}

// EditTests applies testEdits to the extracted source of the last release.
func EditTests(source string) error {
	for _, edit := range testEdits {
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
