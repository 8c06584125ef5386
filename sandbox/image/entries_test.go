//go:build linux

package image

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestForeignFilesAreKept(t *testing.T) {
	s := Store(t.TempDir())
	short := strings.Repeat("a", 24)
	long := strings.Repeat("b", 64)
	isForeign := map[string]bool{
		"images/" + long + ".json":                   false,
		"layers/" + short + "/file":                  false,
		"layers/" + short + ".whole.part/file":       false,
		"owned/" + short + "/" + short + "/file":     false,
		"artifacts/@0/" + long:                       false,
		"artifacts/@0/" + long + "-0123456789abcdef": false,

		"artifacts/@0/" + long + ".bak": true,
		"images/index.json":             true,
		"layers/roads/file":             true,
		"layers/roads.part":             true,
		"owned/file":                    true,
		"owned/cars/" + short + "/file": true,
		"owned/" + short + "/file":      true,
		"artifacts/release/" + long:     true,
		"artifacts/app@1/file":          true,
	}
	for name := range isForeign {
		path := filepath.Join(string(s), name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte("{}"), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := s.Collect(false, func(Image) bool { return false }); err != nil {
		t.Error(err)
	}
	for _, a := range s.Artifacts() {
		if _, err := s.RemoveArtifact(a, false); err != nil {
			t.Error(err)
		}
	}
	for name, want := range isForeign {
		_, err := os.Stat(filepath.Join(string(s), name))
		if kept := err == nil; kept != want {
			t.Errorf("%s: kept = %t, want %t", name, kept, want)
		}
	}
}
