package taskdir

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/task"
)

func TestFind(t *testing.T) {
	root := t.TempDir()
	for _, name := range []string{"web", "web-1", "web-2", "db-1", "half+made", ".hidden"} {
		if err := os.Mkdir(filepath.Join(root, name), 0o711); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(os.Symlink("db-1", filepath.Join(root, "link-1")), os.WriteFile(filepath.Join(root, "file-1"), nil, 0o640)); err != nil {
		t.Fatal(err)
	}
	ids, err := IDs(root)
	if want := []string{"db-1", "web", "web-1", "web-2"}; err != nil || !slices.Equal(ids, want) {
		t.Errorf("IDs = %q, %v; want %q", ids, err, want)
	}
	for query, want := range map[string]string{"web": "web", "web-1": "web-1", "d": "db-1", "db-1": "db-1"} {
		if dir, err := (Locations{Root: root}).Find(query); err != nil || string(dir) != filepath.Join(root, want) {
			t.Errorf("Find(%q) = %s, %v", query, dir, err)
		}
	}
	for query, want := range map[string][]string{
		"":       {"task ID is empty"},
		"w":      {`3 task IDs start with "w": web, web-1, web-2`},
		"db-2":   {`task "db-2" not found`, root, "did you mean db-1?"},
		"other":  {`task "other" not found`},
		"half":   {"not found"},
		"link-1": {"not found"},
		"../web": {"not found"},
	} {
		dir, err := Locations{Root: root}.Find(query)
		var n *NotFoundError
		if !errors.As(err, &n) || dir != "" {
			t.Errorf("Find(%q) = %s, %v", query, dir, err)
			continue
		}
		checkContains(t, query, err.Error(), want...)
	}
	nowhere := filepath.Join(root, "nowhere")
	if all, err := (Locations{Root: nowhere}).List(); len(all) != 0 || err != nil {
		t.Errorf("List of a missing root = %v, %v; want no tasks", all, err)
	}
	if _, err := (Locations{Root: filepath.Join(root, "file-1")}).List(); err == nil {
		t.Error("List succeeded although the root is a file")
	}
}

// A name refers to the newest task, or to the active one for ToChange. Two active tasks are
// ambiguous, and an ID takes precedence over a name.
func TestFindByName(t *testing.T) {
	p := Locations{Root: t.TempDir()}
	startTime := time.Now()
	launch := func(id string, after time.Duration) *testTask {
		w := newTestTask(t, p.Root, id, task.Process{Name: "a"}).begin()
		if err := os.Chtimes(w.dir.TaskJSON(), time.Time{}, startTime.Add(after)); err != nil {
			t.Fatal(err)
		}
		return w
	}
	end := func(w *testTask) {
		w.start(runID("a", 0))
		w.end(runID("a", 0), 0)
		w.finish()
	}
	expect := func(desc string, find func(string) (task.Dir, error), want *testTask) {
		t.Helper()
		if dir, err := find("some"); err != nil || dir != want.dir {
			t.Errorf("%s: got %s, %v; want %s", desc, dir, err, want.dir)
		}
	}
	lookup := func(purpose Purpose) func(string) (task.Dir, error) {
		return func(query string) (task.Dir, error) { return p.Lookup(query, purpose) }
	}
	older, newer := launch("z", time.Second), launch("b", 2*time.Second)
	expect("the newest", p.Find, newer)
	expect("the newest, to wait for", lookup(ToWait), newer)
	for desc, find := range map[string]func(string) (task.Dir, error){"ToChange": lookup(ToChange), "Active": p.Active} {
		dir, err := find("some")
		if n, ok := errors.AsType[*NotFoundError](err); !ok || !n.Ambiguous {
			t.Fatalf("%s with two active tasks = %s, %v; want an ambiguity error", desc, dir, err)
		}
		checkContains(t, desc, err.Error(), `2 active tasks are named "some": z, b`)
	}
	end(newer)
	expect("newest, finished", p.Find, newer)
	expect("newest, finished, to wait for", lookup(ToWait), newer)
	expect("the active one", lookup(ToChange), older)
	end(older)
	expect("newest, none active", lookup(ToChange), newer)
	if dir, err := p.Active("some"); dir != "" || err != nil {
		t.Errorf("Active = %s, %v; want no task", dir, err)
	}
	if _, err := p.Find("sone"); err == nil || !strings.Contains(err.Error(), "did you mean some?") {
		t.Errorf("Find of a misspelled name: got %v, want a suggestion", err)
	}
	expect("the id", p.Find, launch("some", 0))
}
