package launch

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/test/support/needs"
)

// makeOldDir creates an hour-old directory in root that contains the given files.
func makeOldDir(t *testing.T, root, name string, files ...string) {
	t.Helper()
	dir := filepath.Join(root, name)
	if err := os.Mkdir(dir, 0o711); err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		if err := os.WriteFile(filepath.Join(dir, f), nil, 0o640); err != nil {
			t.Fatal(err)
		}
	}
	backdate(t, dir)
}

func backdate(t *testing.T, path string) {
	t.Helper()
	past := time.Now().Add(-time.Hour)
	if err := os.Chtimes(path, past, past); err != nil {
		t.Fatal(err)
	}
}

func TestListPartial(t *testing.T) {
	root := t.TempDir()
	makeOldDir(t, root, "dead+aaaaaa", "task.json", "lock", "journal", "shutdown+bcdefg",
		"executor.yaml", "brain.log.new", "status.spare.3") // as left by an interrupted gc
	makeOldDir(t, root, "held+bbbbbb")
	makeOldDir(t, root, "whole")
	if err := os.Mkdir(filepath.Join(root, "young+cccccc"), 0o711); err != nil {
		t.Fatal(err)
	}
	release := holdLock(t, filepath.Join(root, "held+bbbbbb", "lock"))
	defer release() // the exit status is irrelevant
	backdate(t, filepath.Join(root, "held+bbbbbb"))
	names, err := ListPartial(root, time.Now())
	if err != nil || strings.Join(names, " ") != "dead+aaaaaa" {
		t.Fatalf("ListPartial = %v, %v", names, err)
	}
	if err := RemovePartial(root, names[0]); err != nil {
		t.Error(err)
	}
	checkDirEntries(t, root, "held+bbbbbb", "whole", "young+cccccc")
}

// Directories that Dewar did not create are kept, even if their names are similar.
func TestPartialIgnoresUnrelatedDirectories(t *testing.T) {
	for _, test := range []struct{ name, extraFile string }{
		{"lost+found", ""},      // five letters
		{"abcdef", ""},          // six letters, but no separator
		{"c++-projects", ""},    // a dash
		{"g++abcdef", ""},       // invalid task ID
		{"+abcdef", ""},         // no ID
		{"-x+abcdef", ""},       // invalid task ID
		{"big+ABCDEF", ""},      // capitals
		{"zero+abcde0", ""},     // a digit that is never used
		{"long+abcdefg", ""},    //
		{"photos+abcdef", "me"}, // a user's file
		{"wishes+abcdef", "shutdown+x"},
		{"notes+abcdef", "notes+bcdefg"}, // only shutdown is written under such a name
	} {
		t.Run(test.name, func(t *testing.T) {
			root := t.TempDir()
			files := []string{"task.json"}
			if test.extraFile != "" {
				files = append(files, test.extraFile)
			}
			makeOldDir(t, root, test.name, files...)
			checkNotPartial(t, root, test.name)
			entries, err := os.ReadDir(filepath.Join(root, test.name))
			if err != nil || len(entries) != len(files) {
				t.Errorf("remaining entries = %v, %v", entries, err)
			}
		})
	}
}

// checkNotPartial checks that ListPartial does not list name and RemovePartial rejects it.
func checkNotPartial(t *testing.T, root, name string) {
	t.Helper()
	if names, err := ListPartial(root, time.Now()); err != nil || len(names) != 0 {
		t.Errorf("ListPartial = %v, %v", names, err)
	}
	if err := RemovePartial(root, name); err == nil {
		t.Errorf("%s was removed", name)
	}
	checkDirEntries(t, root, name)
}

// Symlinks are not followed: the target directory is neither removed nor locked.
func TestPartialIgnoresSymlinks(t *testing.T) {
	root, outside := t.TempDir(), t.TempDir()
	makeOldDir(t, outside, "dead", "task.json")
	if err := os.Symlink(filepath.Join(outside, "dead"), filepath.Join(root, "dead+abcdef")); err != nil {
		t.Fatal(err)
	}
	checkNotPartial(t, root, "dead+abcdef")
	checkDirEntries(t, filepath.Join(outside, "dead"), "task.json")
}

// The directory may have been locked since it was listed.
func TestRemovePartialKeepsLockedDirectory(t *testing.T) {
	root := t.TempDir()
	makeOldDir(t, root, "dead+abcdef", "task.json")
	release := holdLock(t, filepath.Join(root, "dead+abcdef", "lock"))
	defer release() // the exit status is irrelevant
	var held *filelock.HeldError
	if err := RemovePartial(root, "dead+abcdef"); !errors.As(err, &held) {
		t.Errorf("RemovePartial: got %v, want a *filelock.HeldError", err)
	}
	checkDirEntries(t, filepath.Join(root, "dead+abcdef"), "lock", "task.json")
}

func TestPartialIgnoresOtherUsers(t *testing.T) {
	needs.Root(t)
	root := t.TempDir()
	makeOldDir(t, root, "dead+abcdef", "task.json")
	if err := os.Chown(filepath.Join(root, "dead+abcdef"), 65534, 65534); err != nil {
		t.Fatal(err)
	}
	checkNotPartial(t, root, "dead+abcdef")
}

func TestPartialNameIsValid(t *testing.T) {
	for range 1000 {
		if name := partialName("x"); checkPartialName(name) != nil {
			t.Fatal(checkPartialName(name))
		}
	}
}
