package metrics

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/dewarhq/dewar/sandbox/cgroup"
)

func TestIdleCgroupIsNotReadAgain(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "task"), 0o700); err != nil {
		t.Fatal(err)
	}
	group := cgroup.Open(cgroup.Location{Unified: dir}).Task()
	cache := UsageCache{}
	for i, step := range []struct {
		usage cgroup.Usage
		stat  string
		want  int64
	}{
		{cgroup.Usage{CPU: 1, Memory: 100}, "active_file 10\n", 90},
		{cgroup.Usage{CPU: 1, Memory: 100}, "active_file 20\n", 90},
		{cgroup.Usage{CPU: 2, Memory: 100}, "active_file 20\n", 80},
		{cgroup.Usage{CPU: 2, Memory: 99}, "active_file 30\n", 70},
	} {
		for name, content := range map[string]string{"memory.current": "100\n", "memory.stat": step.stat} {
			if err := os.WriteFile(filepath.Join(dir, "task", name), []byte(content), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if got := cache.read("", group, step.usage).unreclaimable; got != step.want {
			t.Errorf("step %d: got %d, want %d", i, got, step.want)
		}
	}
}
