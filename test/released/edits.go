package released

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// testEdit replaces every occurrence of a text in files of the last release.
type testEdit struct {
	File string `yaml:"file"` // a path or a pattern, as for filepath.Glob
	Old  string `yaml:"old"`
	New  string `yaml:"new"`
}

// continueOnError makes a CLI script continue after a failed command, so that a declared failure does
// not hide the rest of it. testscript has no flag for that.
var continueOnError = testEdit{File: ScriptRunner, Old: "testscript.Params{", New: "testscript.Params{ContinueOnError: true,"}

// Apply checks the differences against the extracted source of the last release, and then makes
// their edits in it.
func (ds Differences) Apply(source string) error {
	m, err := readManual(source)
	if err != nil {
		return err
	}
	if err := ds.checkUndocumented(m); err != nil {
		return err
	}
	edits := []testEdit{continueOnError}
	for _, d := range ds {
		edits = append(edits, d.Edits...)
	}
	for _, edit := range edits {
		if err := edit.apply(source); err != nil {
			return fmt.Errorf("%s: %w", DifferencesFile, err)
		}
	}
	return nil
}

// apply returns an error unless it changes at least one file.
func (e testEdit) apply(source string) error {
	paths, err := filepath.Glob(filepath.Join(source, e.File))
	if err != nil {
		return fmt.Errorf("invalid file %q: %w", e.File, err)
	}
	found := false
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		if e.Old == "" || !strings.Contains(string(text), e.Old) {
			continue
		}
		found = true
		if err := os.WriteFile(path, []byte(strings.ReplaceAll(string(text), e.Old, e.New)), 0o644); err != nil {
			return err
		}
	}
	if !found {
		return fmt.Errorf("the release's %s does not contain %q", e.File, e.Old)
	}
	return nil
}
