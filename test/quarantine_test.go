package test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
)

func TestRunReturnsWhenTaskIsQuarantined(t *testing.T) {
	needs.Time(t)
	file := filepath.Join(t.TempDir(), "task.yaml")
	const content = "processes: [{name: main, cmdline: 'echo corrupt > bad; mv bad ../task.json; exec sleep 60'}]"
	if err := os.WriteFile(file, []byte(content), 0o644); err != nil {
		t.Fatal(err)
	}
	f := newFixture(t)
	defer f.dewar(0, "kill", "a")
	f.dewar(111, "run", "--logs", "--task-id", "a", file)
}
