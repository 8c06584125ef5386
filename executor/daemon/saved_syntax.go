package daemon

import (
	"encoding/json"
	"regexp"
	"strings"

	"github.com/dewarhq/dewar/program/config"
	"github.com/dewarhq/dewar/task"
)

// loadSavedFile reads a task's copy of the settings file. Releases up to 0.15 have saved copies that
// are not valid YAML.
func loadSavedFile(dir task.Dir) (config.File, error) {
	file, err := config.Load(dir.Settings())
	if err != nil && file.Text != "" {
		return config.Parse(file.Path, migrateSyntax(file.Text))
	}
	return file, err
}

// migrateSyntax removes what only 0.15's reader accepted: comments in another encoding or with
// control characters, and JSON's surrogate escapes. It also accepted misaligned lists, but the executor
// has no setting with a list.
func migrateSyntax(text string) string {
	text = strings.ToValidUTF8(text, "?")
	control := regexp.MustCompile(`[^\P{Cc}\t\n]|[\p{Zl}\p{Zp}]`) // the library ends a comment at a separator
	text = control.ReplaceAllString(text, "?")
	surrogatePair := regexp.MustCompile(`(?i)\\ud[89ab][0-9a-f]{2}\\ud[c-f][0-9a-f]{2}`)
	return surrogatePair.ReplaceAllStringFunc(text, func(escaped string) (character string) {
		_ = json.Unmarshal([]byte(`"`+escaped+`"`), &character) // the pattern matches only valid escapes
		return character
	})
}
