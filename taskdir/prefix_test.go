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
		name        string
		id          string
		rejected    []string
		abbreviated []string
		accepted    []string
	}{
		{
			name:        "shop-db",
			id:          "shop-db" + generatedSuffix,
			rejected:    []string{"shop", "shop-db-2", "shop-db-202"},
			abbreviated: []string{"sh", "shop-d"},
			accepted:    []string{"shop-", "shop-db", "shop-db-", "shop-db-2027", "shop-db-20270104", "shop-db-20270104-101500-k3"},
		},
		{name: "pr-12", id: "pr-12" + generatedSuffix, rejected: []string{"pr", "pr-1"}, accepted: []string{"pr-"}},
		{name: "pr-1a", id: "pr-1a" + generatedSuffix, abbreviated: []string{"pr-1"}},
		{name: "app2", id: "app2" + generatedSuffix, rejected: []string{"app"}},
		{name: "web", id: "web" + generatedSuffix, rejected: []string{"web-2", "web-20"}},
		{name: "webhook", id: "webhook" + generatedSuffix, abbreviated: []string{"web"}},
		{name: "webHook", id: "webHook" + generatedSuffix, abbreviated: []string{"web"}},
		{name: "shop_db", id: "shop_db" + generatedSuffix, rejected: []string{"shop"}, accepted: []string{"shop_"}},
		{name: "shop.exec", id: "shop.exec" + generatedSuffix, rejected: []string{"shop"}, accepted: []string{"shop."}},
		{name: "shop db", id: "shop-db" + generatedSuffix, rejected: []string{"shop", "shop-db"}},
		{name: "web-0", id: "web---mesos.instance--" + generatedSuffix, rejected: []string{"web"}},

		// IDs that a user chose.
		{name: "shop-db", id: "shop-db-blue", accepted: []string{"sh", "shop", "shop-db-b"}},
		{name: "shop-db", id: "shop-db-20270104", accepted: []string{"shop", "shop-db-2"}},
		{name: "backup", id: "nightly-20270104-101500-prod", accepted: []string{"ni", "nightly", "nightly-2"}},
	} {
		t.Run(tt.id, func(t *testing.T) {
			l := Locations{Root: t.TempDir()}
			dir := makeNamedTask(t, l.Root, tt.id, tt.name)
			expect := func(query string, purpose Purpose, want Match) {
				t.Helper()
				if got, err := l.Lookup(query, purpose); got != want || err != nil {
					t.Errorf("Lookup(%q, %d) = %+v, %v; want %+v", query, purpose, got, err, want)
				}
			}
			for _, query := range slices.Concat(tt.rejected, tt.abbreviated, tt.accepted) {
				expect(query, ToRead, Match{Dir: dir})
			}
			for _, purpose := range []Purpose{ToWait, ToChange} {
				for _, query := range tt.accepted {
					expect(query, purpose, Match{Dir: dir})
				}
				for _, query := range tt.abbreviated {
					expect(query, purpose, Match{Dir: dir, Abbreviated: true})
				}
				for _, query := range tt.rejected {
					got, err := l.Lookup(query, purpose)
					want := fmt.Sprintf("task %q not found in %s; did you mean %s?", query, l.Root, tt.name)
					if _, ok := errors.AsType[*NotFoundError](err); !ok || err.Error() != want || got.Dir != "" {
						t.Errorf("Lookup(%q, %d) = %+v, %v; want the error %s", query, purpose, got, err, want)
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
		"shop": "did you mean shop-db, shop-web?",
		"web":  `2 task IDs start with "web"`, // ruling out web-db must not select webhook
	} {
		match, err := l.Lookup(query, ToChange)
		if err == nil {
			t.Fatalf("Lookup(%q) selected %s", query, match.Dir)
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
	if got, err := l.Lookup("shop-db", ToChange); got != (Match{Dir: dir}) || err != nil {
		t.Errorf("Lookup(shop-db) = %+v, %v; want %s", got, err, dir)
	}
	_, err := l.Lookup("shop", ToChange)
	checkContains(t, "shop", fmt.Sprint(err), "not found", "did you mean shop-db"+generatedSuffix)
}

func TestLookupAcceptsEveryPrefixOfMesosID(t *testing.T) {
	l := Locations{Root: t.TempDir(), Mesos: t.TempDir()}
	id := "shop-db" + generatedSuffix // a framework can choose any ID
	dir := makeContainer(t, l.Mesos, "executor", "container", fmt.Sprintf(`{"version": 1, "id": %q, "task": {"name": "shop-db"}}`, id))
	for end := 1; end < len(id); end++ {
		if got, err := l.Lookup(id[:end], ToChange); got != (Match{Dir: dir}) || err != nil {
			t.Errorf("Lookup(%q) = %+v, %v; want %s", id[:end], got, err, dir)
		}
	}
}
