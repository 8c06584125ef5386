package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dewarhq/dewar/test/support/needs"
)

// TestMain lets tests run the test binary as the lanes command.
func TestMain(m *testing.M) {
	// These cgroups belong to the enclosing run. Cleaning them up would remove empty cgroups
	// that other tests are about to use.
	os.Unsetenv("DEWAR_OWN_GROUPS")
	if os.Getenv("LANES_IS_MAIN") == "1" || len(os.Args) > 1 && subcommands[os.Args[1]] != nil {
		main()
		os.Exit(0)
	}
	os.Exit(m.Run())
}

func TestIsWorldReadable(t *testing.T) {
	needs.Root(t) // an ordinary user's temporary directory may have an unreadable parent
	base, err := os.MkdirTemp("", "lanes-open-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(base); err != nil {
			t.Error(err)
		}
	})
	dir := filepath.Join(base, "tree")
	if err := os.MkdirAll(filepath.Join(dir, ".git"), 0o700); err != nil {
		t.Fatal(err)
	}
	writeFile(t, filepath.Join(dir, "go.mod"), "module m\n")
	chmod := func(path string, mode os.FileMode) {
		t.Helper()
		if err := os.Chmod(path, mode); err != nil {
			t.Fatal(err)
		}
	}
	for _, step := range []struct {
		name string
		do   func()
		want bool
	}{
		{"below an unreadable directory", func() { chmod(dir, 0o755) }, false},
		{"readable", func() { chmod(base, 0o711) }, true},
		{"with an unreadable file", func() { chmod(filepath.Join(dir, "go.mod"), 0o600) }, false},
	} {
		step.do()
		if got := isWorldReadable(dir); got != step.want {
			t.Errorf("%s: isWorldReadable = %v, want %v", step.name, got, step.want)
		}
	}
}

func TestCopyTree(t *testing.T) {
	from, to := t.TempDir(), filepath.Join(t.TempDir(), "copy")
	for _, name := range []string{".git/config", "bin/dewar", "task/bin/kept.go"} {
		writeFile(t, filepath.Join(from, name), name)
	}
	if err := os.Chmod(filepath.Join(from, "task/bin/kept.go"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink("bin", filepath.Join(from, "task/link")); err != nil {
		t.Fatal(err)
	}
	if err := copyTree(from, to); err != nil {
		t.Fatal(err)
	}
	var got []string
	err := filepath.WalkDir(to, func(path string, e os.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			info, err := e.Info()
			if err != nil {
				return err
			}
			got = append(got, strings.TrimPrefix(path, to)+" "+info.Mode().String())
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	want := []string{"/task/bin/kept.go -rwxr--r--", "/task/link Lrwxrwxrwx"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("copied (-want +got):\n%s", diff)
	}
}

func TestKillLeaked(t *testing.T) {
	bin, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	program, err := os.ReadFile(needs.Program(t, "sleep"))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(bin, "sleep"), program, 0o755); err != nil {
		t.Fatal(err)
	}
	if pids := killLeaked(bin); len(pids) != 0 {
		t.Fatalf("killLeaked() = %v before starting a process, want none", pids)
	}
	cmd := exec.Command(filepath.Join(bin, "sleep"), "3600")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	pids := killLeaked(bin)
	if err := cmd.Wait(); err == nil || cmd.ProcessState.String() != "signal: killed" {
		t.Errorf("Wait() = %v (%s), want signal: killed", err, cmd.ProcessState)
	}
	if want := []string{strconv.Itoa(cmd.Process.Pid)}; !cmp.Equal(pids, want) {
		t.Errorf("killLeaked() = %v, want %v", pids, want)
	}
}

func writeFile(t *testing.T, path, content string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
		t.Fatal(err)
	}
}
