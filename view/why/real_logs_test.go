package why

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/task"
)

// The files have the one-line cause in their second line. Its first message must also be in each report.
func TestReportsOfRealLogs(t *testing.T) {
	paths, err := filepath.Glob("../../supervisor/testdata/*/*.txt")
	if err != nil || len(paths) == 0 {
		t.Fatalf("found no logs: %v", err)
	}
	for _, path := range paths {
		data, err := os.ReadFile(path)
		must(t, err)
		parts := strings.SplitN(string(data), "\n", 4)
		message, _, _ := strings.Cut(parts[1], " […] ")
		message, _, _ = strings.Cut(message, "; ")
		stdout, stderr, _ := strings.Cut(parts[3], "--- stderr\n")

		v := failedTask(t, "web", "")
		dir := v.Dir.Logs(task.RunID{Process: "web"})
		must(t, os.MkdirAll(dir, 0o700), os.WriteFile(dir+"/stdout", []byte(stdout), 0o600), os.WriteFile(dir+"/stderr", []byte(stderr), 0o600))
		var forJob strings.Builder
		for _, l := range QuoteTask(v, "web") {
			forJob.WriteString(l.Text + "\n")
		}
		for name, report := range map[string]string{"dewar why": Explain(v, AllProcesses, TaskOnly).String(), "job run": forJob.String()} {
			if !strings.Contains(report, message) {
				t.Errorf("%s: %s lacks %q:\n%s", path, name, message, report)
			}
		}
	}
}
