package inotify

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// watchAtLimit returns a DirWatcher that has not got an instance.
func watchAtLimit(t *testing.T, dir string) *DirWatcher {
	t.Helper()
	d, err := WatchDir(dir, unix.IN_CREATE)
	if err != nil {
		t.Fatal(err)
	}
	if err := d.watcher.Close(); err != nil {
		t.Fatal(err)
	}
	d.watcher = nil
	t.Cleanup(func() { d.Close() })
	return d
}

func TestPollingEndsWithTheLimit(t *testing.T) {
	dir := t.TempDir()
	d := watchAtLimit(t, dir)
	if events, err := d.Wait(t.Context(), time.Time{}); err != nil || len(events) != 1 || events[0].Mask != unix.IN_Q_OVERFLOW {
		t.Fatalf("the poll returned %+v, %v; want an overflow", events, err)
	}
	if events, err := d.Wait(t.Context(), time.Now().Add(2*pollInterval)); err != nil || len(events) != 0 {
		t.Fatalf("an idle directory has the events %+v, %v", events, err)
	}
	if err := os.WriteFile(filepath.Join(dir, "new"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if events, err := d.Wait(t.Context(), time.Time{}); err != nil || len(events) != 1 || events[0].Name != "new" {
		t.Errorf("got %+v, %v; want the new file", events, err)
	}
}

func TestPollNoticesReplacedDirectory(t *testing.T) {
	dir := t.TempDir()
	d := watchAtLimit(t, dir)
	if err := os.Rename(dir, dir+".old"); err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if events, err := d.Wait(t.Context(), time.Time{}); err != nil || len(events) != 1 || events[0].Mask != unix.IN_DELETE_SELF {
		t.Errorf("got %+v, %v; want IN_DELETE_SELF", events, err)
	}
}
