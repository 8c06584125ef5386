package daemon

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/task"
)

// After an upgrade, the host's file and the task's copy of it may both be invalid YAML.
func TestSettingsSavedBy015Open(t *testing.T) {
	for text, want := range map[string]string{
		"# caf\xe9\nnotify-command: page # caf\xe9\n": "page",
		"# \f \x1b[0m \x00\nnotify-command:  page\n":  "page",
		"# a\u2028b\u0085c\nnotify-command: page\n":   "page",
		`notify-command: "page \ud83d\udd25"`:         "page 🔥",
	} {
		dir := t.TempDir()
		hostFile := filepath.Join(t.TempDir(), "executor.yaml")
		for _, path := range []string{hostFile, task.Dir(dir).Settings()} {
			if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		s, err := parseSettings([]string{"--config", hostFile, dir}, nil)
		if message := fmt.Sprint(err); !strings.HasPrefix(message, hostFile) || strings.Contains(message, "\n") {
			t.Errorf("%q: got the error %v, want only one in the host's file", text, err)
		}
		if s.notify.Command != want {
			t.Errorf("%q: got notify-command %q, want %q", text, s.notify.Command, want)
		}
	}
}
