package programs

import (
	"debug/buildinfo"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
)

// Container returns the path of dewar-container. It skips tb unless that program can run a task
// with the default isolation.
func Container(tb testing.TB) string {
	tb.Helper()
	dir := Dir(tb)
	if !HasContainer(dir) {
		needs.Missing(tb, "dewar-container with seccomp (gcc, a static C library, libseccomp and pkg-config)")
	}
	return filepath.Join(dir, "dewar-container")
}

// HasContainer reports whether dir has a dewar-container that was built with seccomp.
func HasContainer(dir string) bool {
	info, err := buildinfo.ReadFile(filepath.Join(dir, "dewar-container"))
	if err != nil {
		return false
	}
	for _, setting := range info.Settings {
		if setting.Key == "-tags" {
			return slices.Contains(strings.Split(setting.Value, ","), "seccomp")
		}
	}
	return false
}
