package sandbox

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/task"
)

func TestReadLogTail(t *testing.T) {
	dir, id := task.Dir(t.TempDir()), task.RunID{Process: "web", Run: 3}
	path := filepath.Join(dir.Logs(id), "stderr")
	if err := os.MkdirAll(dir.Logs(id), 0o755); err != nil {
		t.Fatal(err)
	}
	secret := filepath.Join(t.TempDir(), "secret")
	write := func(path, text string) {
		t.Helper()
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(secret, "secret")

	write(path, strings.Repeat("x", 9000)+"the end")
	got, err := ReadLogTail(dir, id, "stderr", os.Geteuid(), 4096)
	if err != nil {
		t.Fatalf("regular file: %v", err)
	}
	if len(got) != 4096 {
		t.Errorf("length of the tail = %v, want 4096", len(got))
	}
	if !strings.HasSuffix(string(got), "the end") {
		t.Errorf(`tail = %q, want suffix "the end"`, got)
	}
	if got, err := ReadLogTail(dir, id, "stderr", os.Geteuid()+1, 4096); err == nil {
		t.Errorf("another user's file was read: %q", got)
	}
	for name, plant := range map[string]func() error{
		"symlink":          func() error { return os.Symlink(secret, path) },
		"hard link":        func() error { return os.Link(secret, path) },
		"a directory":      func() error { return os.Mkdir(path, 0o700) },
		"dangling symlink": func() error { return os.Symlink("nowhere", path) },
	} {
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
		if err := plant(); err != nil {
			t.Fatal(err)
		}
		if got, err := ReadLogTail(dir, id, "stderr", os.Geteuid(), 4096); err == nil {
			t.Errorf("%s was read: %q", name, got)
		}
	}
}
