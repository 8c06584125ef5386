package pages

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/dewarhq/dewar/observer"
	"github.com/dewarhq/dewar/task"
)

// TestOverview: a task is read again if it has changed, and if there is time for it.
func TestOverview(t *testing.T) {
	dir := task.Dir(t.TempDir())
	o := overview{Places: observer.Places{Root: filepath.Dir(string(dir))}}
	look := func(limit time.Duration) *known {
		o.at = time.Time{}
		all, current, err := o.tasks(limit)
		if len(all) != 1 || current != (limit > 0) || err != nil {
			t.Fatal(all, current, err)
		}
		return all[0]
	}
	first := look(0)
	if look(time.Hour) != first {
		t.Error("it was read again without a change")
	}
	if err := os.WriteFile(dir.Journal(), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if look(0) != first || look(time.Hour) == first {
		t.Error("a change was read without time, or not at all")
	}
}
