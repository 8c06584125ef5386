package doctor

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
)

func TestContainerBuildDefects(t *testing.T) {
	needs.Time(t)
	goTool, dir := needs.Go(t), t.TempDir()
	source, binary := filepath.Join(dir, "main.go"), filepath.Join(dir, "dewar-container")
	for _, tt := range []struct {
		tags, directive  string
		seccomp, dynamic bool
	}{
		{"netgo,seccomp", "", true, false},
		{"netgo", `//go:cgo_import_dynamic _ _ "libc.so.6"`, false, true},
	} {
		if err := os.WriteFile(source, []byte("package main\n"+tt.directive+"\nfunc main() {}\n"), 0o644); err != nil {
			t.Fatal(err)
		}
		args := []string{"build", "-o", binary, "-tags", tt.tags, source}
		if out, err := exec.Command(goTool, args...).CombinedOutput(); err != nil {
			t.Fatalf("go %v: %v: %s", args, err, out)
		}
		got := strings.Join(containerBuildDefects(binary), "; ")
		if strings.Contains(got, "without seccomp") == tt.seccomp || strings.Contains(got, "dynamically") != tt.dynamic {
			t.Errorf("built with %q: defects = %q, want seccomp %t and dynamic %t", tt.tags, got, tt.seccomp, tt.dynamic)
		}
	}
}
