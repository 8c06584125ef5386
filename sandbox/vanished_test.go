package sandbox

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/task"
)

func TestIdentifyVolume(t *testing.T) {
	inodeOnly := func(identity string) string { return strings.Split(identity, "-")[0] }
	for name, tc := range map[string]struct {
		script string // runs next to the volume
		known  func(string) string
		want   string // in the problem; "" if the volume is accepted
	}{
		"unchanged":            {},
		"emptied":              {script: "rm volume/db"},
		"moved":                {script: "mv volume old; cp -r old volume"},
		"missing":              {script: "mv volume old", want: "/volume is missing"},
		"replaced":             {script: "mv volume old; mkdir volume", want: "/volume is empty"},
		"new file system":      {script: "mv volume old; mkdir -p volume/lost+found", want: "/volume is empty"},
		"earlier release":      {script: "mv volume old; mkdir volume", known: func(string) string { return "" }},
		"no birth time":        {script: "rm volume/db", known: inodeOnly},
		"no birth time, other": {script: "mv volume old; mkdir volume", known: inodeOnly, want: "/volume is empty"},
	} {
		t.Run(name, func(t *testing.T) {
			dir, s := task.Dir(t.TempDir()), task.Storage{Name: "data"}
			run := func(script string) {
				cmd := exec.Command("sh", "-ec", script)
				cmd.Dir = string(dir)
				if out, err := cmd.CombinedOutput(); err != nil {
					t.Fatalf("%v: %s", err, out)
				}
			}
			run("mkdir volume; touch volume/db; ln -s volume dewar-storage-data")
			known, err := IdentifyVolume(dir, s, "")
			if err != nil {
				t.Fatal(err)
			}
			if tc.known != nil {
				known = tc.known(known)
			}
			run(tc.script)
			identity, err := IdentifyVolume(dir, s, known)
			if tc.want == "" {
				if err != nil || identity == "" {
					t.Errorf("got %q, %v; want an identity", identity, err)
				}
				return
			}
			vanished, ok := errors.AsType[*VanishedError](err)
			if !ok {
				t.Fatalf("got %q, %v; want a VanishedError", identity, err)
			}
			if !strings.Contains(vanished.Problem, tc.want) {
				t.Errorf("got the problem %q, want %q", vanished.Problem, tc.want)
			}
		})
	}
}

// The root of every ext4 file system has inode 2, and a deleted directory's inode is reused at once.
func TestSameInodeWithOtherBirthTime(t *testing.T) {
	dir, s := task.Dir(t.TempDir()), task.Storage{Name: "data"}
	if err := os.Mkdir(filepath.Join(string(dir), s.ContainerPath()), 0o700); err != nil {
		t.Fatal(err)
	}
	identity, err := IdentifyVolume(dir, s, "")
	if err != nil {
		t.Fatal(err)
	}
	inode, _, hasBirthTime := strings.Cut(identity, "-")
	_, birthTime, _ := strings.Cut(RecordedIdentity("testdata", s), "-")
	if birthTime != "1798506000.012345678" {
		t.Fatalf("the sample has the birth time %q", birthTime)
	}
	if _, err := IdentifyVolume(dir, s, inode+"-"+birthTime); errors.As(err, new(*VanishedError)) != hasBirthTime {
		t.Errorf("got %v for the directory %s", err, identity)
	}
}
