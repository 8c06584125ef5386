package why

import (
	"strings"
	"testing"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

func TestDiagnoseNotExecutable(t *testing.T) {
	v := &taskdir.View{Dir: "/t", Launch: &task.Launch{Task: task.Task{
		Artifacts: []task.Artifact{{URL: "https://repo.example/serve", Dest: "bin/"}},
		Files:     []task.File{{Path: "start.sh"}, {Path: "ok.sh", Mode: new(task.FileMode(0o700))}},
	}}}
	for line, want := range map[string]string{
		"bash: line 1: /t/sandbox/bin/serve: Permission denied": "entry in artifacts",
		"bash: line 1: ./start.sh: Permission denied":           "entry in files",
		"bash: line 1: ./ok.sh: Permission denied":              "",
		"cat: /etc/shadow: Permission denied":                   "",
	} {
		if got := diagnoseFile(v, "", line); !strings.HasSuffix(got, want) || want == "" && got != "" {
			t.Errorf("%s\ngot %q, want suffix %q", line, got, want)
		}
	}
}
