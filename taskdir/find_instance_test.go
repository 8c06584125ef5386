package taskdir

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/task"
)

// makeInstance creates a task of the job east/www/ENVIRONMENT/web that was launched age ago.
func makeInstance(t *testing.T, l Locations, environment string, instance int, age time.Duration) task.Dir {
	t.Helper()
	id := fmt.Sprintf("www-%s-web-%d-%s", environment, instance, age)
	dir := makeContainer(t, l.Mesos, id, "container", fmt.Sprintf(`{"version": 1, "id": %q,
		"job": {"cluster": "east", "role": "www", "environment": %q, "name": "web"},
		"task": {"name": "p", "processes": [{"name": "p", "cmdline": "true"}]}, "instance": %d}`, id, environment, instance))
	if err := os.Chtimes(dir.TaskJSON(), time.Time{}, time.Now().Add(-age)); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestFindByInstance(t *testing.T) {
	l := Locations{Root: t.TempDir(), Mesos: t.TempDir()}
	replaced := makeInstance(t, l, "prod", 1, 4*time.Hour)
	current := makeInstance(t, l, "prod", 1, 3*time.Hour)
	tenth := makeInstance(t, l, "prod", 10, 2*time.Hour)
	makeInstance(t, l, "test", 1, time.Hour)
	for query, want := range map[string]task.Dir{
		"www/prod/web/1":      current,
		"east/www/prod/web/1": current,
		"www-prod-web-1":      current,
		"www-prod-web-1-4":    replaced,
		"www/prod/web/10":     tenth,
		"www/prod/web/0":      "",
		"www/prod/web":        "",
		"west/www/prod/web/1": "",
	} {
		if got, err := l.Find(query); got != want {
			t.Errorf("Find(%q) = %q, %v; want %q", query, got, err, want)
		}
	}
	if dir, err := l.Lookup("www/prod/web/1", ToChange); err == nil {
		t.Errorf("ToChange chose %s among two unfinished tasks", dir)
	}
}

func TestPredecessorsOfInstance(t *testing.T) {
	l := Locations{Root: t.TempDir(), Mesos: t.TempDir()}
	makeInstance(t, l, "test", 1, 5*time.Hour)
	makeInstance(t, l, "prod", 2, 4*time.Hour)
	want := makeInstance(t, l, "prod", 1, 3*time.Hour)
	v, err := Read(makeInstance(t, l, "prod", 1, 2*time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	makeInstance(t, l, "prod", 1, time.Hour)
	if got, err := l.Predecessors(v); len(got) != 1 || got[0].Dir != want {
		t.Errorf("Predecessors = %v, %v; want only %s", got, err, want)
	}
}

func TestFindSuggestsTasksOfJob(t *testing.T) {
	l := Locations{Root: t.TempDir(), Mesos: t.TempDir()}
	makeInstance(t, l, "prod", 0, 20*time.Second)
	makeInstance(t, l, "prod", 0, 5*time.Second)
	makeInstance(t, l, "test", 1, 9*time.Second)
	for query, want := range map[string]string{
		"web":          "www-prod-web-0-5s, www-test-web-1-9s",
		"www/prod/web": "www-prod-web-0-5s",
		"eb":           "",
	} {
		_, err := l.Find(query)
		if _, got, _ := strings.Cut(fmt.Sprint(err), "a job with that name: "); got != want {
			t.Errorf("Find(%q): %v; want the suggestion %q", query, err, want)
		}
	}
}
