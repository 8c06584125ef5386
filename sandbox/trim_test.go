package sandbox

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/task"
)

const testSegmentSize = 64 << 10

// writeSegments creates log files of the process web, named RUN/FILE, and returns their directory.
func writeSegments(t *testing.T, dir task.Dir, names ...string) string {
	logs := filepath.Dir(dir.Logs(task.RunID{Process: "web"}))
	for _, name := range names {
		for _, parent := range []string{logs, filepath.Join(dir.Runs(), "web")} {
			if err := os.MkdirAll(filepath.Join(parent, filepath.Dir(name)), 0o755); err != nil {
				t.Fatal(err)
			}
		}
		if err := os.WriteFile(filepath.Join(logs, name), []byte(strings.Repeat("request\n", testSegmentSize/8)), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return logs
}

func describeSegment(path string) string {
	content, err := os.ReadFile(path)
	switch {
	case err != nil:
		return "gone"
	case len(content) == 0:
		return "empty"
	case len(content) == testSegmentSize:
		return "kept"
	case string(content) == trimNote:
		return "note"
	case strings.HasPrefix(string(content), trimNote+"request\n"):
		return "note+end"
	}
	return "corrupt"
}

func TestTrimLogs(t *testing.T) {
	names := []string{"10/stdout.2", "10/stdout.1", "10/stdout", "9/stdout.1", "9/stdout"} // the earlier run has written last
	for _, c := range []struct {
		other, limit int64 // in segments
		want         string
	}{
		{0, 7, "kept kept kept kept kept"},
		{93, 100, "kept kept kept kept kept"},
		{0, 6, "kept kept kept note kept"},
		{0, 4, "kept kept kept note+end empty"},
		{0, 3, "note kept kept note+end empty"},
		{8, 10, "gone note kept note+end empty"},
		{9, 10, "gone note+end empty note+end empty"},
		{11, 10, "kept kept kept kept kept"},
	} {
		dir := task.Dir(t.TempDir())
		logs := writeSegments(t, dir, names...)
		freed, err := TrimLogs(dir, []string{"web", "unstarted"}, (5+c.other)*testSegmentSize, c.limit*testSegmentSize)
		var got []string
		for _, name := range names {
			got = append(got, describeSegment(filepath.Join(logs, name)))
		}
		wantFreed := int64(5-strings.Count(c.want, "kept")) * testSegmentSize
		if err != nil || strings.Join(got, " ") != c.want || freed != wantFreed {
			t.Errorf("%+v: got %v, and %d bytes freed (%v)", c, got, freed, err)
		}
	}
}

func TestTrimLogsIgnoresLinks(t *testing.T) {
	dir := task.Dir(t.TempDir())
	logs := writeSegments(t, dir, "0/stdout")
	outside := writeSegments(t, task.Dir(t.TempDir()), "0/stdout", "0/stderr")
	for _, err := range []error{
		os.Symlink(outside+"/0/stdout", logs+"/0/stdout.1"),
		os.Link(outside+"/0/stderr", logs+"/0/stderr"),
		os.Mkdir(dir.Runs()+"/web/1", 0o755),
		os.Symlink(outside+"/0", logs+"/1"),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	if _, err := TrimLogs(dir, []string{"web"}, 11*testSegmentSize, 10*testSegmentSize); err != nil {
		t.Error(err)
	}
	for path, want := range map[string]string{logs + "/0/stdout": "empty", outside + "/0/stdout": "kept", outside + "/0/stderr": "kept"} {
		if got := describeSegment(path); got != want {
			t.Errorf("%s is %s, want %s", path, got, want)
		}
	}
}
