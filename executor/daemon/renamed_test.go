package daemon

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/task"
)

func TestRenamedFlagWorksOnlyForLaunchedTask(t *testing.T) {
	dir := t.TempDir()
	args := []string{"--most-snooze", "1h", dir}
	if _, err := parseSettings(args, nil); !strings.Contains(fmt.Sprint(err), "unknown flag --most-snooze") {
		t.Errorf("new task: got the error %v, want an unknown flag", err)
	}

	if err := os.WriteFile(task.Dir(dir).TaskJSON(), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	s, err := parseSettings(args, nil)
	if strings.Contains(fmt.Sprint(err), "unknown flag") || s.dir != dir || s.maxSnooze != task.Duration(time.Hour) {
		t.Errorf("launched task: got the directory %s, max-snooze %s and the error %v", s.dir, s.maxSnooze, err)
	}
}

// After an upgrade, the host's file and the task's copy of it have the same former name.
func TestRenamedSettingWorksOnlyInSavedFile(t *testing.T) {
	dir := t.TempDir()
	hostFile := filepath.Join(t.TempDir(), "executor.yaml")
	for _, path := range []string{hostFile, task.Dir(dir).Settings()} {
		if err := os.WriteFile(path, []byte("most-snooze: 1h\nnotify-command: /bin/page\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	s, err := parseSettings([]string{"--config", hostFile, dir}, nil)
	want := hostFile + `:1: unknown setting "most-snooze"; did you mean max-snooze?`
	if fmt.Sprint(err) != want {
		t.Errorf("got the error %v, want %s", err, want)
	}
	if s.maxSnooze != task.Duration(time.Hour) || s.notify.Command != "/bin/page" {
		t.Errorf("got max-snooze %s and notify-command %q, want those of the saved file", s.maxSnooze, s.notify.Command)
	}
}
