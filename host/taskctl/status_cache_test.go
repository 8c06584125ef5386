package taskctl

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/taskview"
)

// cacheFixture is a task that a host shutdown has stopped after one failure, and a cache that
// holds its status.
type cacheFixture struct {
	*testing.T
	dir    task.Dir
	launch task.Launch
	cache  *statusCache
	now    time.Time // late enough for the task to have a stamp
}

func (f *cacheFixture) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func newCacheFixture(t *testing.T, root string) *cacheFixture {
	f := &cacheFixture{T: t, now: time.Now().Add(24 * time.Hour)}
	f.launch = task.Launch{ID: "t", Task: task.DefaultTask(), Owner: "me", User: "me"}
	p := task.DefaultProcess()
	p.Name, p.Cmdline, p.MaxFailures = "p", "false", 2
	f.launch.Task.Name, f.launch.Task.Processes = "web", []task.Process{p}
	var err error
	f.dir, err = launch.CreateDir(root, f.launch, func(task.Dir) error { return nil })
	f.must(err)
	j, err := journal.Open(f.dir.Journal(), journal.Options{Reserve: -1}, nil)
	f.must(err)
	run, at := task.RunID{Process: "p"}, machine.Instant{Boot: 1, Wall: 1}
	for i, r := range []machine.Record{
		machine.Created{ID: "t", Name: "web", Format: machine.JournalFormat}, machine.Attached{BootID: "before"},
		machine.Forking{RunID: run}, machine.Started{RunID: run, Pid: 7}, machine.Ended{RunID: run, State: machine.RunFailed, Exit: new(1), At: at},
		machine.KillRequested{By: "a test", Shutdown: true}, machine.Cleaning{Result: machine.Killed}, machine.Finalizing{},
		machine.Clearing{}, machine.Cleared{}, machine.Finished{State: machine.Killed, Reason: "shut down"},
	} {
		f.must(j.Append(journal.Ordinary, machine.Encode(uint64(i+1), at, r)))
	}
	f.must(j.Close())
	home := t.TempDir()
	f.cache = openStatusCache(func(name string) string { return map[string]string{"HOME": home}[name] })
	f.checkListing()
	return f
}

// list returns the JSON and text of a listing.
func (f *cacheFixture) list(cache *statusCache) string {
	statuses := readStatuses([]taskdir.TaskRef{{ID: "t", Dir: f.dir}}, cache, f.now)
	encoded, err := json.Marshal(statuses)
	f.must(err)
	return string(encoded) + taskview.List(statuses, f.now, func(_ *taskview.Status, line string) string { return line })
}

func (f *cacheFixture) checkListing() {
	f.Helper()
	want := f.list(nil)
	for range 2 {
		if got := f.list(f.cache); got != want {
			f.Errorf("with the cache:\n%s\nwithout:\n%s", got, want)
		}
	}
}

// markEntry changes the cached status, so that a listing shows whether it was used.
func (f *cacheFixture) markEntry() {
	entries := f.cache.load()
	if len(entries) != 1 {
		f.Fatalf("the cache has %d entries, want 1", len(entries))
	}
	entries[string(f.dir)].Status.Cause = "from the cache"
	f.must(f.cache.save(entries))
	if got := f.list(f.cache); !strings.Contains(got, "from the cache") {
		f.Fatalf("the cache was not used:\n%s", got)
	}
}

func editFile(path string, edit func([]byte) []byte) error {
	data, err := os.ReadFile(path)
	return errors.Join(err, os.WriteFile(path, edit(data), 0o600))
}

func TestStatusCacheInvalidation(t *testing.T) {
	truncate := func(b []byte) []byte { return b[:len(b)-5] }
	for name, change := range map[string]func(f *cacheFixture) error{
		"task started over": func(f *cacheFixture) error { return launch.StartOver(f.dir, &f.launch) },
		"task resumed":      func(f *cacheFixture) error { return launch.Reset(f.dir) },
		"task removed":      func(f *cacheFixture) error { return os.RemoveAll(string(f.dir)) },
		"journal truncated": func(f *cacheFixture) error { return editFile(f.dir.Journal(), truncate) },
		"task.json damaged": func(f *cacheFixture) error { return editFile(f.dir.TaskJSON(), truncate) },
		"groups damaged":    func(f *cacheFixture) error { return os.WriteFile(f.dir.Cgroups(), []byte("{"), 0o600) },
		"cache removed":     func(f *cacheFixture) error { return os.Remove(f.cache.path) },
		"cache truncated":   func(f *cacheFixture) error { return editFile(f.cache.path, truncate) },
		"cache edited": func(f *cacheFixture) error {
			return editFile(f.cache.path, func(b []byte) []byte { return bytes.ReplaceAll(b, []byte("KILLED"), []byte("FAILED")) })
		},
		"cache writable by others": func(f *cacheFixture) error { return os.Chmod(f.cache.path, 0o666) },
		"cache is a directory": func(f *cacheFixture) error {
			return errors.Join(os.Remove(f.cache.path), os.Mkdir(f.cache.path, 0o700))
		},
		"cache of another build": func(f *cacheFixture) error {
			f.cache.program += "0"
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newCacheFixture(t, t.TempDir())
			f.markEntry()
			f.must(change(f))
			f.checkListing()
		})
	}
}

func TestStatusCacheSkipsInvalidUTF8(t *testing.T) {
	f := newCacheFixture(t, filepath.Join(t.TempDir(), "\xff"))
	if entries := f.cache.load(); len(entries) != 0 {
		t.Errorf("the cache has %v, want no entries", entries)
	}
}

func TestStatusCacheSample(t *testing.T) {
	data, err := os.ReadFile("testdata/status-cache-1")
	dir := t.TempDir()
	cache := &statusCache{base: dir, path: filepath.Join(dir, "status"), program: "1-2-3"}
	if err := errors.Join(err, os.WriteFile(cache.path, data, 0o600)); err != nil {
		t.Fatal(err)
	}
	entry := cache.load()["/var/lib/dewar/tasks/backup"]
	if entry == nil || entry.Stamp != 4711 || entry.Status.State != machine.Success {
		t.Errorf("got %+v, want a successful task with stamp 4711", entry)
	}
}
