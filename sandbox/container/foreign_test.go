package container

import (
	"os"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
)

// Read rejects a file in another user's directory, because the file controls what root does.
func TestReadRejectsForeignDirectory(t *testing.T) {
	needs.Root(t)
	dir := t.TempDir()
	if err := Write(dir, Setup{TaskDir: "/t", Run: "web/0", Args: []string{"sh"}, Cwd: "/"}); err != nil {
		t.Fatal(err)
	}
	if _, err := Read(dir); err != nil {
		t.Errorf("Read of root's directory: %v", err)
	}
	if err := os.Chown(dir, 65534, 65534); err != nil {
		t.Fatal(err)
	}
	if setup, err := Read(dir); err == nil || !strings.Contains(err.Error(), "the directory is owned by uid 65534") || setup.Run != "" {
		t.Errorf("got %+v, %v; want an ownership error", setup, err)
	}
}
