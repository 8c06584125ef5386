package sandbox

import (
	"os"
	"testing"

	"github.com/dewarhq/dewar/task"
)

func TestPrune(t *testing.T) {
	dir := task.Dir(t.TempDir())
	old, kept := task.RunID{Process: "a web ü", Run: 3}, task.RunID{Process: "a web ü", Run: 4}
	for _, run := range []task.RunID{old, kept} {
		writeFile(t, dir.Status(run))
		writeFile(t, dir.Logs(run)+"/stdout")
	}
	for range 2 {
		if err := Prune(dir, old); err != nil {
			t.Fatal(err)
		}
	}
	for path, wantExists := range map[string]bool{dir.Run(old): false, dir.Logs(old): false, dir.Status(kept): true, dir.Logs(kept) + "/stdout": true} {
		if _, err := os.Lstat(path); (err == nil) != wantExists {
			t.Errorf("%s: exists %v (%v), want %v", path, err == nil, err, wantExists)
		}
	}
}

func TestPruneMissingRun(t *testing.T) {
	if err := Prune(task.Dir(t.TempDir()), task.RunID{Process: "web"}); err != nil {
		t.Error(err)
	}
}

func TestPruneDoesNotFollowSymlinks(t *testing.T) {
	run := task.RunID{Process: "web", Run: 3}
	for name, plant := range map[string]func(dir task.Dir, outside string) (link, target string){
		".logs": func(dir task.Dir, outside string) (string, string) { return dir.Sandbox() + "/.logs", outside },
		"the process": func(dir task.Dir, outside string) (string, string) {
			return dir.Sandbox() + "/.logs/web", outside + "/web"
		},
		"the run":         func(dir task.Dir, outside string) (string, string) { return dir.Logs(run), outside + "/web/3" },
		"up to our files": func(dir task.Dir, _ string) (string, string) { return dir.Sandbox() + "/.logs", "../runs" },
	} {
		t.Run(name, func(t *testing.T) {
			dir, outside := task.Dir(t.TempDir()), t.TempDir()
			writeFile(t, outside+"/web/3/stdout")
			writeFile(t, string(dir)+"/runs/web/3/status")
			link, target := plant(dir, outside)
			if err := os.MkdirAll(link, 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.Remove(link); err != nil {
				t.Fatal(err)
			}
			if err := os.Symlink(target, link); err != nil {
				t.Fatal(err)
			}
			_ = removeLogs(dir, run) // it may return an error because it did not follow the link
			for _, path := range []string{outside + "/web/3/stdout", string(dir) + "/runs/web/3/status"} {
				if _, err := os.Lstat(path); err != nil {
					t.Errorf("pruning went through the link: %v", err)
				}
			}
		})
	}
}
