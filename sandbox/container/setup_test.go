package container

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dewarhq/dewar/task"
)

func TestSetupRoundTrip(t *testing.T) {
	dir := t.TempDir()
	iso := task.DefaultIsolation()
	iso.Capabilities = []string{} // none, which is different from unset
	iso.Volumes = []task.Volume{{Source: "/a", Target: "/b", ReadOnly: true}}
	want := Setup{
		TaskDir: "/tasks/t", Run: "web/3", Args: []string{"sh", "-c", "true"}, Env: []string{"A=b"}, Cwd: "/tasks/t/sandbox",
		UID: 7, GID: 8, Groups: []int{9}, Umask: 0o027, NoNewPrivs: true,
		Rlimits: map[string]task.Rlimit{"core": {Soft: 0, Hard: task.Unlimited}}, Defaults: []string{"core"}, Isolation: iso,
	}
	if err := Write(dir, want); err != nil {
		t.Fatal(err)
	}
	got, err := Read(dir)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("mismatch (-want +got):\n%s", diff)
	}
	if got.Isolation.Capabilities == nil {
		t.Error("an empty capability list was read back as the default")
	}
	for _, name := range []string{SetupName, UnstartedName} {
		if info, err := os.Stat(filepath.Join(dir, name)); err != nil || info.Mode().Perm()&0o007 != 0 {
			t.Errorf("%s: got %v, %v; want no access for others", name, info.Mode(), err)
		}
	}
}

func TestUnstarted(t *testing.T) {
	dir := t.TempDir()
	s, unstarted, err := Unstarted(dir)
	if err != nil {
		t.Fatalf("no file: %v", err)
	}
	if s != "" {
		t.Errorf(`no file: message = %q, want ""`, s)
	}
	if unstarted {
		t.Error("no file: unstarted = true, want false")
	}
	if err := Write(dir, Setup{Run: "web/3"}); err != nil {
		t.Fatal(err)
	}
	s, unstarted, err = Unstarted(dir)
	if err != nil {
		t.Fatalf("after Write: %v", err)
	}
	if want := "set up the isolation of web/3: dewar-container exited before the setup was complete"; s != want {
		t.Errorf("after Write: message = %q, want %q", s, want)
	}
	if !unstarted {
		t.Error("after Write: unstarted = false, want true")
	}
	died := s + "\nruntime/cgo: pthread_create failed\nSIGABRT: abort\n"
	if err := os.WriteFile(filepath.Join(dir, UnstartedName), []byte(died), 0o600); err != nil {
		t.Fatal(err)
	}
	if got, _, _ := Unstarted(dir); got != s+" (runtime/cgo: pthread_create failed)" {
		t.Errorf("runtime crash: %q", got)
	}
	if err := os.WriteFile(filepath.Join(dir, UnstartedName), []byte(strings.Repeat("x", 3*maxMessageSize)), 0o600); err != nil {
		t.Fatal(err)
	}
	if s, _, _ := Unstarted(dir); len(s) != maxMessageSize {
		t.Errorf("long message: got %d bytes", len(s))
	}
}

func TestReadRejectsIncompleteSetup(t *testing.T) {
	dir := t.TempDir()
	for _, text := range []string{"", "{", "{}", `{"args":["a"],"cwd":"x","task_dir":"/t","run":"r/1"}`, `{"args":["a"],"cwd":"/x","run":"r/1"}`} {
		if err := os.WriteFile(filepath.Join(dir, SetupName), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if setup, err := Read(dir); err == nil || !strings.HasPrefix(err.Error(), "read the isolation") {
			t.Errorf("%q: got %+v, %v; want a read error", text, setup, err)
		}
	}
}

func TestAvailable(t *testing.T) {
	dir := t.TempDir()
	program := filepath.Join(dir, Program)
	if err := os.WriteFile(program, nil, 0o755); err != nil {
		t.Fatal(err)
	}
	err := Available(program)
	if os.Geteuid() != 0 {
		if err == nil || !strings.Contains(err.Error(), "isolation requires root") {
			t.Errorf("as a user: %v", err)
		}
		return
	}
	if err != nil {
		t.Error(err)
	}
	if err := Available(filepath.Join(dir, "other")); err == nil || !strings.Contains(err.Error(), "is not installed") {
		t.Errorf("missing program: %v", err)
	}
	if err := Available(dir); err == nil || !strings.Contains(err.Error(), "is not an executable file") {
		t.Errorf("a directory: %v", err)
	}
}

func TestClearWithoutIsolation(t *testing.T) {
	dir := t.TempDir()
	for range 2 {
		if err := Clear(dir); err != nil {
			t.Error(err)
		}
	}
	if ShmDir(dir) == ShmDir(dir+"x") || ShmDir(dir) != ShmDir(dir+"/") {
		t.Error("ShmDir is not a function of the cleaned directory")
	}
}
