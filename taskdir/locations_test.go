package taskdir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// makeContainer creates a container directory under an agent's work directory, with text as its
// task.json.
func makeContainer(t testing.TB, work, executor, id, text string) task.Dir {
	t.Helper()
	dir := task.Dir(filepath.Join(work, "slaves/S1/frameworks/F1/executors", executor, "runs", id))
	if err := os.MkdirAll(string(dir), 0o711); err != nil {
		t.Fatal(err)
	}
	if text != "" {
		if err := os.WriteFile(dir.TaskJSON(), []byte(text), 0o640); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestAgentTasks(t *testing.T) {
	p := Locations{Root: t.TempDir(), Mesos: t.TempDir()}
	if err := os.Mkdir(filepath.Join(p.Root, "own"), 0o711); err != nil {
		t.Fatal(err)
	}
	web := makeContainer(t, p.Mesos, "e1", "c1", `{"version": 1, "id": "web-1", "task": {"name": "x"}}`)
	odd := makeContainer(t, filepath.Join(p.Mesos, "agent"), "e1", "c2", `{"id": "odd-1a2b", "known_as": "odd/one", "task": {}}`)
	torn := makeContainer(t, p.Mesos, "e2", "c3", `{"version": 1, "i`)
	makeContainer(t, p.Mesos, "e3", "c4", "") // another kind of executor
	other := makeContainer(t, p.Mesos, "../../F2/executors/e4", "c5", `{"version": 1, "id": "web-1"}`)
	old := makeContainer(t, p.Mesos, "e6", "c6", `{"version": 1, "id": "db-1"}`)
	again := makeContainer(t, p.Mesos, "e6", "c7", `{"version": 1, "id": "db-1"}`)
	if err := os.Chtimes(old.TaskJSON(), time.Time{}, time.Now().Add(-time.Hour)); err != nil {
		t.Fatal(err)
	}
	for _, link := range []string{"e1/runs/latest", "e5"} {
		if err := os.Symlink("c1", filepath.Join(p.Mesos, "slaves/S1/frameworks/F1/executors", link)); err != nil {
			t.Fatal(err)
		}
	}
	all, err := p.Tasks()
	if err != nil {
		t.Fatal(err)
	}
	var ids []string
	for _, f := range all {
		ids = append(ids, f.ID)
	}
	if got, want := fmt.Sprint(ids), "[c3 db-1 db-1 odd-1a2b own web-1 web-1]"; got != want {
		t.Errorf("got IDs %s, want %s", got, want)
	}
	for query, want := range map[string]task.Dir{
		"odd": odd, "odd/one": odd, "c3": torn, string(web): web, "c1": web, "own": task.Dir(filepath.Join(p.Root, "own")),
		"db-1": again, "db": again, "c6": old,
	} {
		if dir, err := p.Find(query); err != nil || dir != want {
			t.Errorf("Find(%q) = %s, %v; want %s", query, dir, err, want)
		}
	}
	own := newTestTask(t, p.Root, "web-1", task.Process{Name: "p"}).dir
	if dir, err := p.Find(string(own)); err != nil || dir != own {
		t.Errorf("Find by directory = %s, %v", dir, err)
	}
	if _, err := p.Find("web"); !strings.Contains(fmt.Sprint(err), string(own)) {
		t.Errorf("Find by an ambiguous prefix: got %v, want the directories", err)
	}
	var ambiguous *NotFoundError
	if _, err := p.Find("web-1"); !errors.As(err, &ambiguous) || !strings.Contains(err.Error(), string(web)) || !strings.Contains(err.Error(), string(other)) {
		t.Errorf("Find of a duplicate ID: got %v, want both directories", err)
	}
	if v, err := Read(web); err != nil || v.Container == nil || *v.Container != (Container{"S1", "F1", "e1", "c1"}) {
		t.Errorf("got %+v, %v; want the container's IDs", v, err)
	}
}

// A user who cannot read root's tasks is told that hidden tasks exist.
func TestHiddenTasks(t *testing.T) {
	needs.User(t)
	p := Locations{Root: t.TempDir(), Mesos: t.TempDir()}
	web := makeContainer(t, p.Mesos, "e1", "c1", `{"version": 1, "id": "web-1"}`)
	if err := os.Chmod(web.TaskJSON(), 0); err != nil {
		t.Fatal(err)
	}
	_, err := p.Find("web-1")
	checkContains(t, "web-1", fmt.Sprint(err), `task "web-1" not found`, "no permission to read 1 task of other users")
}

// The View of an announced task has its ZooKeeper node path, which is empty if there is no
// node.
func TestAnnounced(t *testing.T) {
	work := t.TempDir()
	dir := makeContainer(t, work, "e", "c", `{"version": 1, "id": "web-1", "task": {"name": "web", "processes": [{"name": "p", "cmdline": "true"}], "announce": {}}}`)
	for file, want := range map[string]string{"": "", "/aurora/x/": "", "/aurora/x/member_1\n": "/aurora/x/member_1"} {
		if err := os.WriteFile(dir.Announced(), []byte(file), 0o600); err != nil {
			t.Fatal(err)
		}
		if v := mustRead(t, dir); v.Announced == nil || *v.Announced != want {
			t.Errorf("%q: got %+v, want announcement %+v", file, v, want)
		}
	}
	if err := os.WriteFile(dir.Announced(), []byte("/aurora/x/member_1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for dead, want := range map[time.Duration]string{time.Second: "/aurora/x/member_1", time.Minute: ""} {
		failing := encodeFields("version", "1", "signal", "11", "count", "3", "wall", fmt.Sprint(time.Now().Add(-dead).UnixNano()), "end", "1")
		if err := os.WriteFile(dir.SupervisorFailing(), []byte(failing), 0o600); err != nil {
			t.Fatal(err)
		}
		if v := mustRead(t, dir); v.Announced == nil || *v.Announced != want {
			t.Errorf("%s after the supervisor died: Announced = %+v, want %q", dead, v.Announced, want)
		}
	}
	plain := makeContainer(t, work, "e", "d", `{"version": 1, "id": "db-1", "task": {"name": "db", "processes": [{"name": "p", "cmdline": "true"}]}}`)
	if v := mustRead(t, plain); v.Announced != nil {
		t.Errorf("Announced = %q without announce, want nil", *v.Announced)
	}
}

// A missing or unreadable agent directory is reported.
func TestLocationsString(t *testing.T) {
	needs.User(t)
	closed := t.TempDir()
	makeContainer(t, closed, "e1", "c1", `{"version": 1, "id": "web-1"}`)
	if err := os.Chmod(closed, 0); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.Chmod(closed, 0o700) })
	for mesos, want := range map[string]string{
		"":               "/r",
		"/nowhere":       "/r and /nowhere (not a Mesos agent's work directory)",
		closed:           "/r and " + closed + " (permission denied)",
		DefaultMesosRoot: "/r",
	} {
		if _, err := os.Stat(mesos); mesos == DefaultMesosRoot && err == nil {
			continue // this host has an agent
		}
		if got := (Locations{Root: "/r", Mesos: mesos}).String(); got != want {
			t.Errorf("%q: %s, want %s", mesos, got, want)
		}
	}
}

// Agents keep directories for a week, so finding tasks among thousands must be fast.
func BenchmarkAgentTasks(b *testing.B) {
	p := Locations{Root: b.TempDir(), Mesos: b.TempDir()}
	for i := range 5000 {
		makeContainer(b, p.Mesos, fmt.Sprint("e", i%1000), fmt.Sprint("c", i), fmt.Sprintf(`{"version": 1, "id": "web-%d", "task": {}}`, i))
	}
	for b.Loop() {
		if all, err := p.Tasks(); err != nil || len(all) != 5000 {
			b.Fatal(len(all), err)
		}
	}
}
