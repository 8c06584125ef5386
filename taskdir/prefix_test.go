package taskdir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/dewarhq/dewar/task"
)

// generatedSuffix follows the name in an ID from task.NewID.
const generatedSuffix = "-20270104-101500-k3fd"

// makeNamedTask creates a task directory whose task.json has only the names.
func makeNamedTask(t *testing.T, root, id, name string) task.Dir {
	t.Helper()
	dir := task.Dir(filepath.Join(root, id))
	if err := os.Mkdir(string(dir), 0o711); err != nil {
		t.Fatal(err)
	}
	names := fmt.Sprintf(`{"version": 1, "id": %q, "task": {"name": %q}}`, id, name)
	if err := os.WriteFile(dir.TaskJSON(), []byte(names), 0o640); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestLookupByPrefix(t *testing.T) {
	for _, tt := range []struct {
		name       string
		id         string
		rejected   []string
		suggestion string
		accepted   []string
	}{
		{
			name:       "shop-db",
			id:         "shop-db" + generatedSuffix,
			rejected:   []string{"sh", "shop", "shop-", "shop-d"},
			suggestion: "shop-db",
			accepted:   []string{"shop-db", "shop-db-2027", "shop-db-20270104", "shop-db-20270104-101500-k3"},
		},
		{name: "web", id: "web" + generatedSuffix, rejected: []string{"web-", "web-2", "web-202"}, suggestion: "web" + generatedSuffix},
		{name: "webhook", id: "webhook" + generatedSuffix, rejected: []string{"web"}, suggestion: "webhook"},
		{name: "shop db", id: "shop-db" + generatedSuffix, rejected: []string{"shop-db"}, suggestion: "shop-db" + generatedSuffix},

		// IDs that a user chose.
		{name: "simple", id: "pr-12", rejected: []string{"pr", "pr-", "pr-1"}, suggestion: "pr-12", accepted: []string{"pr-12", "simple"}},
		{name: "shop-db", id: "shop-db-20270104", rejected: []string{"shop-db-2027"}, suggestion: "shop-db-20270104"},
	} {
		t.Run(tt.id, func(t *testing.T) {
			l := Locations{Root: t.TempDir()}
			dir := makeNamedTask(t, l.Root, tt.id, tt.name)
			expect := func(query string, purpose Purpose) {
				t.Helper()
				if got, err := l.Lookup(query, purpose); got != dir || err != nil {
					t.Errorf("Lookup(%q, %d) = %q, %v; want %s", query, purpose, got, err, dir)
				}
			}
			for _, query := range slices.Concat(tt.rejected, tt.accepted) {
				expect(query, ToRead)
			}
			for _, purpose := range []Purpose{ToWait, ToChange} {
				for _, query := range tt.accepted {
					expect(query, purpose)
				}
				for _, query := range tt.rejected {
					got, err := l.Lookup(query, purpose)
					want := fmt.Sprintf("task %q not found in %s; did you mean %s?", query, l.Root, tt.suggestion)
					if _, ok := errors.AsType[*NotFoundError](err); !ok || err.Error() != want || got != "" {
						t.Errorf("Lookup(%q, %d) = %q, %v; want the error %s", query, purpose, got, err, want)
					}
				}
			}
		})
	}
}

func TestLookupByPrefixOfSeveralTasks(t *testing.T) {
	l := Locations{Root: t.TempDir()}
	for _, name := range []string{"shop-db", "shop-web", "web-db", "webhook"} {
		makeNamedTask(t, l.Root, name+generatedSuffix, name)
	}
	makeNamedTask(t, l.Root, "shop-db-20270105-090000-aaaa", "shop-db")
	for query, want := range map[string]string{
		"shop":         "did you mean shop-db, shop-web?",
		"web":          "did you mean web-db, webhook?",
		"shop-db-2027": `2 task IDs start with "shop-db-2027"`,
	} {
		dir, err := l.Lookup(query, ToChange)
		if err == nil {
			t.Fatalf("Lookup(%q) selected %s", query, dir)
		}
		checkContains(t, query, err.Error(), want)
	}
}

// A task whose task.json is damaged, or belongs to another user, has its name only in its ID.
func TestLookupByNameOfUnreadableTask(t *testing.T) {
	l := Locations{Root: t.TempDir()}
	dir := makeNamedTask(t, l.Root, "shop-db"+generatedSuffix, "shop-db")
	if err := os.Truncate(dir.TaskJSON(), 0); err != nil {
		t.Fatal(err)
	}
	if got, err := l.Lookup("shop-db", ToChange); got != dir || err != nil {
		t.Errorf("Lookup(shop-db) = %+v, %v; want %s", got, err, dir)
	}
	_, err := l.Lookup("shop", ToChange)
	checkContains(t, "shop", fmt.Sprint(err), "not found", "did you mean shop-db"+generatedSuffix)
}

func TestLookupRejectsPrefixOfMesosID(t *testing.T) {
	l := Locations{Root: t.TempDir(), Mesos: t.TempDir()}
	const id = "www-prod-web-12-3k9x"
	makeContainer(t, l.Mesos, "executor", "container", fmt.Sprintf(`{"version": 1, "id": %q, "task": {"name": "web"}}`, id))
	for end := 1; end < len(id); end++ {
		if got, err := l.Lookup(id[:end], ToChange); err == nil {
			t.Errorf("Lookup(%q) selected %s", id[:end], got)
		}
	}
}
