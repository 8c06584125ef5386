package remote

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/wait"
)

func TestReadVolumes(t *testing.T) {
	const size, path = 1 << 20, "volumes/roles/eng dewar/v1"
	l := &MeteredLocal{Local: Local(t.TempDir())}
	dir := filepath.Join(string(l.Local), path)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	for i, name := range []string{"first", "second"} {
		if err := os.WriteFile(filepath.Join(dir, name), make([]byte, size), 0o644); err != nil {
			t.Fatal(err)
		}
		wait.Until(t, "the "+name+" file to be counted", func() bool {
			spaces, err := l.ReadVolumes(t.Context(), "h", []string{path, "volumes/roles/eng/gone"})
			if err != nil {
				t.Fatal(err)
			}
			s := spaces[0]
			return s.Used/size == int64(i+1) && s.Free(4*size) == 4*size-s.Used && s.Free(size) == 0 && s.Free(1<<62) == s.Available &&
				strings.Contains(spaces[1].Error, "no such file")
		})
	}
	for _, path := range []string{"", "slaves/a/b/c", "volumes/roles/../..", "volumes/roles/eng", "volumes/roles/eng/v1/below"} {
		if _, err := l.ReadVolumes(t.Context(), "h", []string{path}); err == nil {
			t.Errorf("ReadVolumes(%q) succeeded", path)
		}
	}
}
