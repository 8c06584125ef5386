package cgroup

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// Requests to a partition are throttled on its disk.
func TestWholeDisk(t *testing.T) {
	sys := t.TempDir()
	disk := filepath.Join(sys, "devices", "vda")
	block := filepath.Join(sys, "block")
	for _, dir := range []string{disk + "/vda1", block} {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	for name, text := range map[string]string{"dev": "254:0\n", "vda1/dev": "254:1\n", "vda1/partition": "1\n"} {
		if err := os.WriteFile(filepath.Join(disk, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	for link, to := range map[string]string{"254:0": disk, "254:1": disk + "/vda1"} {
		if err := os.Symlink(to, filepath.Join(block, link)); err != nil {
			t.Fatal(err)
		}
	}
	for _, device := range []string{"254:0", "254:1"} {
		if got, err := wholeDisk(device, block); err != nil || got != "254:0" {
			t.Errorf("%s is on %q, %v", device, got, err)
		}
	}
	if _, err := deviceOf("/proc"); !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("deviceOf(/proc): got %v, want ErrUnsupported", err)
	}
	if _, err := deviceOf(""); err == nil {
		t.Error("deviceOf accepted an empty path")
	}
}
