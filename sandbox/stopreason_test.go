package sandbox

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/task"
)

func TestWriteStopReason(t *testing.T) {
	dir, u := task.Dir(t.TempDir()), testOwner(t)
	if err := Create(dir, u, OwnerOnly); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(dir.Sandbox(), StopReason)
	for _, reason := range []string{"the task is killed: too old", "web is restarted"} {
		if err := WriteStopReason(dir, u, reason); err != nil {
			t.Fatal(err)
		}
		text, err := os.ReadFile(path)
		if err != nil || string(text) != reason+"\n" {
			t.Errorf("%q, %v; want %q", text, err, reason)
		}
		if got, want := modeAndOwner(t, path), fmt.Sprintf("-rw-r--r-- %d", u.UID); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// No matter what the user replaces the file with, no other file is written.
func TestWriteStopReasonDoesNotFollowLinks(t *testing.T) {
	for name, plant := range map[string]func(path, victim string) error{
		"symlink":                           func(path, victim string) error { return os.Symlink(victim, path) },
		"symlink at the temporary name":     func(path, victim string) error { return os.Symlink(victim, path+".new") },
		"hard link":                         func(path, victim string) error { return os.Link(victim, path) },
		"a directory":                       func(path, _ string) error { return os.MkdirAll(path+"/full", 0o755) },
		"a directory at the temporary name": func(path, _ string) error { return os.MkdirAll(path+".new/full", 0o755) },
	} {
		t.Run(name, func(t *testing.T) {
			dir, u := task.Dir(t.TempDir()), testOwner(t)
			if err := Create(dir, u, OwnerOnly); err != nil {
				t.Fatal(err)
			}
			victim, path := filepath.Join(string(dir), "victim"), filepath.Join(dir.Sandbox(), StopReason)
			writeFile(t, victim)
			before := modeAndOwner(t, victim)
			if err := plant(path, victim); err != nil {
				t.Fatal(err)
			}
			err := WriteStopReason(dir, u, "enough")
			if (err != nil) != strings.HasPrefix(name, "a directory") {
				t.Errorf("WriteStopReason: %v", err)
			}
			text, readErr := os.ReadFile(victim)
			if readErr != nil {
				t.Fatalf("read the victim: %v", readErr)
			}
			if string(text) != "x" {
				t.Errorf(`content of the victim = %q, want "x"`, text)
			}
			if got := modeAndOwner(t, victim); got != before {
				t.Errorf("mode and owner of the victim = %q, want %q", got, before)
			}
			if got := modeAndOwner(t, path); err == nil && got != fmt.Sprintf("-rw-r--r-- %d", u.UID) {
				t.Errorf("the reason is %s", got)
			}
		})
	}
}
