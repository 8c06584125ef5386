package programs

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/needs"
)

func useTempCache(t *testing.T) {
	saved := tempDir
	tempDir = t.TempDir()
	t.Cleanup(func() {
		releaseAll()
		tempDir = saved
	})
}

// releaseAll drops the locks that a process holds until it exits.
func releaseAll() {
	for _, lock := range inUse.locks {
		lock.Close()
	}
	inUse.locks = nil
}

func buildEmpty(dir string) error { return os.Mkdir(dir, 0o700) }

func TestCachedBuildsOnce(t *testing.T) {
	useTempCache(t)
	if _, err := treeBuilds.get("key", func(string) error { return errors.New("broken") }); err == nil {
		t.Fatal("cached() succeeded although the build failed")
	}
	var builds atomic.Int32
	var group sync.WaitGroup
	for range 8 {
		group.Go(func() {
			dir, err := treeBuilds.get("key", func(dir string) error {
				builds.Add(1)
				return buildEmpty(dir)
			})
			if err != nil {
				t.Error(err)
			} else if info, err := os.Stat(dir); err != nil || info.Mode().Perm() != 0o755 {
				t.Errorf("Stat() = %v, %v; want mode 0755", info, err)
			}
		})
	}
	group.Wait()
	if got := builds.Load(); got != 1 {
		t.Errorf("got %d builds, want 1", got)
	}
}

func TestCachedEvictsOnlyIdleEntries(t *testing.T) {
	useTempCache(t)
	var entries []string
	for i := range treeBuilds.maxIdle + 2 {
		entry, err := treeBuilds.get(strconv.Itoa(i), buildEmpty)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(entry, time.Time{}, time.Unix(int64(1+i), 0)); err != nil {
			t.Fatal(err)
		}
		entries = append(entries, entry)
		if i == 0 {
			releaseAll()
		}
	}
	for i, entry := range entries {
		_, err := os.Stat(entry)
		if exists, want := err == nil, i > 0; exists != want {
			t.Errorf("entry %d exists = %v, want %v", i, exists, want)
		}
	}
}

func TestSourceKey(t *testing.T) {
	needs.Go(t)
	needs.Time(t)
	root := t.TempDir()
	write := func(name, content string) {
		path := filepath.Join(root, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(content), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	key := func() string {
		key, err := sourceKey(root, []target{{packages: []string{"./cmd/..."}}, {tags: "extra"}})
		if err != nil {
			t.Fatal(err)
		}
		return key
	}
	write("go.mod", "module m\n\ngo 1.26\n")
	write("go.sum", "")
	write("cmd/a/main.go", "package main\nimport _ \"m/lib\"\n")
	write("lib/lib.go", "package lib\nimport _ \"embed\"\n//go:embed page.html\nvar page string\n")
	write("lib/page.html", "")
	for _, step := range []struct {
		file, content string
		changesKey    bool
	}{
		{"lib/lib_test.go", "package lib\n", false},
		{"unused/unused.go", "package unused\n", false},
		{"lib/page.html", "new", true},
		{"lib/without.go", "//go:build !extra\n\npackage lib\n", true},
		{"go.mod", "module m\n\ngo 1.25\n", true},
	} {
		before := key()
		write(step.file, step.content)
		if changed := key() != before; changed != step.changesKey {
			t.Errorf("writing %s: key changed = %v, want %v", step.file, changed, step.changesKey)
		}
	}
}
