package released

import (
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v4"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

// packageEntry is an item of contents in one of the nfpm files in packaging.
type packageEntry struct {
	Src      string `yaml:"src"`
	Dst      string `yaml:"dst"`
	Type     string `yaml:"type"`
	Packager string `yaml:"packager"` // "": both deb and rpm
}

// entriesInEtc returns the files that the tree's package for side, such as "agent", puts into
// /etc. It expands trees. Src is relative to the top of the repository.
func entriesInEtc(t *testing.T, side string) []packageEntry {
	t.Helper()
	data, err := os.ReadFile("../../packaging/" + side + ".yaml")
	if err != nil {
		t.Fatal(err)
	}
	var description struct {
		Contents []packageEntry `yaml:"contents"`
	}
	if err := yaml.Unmarshal(data, &description); err != nil {
		t.Fatal(err)
	}
	var files []packageEntry
	for _, entry := range description.Contents {
		if !strings.HasPrefix(entry.Dst, "/etc") || entry.Type == "dir" {
			continue
		}
		source := path.Join("packaging/files", side, strings.TrimPrefix(entry.Src, "files/"))
		err := fs.WalkDir(os.DirFS("../.."), source, func(name string, d fs.DirEntry, err error) error {
			if err == nil && !d.IsDir() {
				file := entry
				file.Src = name
				file.Dst = path.Join(entry.Dst, strings.TrimPrefix(name, source))
				files = append(files, file)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return files
}

// If a deb changes a file in /etc that a user has edited, or adds one that a user has created, dpkg
// asks which one to keep, and an unattended upgrade fails. So every such file must be the same as in
// the last release, and thus in all from 0.6 on. A file that has to change cannot be part of the deb; see scheduler.yaml.
func TestFilesInEtcAreUnchanged(t *testing.T) {
	needs.Program(t, "git")
	release := programs.LastRelease()
	if err := release.CheckHistory(); err != nil {
		t.Skip(err)
	}
	compared := 0
	for _, side := range []string{"agent", "aurora", "scheduler"} {
		for _, file := range entriesInEtc(t, side) {
			if !strings.HasPrefix(file.Type, "config|noreplace") {
				t.Errorf("%s has the type %q, so an upgrade would overwrite a user's changes", file.Dst, file.Type)
			}
			if file.Packager == "rpm" {
				continue
			}
			current, err := os.ReadFile(filepath.Join("../..", file.Src))
			if err != nil {
				t.Fatal(err)
			}
			released, err := exec.Command("git", "show", release.Commit+":"+path.Join("packaging/files", side, file.Dst)).Output()
			if err != nil {
				t.Errorf("release %s has no %s: %v", release, file.Dst, err)
			} else if diff := cmp.Diff(string(released), string(current)); diff != "" {
				t.Errorf("%s has changed since release %s; add a new setting to laterSettings in packaging/pages (-release +tree):\n%s", file.Dst, release, diff)
			}
			compared++
		}
	}
	if compared == 0 {
		t.Error("found no files for /etc")
	}
}
