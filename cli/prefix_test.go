package cli

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

// The binaries find each other in the layout of a package that is unpacked anywhere.
func TestRunFromAnyPrefix(t *testing.T) {
	needs.Time(t)
	s := newShell(t)
	prefix := t.TempDir()
	for _, name := range []string{"bin/dewar", "bin/dewar-executor", "libexec/dewar/dewar-shim"} {
		path := filepath.Join(prefix, name)
		if out, err := exec.Command("install", "-D", programs.Path(t, filepath.Base(name)), path).CombinedOutput(); err != nil {
			t.Fatalf("install %s: %v: %s", name, err, out)
		}
	}
	container := filepath.Join(prefix, "libexec/dewar/dewar-container")
	if err := os.WriteFile(container, []byte("#!/bin/sh\necho dewar-container other\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, override := range []string{"", filepath.Join(prefix, "libexec/dewar")} {
		run := func(args ...string) (string, error) {
			cmd := exec.Command(filepath.Join(prefix, "bin/dewar"), args...)
			cmd.Env = append(append(cmd.Environ(), s.env...), "PATH=/usr/bin:/bin", "DEWAR_LIBEXEC="+override)
			out, err := cmd.CombinedOutput()
			return string(out), err
		}
		if out, err := run("simplerun", "--", "true"); err != nil {
			t.Errorf("DEWAR_LIBEXEC=%s: simplerun: %v: %s", override, err, out)
		}
		if out, _ := run("doctor"); !strings.Contains(out, container+" is version other") { // the exit status depends on the host
			t.Errorf("DEWAR_LIBEXEC=%s: doctor does not report %s:\n%s", override, container, out)
		}
	}
}
