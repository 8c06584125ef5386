package sandbox

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/task"
)

const (
	kb       = 1024
	lineSize = 16
)

// numberedLines returns the lines that fill a log from one offset to another.
func numberedLines(from, to int) string {
	var b strings.Builder
	for offset := from; offset < to; offset += lineSize {
		fmt.Fprintf(&b, "%015d\n", offset)
	}
	return b.String()
}

// writeLogs creates log files of the process web, given their sizes in KB by RUN/FILE. It returns
// their directory and a trimmer for which no log is open.
func writeLogs(t *testing.T, sizes map[string]int) (string, *LogTrimmer) {
	dir := task.Dir(t.TempDir())
	logs := filepath.Dir(dir.Logs(task.RunID{Process: "web"}))
	for name, size := range sizes {
		for _, parent := range []string{logs, filepath.Join(dir.Runs(), "web")} {
			if err := os.MkdirAll(filepath.Join(parent, filepath.Dir(name)), 0o755); err != nil {
				t.Fatal(err)
			}
		}
		if err := os.WriteFile(filepath.Join(logs, name), []byte(numberedLines(0, size*kb)), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	notOpen := func(task.RunID, string, bool) error { return fs.ErrClosed }
	return logs, &LogTrimmer{Dir: dir, Processes: []string{"web", "unstarted"}, MinKeep: 50 * kb, Rotate: notOpen}
}

// trimTwice trims the logs, of a sandbox with other KB of other files, as two measurements do.
func trimTwice(t *testing.T, trimmer *LogTrimmer, other int) {
	t.Helper()
	for range 2 {
		_, before := trimmer.findLogs()
		freed, remaining, err := trimmer.Trim(int64(other*kb)+before, 1000*kb)
		if err != nil {
			t.Fatalf("Trim: %v", err)
		}
		_, after := trimmer.findLogs()
		if freed != before-after {
			t.Errorf("freed bytes = %v, want %v", freed, before-after)
		}
		if remaining != after {
			t.Errorf("remaining bytes = %v, want %v", remaining, after)
		}
	}
}

// describeLogFile tells what remains of a file that had size KB.
func describeLogFile(path string, size int) string {
	content, err := os.ReadFile(path)
	if err == nil && len(content) == 0 { // it was rotated
		content, err = os.ReadFile(path + ".1")
	}
	end, noted := strings.CutPrefix(string(content), protocol.TrimNote)
	switch {
	case err != nil:
		return "gone"
	case end != numberedLines(size*kb-len(end), size*kb):
		return "corrupt"
	case noted:
		return fmt.Sprint("last ", (len(end)+kb/2)/kb)
	case len(end) == size*kb:
		return "kept"
	}
	return "cut without a note"
}

func TestTrimLogs(t *testing.T) {
	for _, c := range []struct {
		name  string
		other int // KB
		sizes map[string]int
		want  string // in the order of the names
	}{
		{"below the threshold", 500, map[string]int{"0/stdout": 392}, "kept"},
		{"above it", 500, map[string]int{"0/stdout": 408}, "last 250"},
		{"rotated files", 0, map[string]int{"0/stdout": 300, "0/stdout.1": 300, "0/stdout.2": 300}, "kept, last 200, gone"},
		{"a quiet log", 0, map[string]int{"0/stderr": 100, "0/stdout": 800}, "kept, last 400"},
		{"two busy logs", 0, map[string]int{"0/stderr": 400, "0/stdout": 500}, "last 250, last 250"},
		{"earlier runs", 0, map[string]int{"10/stdout": 300, "8/stdout": 300, "9/stdout": 300}, "kept, last 4, last 200"},
		{"a crash after a rotation", 0, map[string]int{"0/stderr": 1, "0/stderr.1": 64, "0/stderr.2": 64, "1/stdout": 900}, "kept, last 3, gone, last 500"},
		{"a file that nearly fills the disk", 996, map[string]int{"0/stdout": 400}, "last 50"},
		{"a small log beside it", 996, map[string]int{"0/stdout": 60}, "kept"},
		{"other files exceed the limit", 1004, map[string]int{"0/stdout": 400}, "kept"},
	} {
		logs, trimmer := writeLogs(t, c.sizes)
		trimTwice(t, trimmer, c.other)
		var got []string
		for _, name := range slices.Sorted(maps.Keys(c.sizes)) {
			got = append(got, describeLogFile(filepath.Join(logs, name), c.sizes[name]))
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

// A program that has a log open can read all of it, and finds nothing that it has read under its name.
func TestTrimLogsLeavesOpenFileIntact(t *testing.T) {
	logs, trimmer := writeLogs(t, map[string]int{"0/stdout": 900})
	f, err := os.Open(logs + "/0/stdout")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	trimTwice(t, trimmer, 0)
	if got, err := io.ReadAll(f); err != nil || string(got) != numberedLines(0, 900*kb) {
		t.Errorf("the reader got %d bytes (%v), want the original", len(got), err)
	}
	if got, err := os.ReadFile(logs + "/0/stdout"); err != nil || len(got) > 0 {
		t.Errorf("stdout has %d bytes (%v), want none", len(got), err)
	}
}

// If the file system has less space than the limit, a paused reader must not keep that of discarded output.
func TestTrimLogsFreesOpenFiles(t *testing.T) {
	sizes := map[string]int{"0/stdout": 100, "0/stdout.1": 600, "0/stdout.2": 200}
	logs, trimmer := writeLogs(t, sizes)
	readers := map[string]*os.File{}
	for name := range sizes {
		f, err := os.Open(filepath.Join(logs, name))
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		readers[name] = f
	}
	const limit = 1 << 60
	if _, _, err := trimmer.Trim(limit-100*kb, limit); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]int{"0/stdout": 100 * kb, "0/stdout.1": 0, "0/stdout.2": 0} {
		if got, err := io.ReadAll(readers[name]); err != nil || len(got) != want {
			t.Errorf("the reader of %s holds %d bytes (%v), want %d", name, len(got), err, want)
		}
	}
	if got := describeLogFile(logs+"/0/stdout.1", 600); got != "last 400" {
		t.Errorf("stdout.1 is %s", got)
	}
}

// A shim that cannot rotate on request continues to write the same file.
func TestTrimLogsOfOldShim(t *testing.T) {
	logs, trimmer := writeLogs(t, map[string]int{"0/stdout": 1100, "0/stdout.1": 200})
	trimmer.Rotate = func(task.RunID, string, bool) error { return errors.ErrUnsupported }
	f, err := os.OpenFile(logs+"/0/stdout", os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	trimTwice(t, trimmer, 0)
	if _, err := f.WriteString("next\n"); err != nil {
		t.Fatalf("write after trimming: %v", err)
	}
	if got := describeLogFile(logs+"/0/stdout.1", 1100); got != "last 500" {
		t.Errorf(`stdout.1 = %q, want "last 500"`, got)
	}
	newest, _ := os.ReadFile(logs + "/0/stdout")
	if want := "next\n"; string(newest) != want {
		t.Errorf("stdout = %.20q, want %q", newest, want)
	}
}

func TestTrimLogsOfOldShimSparesLinkedFile(t *testing.T) {
	logs, trimmer := writeLogs(t, map[string]int{"0/stdout": 1100})
	trimmer.Rotate = func(task.RunID, string, bool) error { return errors.ErrUnsupported }
	backup := filepath.Join(t.TempDir(), "backup")
	if err := os.Link(logs+"/0/stdout", backup); err != nil {
		t.Fatal(err)
	}
	trimTwice(t, trimmer, 0)
	if got := describeLogFile(backup, 1100); got != "kept" {
		t.Errorf("the backup is %s", got)
	}
}

func TestTrimLogsLeavesOpenFileToShim(t *testing.T) {
	logs, trimmer := writeLogs(t, map[string]int{"0/stderr": 100, "0/stdout": 600, "0/stdout.1": 200})
	var rotated []string
	trimmer.Rotate = func(_ task.RunID, stream string, _ bool) error {
		rotated = append(rotated, stream)
		return nil
	}
	_, _, err := trimmer.Trim(900*kb, 1000*kb)
	got := fmt.Sprint(rotated, " ", describeLogFile(logs+"/0/stdout", 600), ", ", describeLogFile(logs+"/0/stdout.1", 200))
	if want := "[stdout] kept, last 0"; err != nil || got != want {
		t.Errorf("got %q (%v), want %q", got, err, want)
	}
}

func TestTrimLogsKeepsTimestamps(t *testing.T) {
	logs, trimmer := writeLogs(t, map[string]int{"0/stdout": 900})
	encode := func(offsets map[int64]int64) (index []byte) {
		for _, ms := range slices.Sorted(maps.Keys(offsets)) {
			var record [protocol.TimesRecordSize]byte
			protocol.PutTime(record[:], ms, offsets[ms])
			index = append(index, record[:]...)
		}
		return index
	}
	path := logs + "/0/.stdout.times"
	if err := os.WriteFile(path, encode(map[int64]int64{1: 0, 2: 300 * kb, 3: 600 * kb}), 0o644); err != nil {
		t.Fatal(err)
	}
	trimTwice(t, trimmer, 0)
	content, _ := os.ReadFile(logs + "/0/stdout.1")
	moved := strings.Index(string(content), numberedLines(600*kb, 601*kb))
	got, err := os.ReadFile(logs + "/0/.stdout.1.times")
	if want := encode(map[int64]int64{2: 0, 3: int64(moved)}); err != nil || !slices.Equal(got, want) {
		t.Errorf("the index is %x (%v), want %x", got, err, want)
	}
}

// A hard-linked log is trimmed like any other, but no file outside the sandbox changes.
func TestTrimLogsSparesLinkedFiles(t *testing.T) {
	logs, trimmer := writeLogs(t, map[string]int{"0/stdout": 900})
	outside, _ := writeLogs(t, map[string]int{"0/stdout": 900, "0/stderr": 900})
	for _, err := range []error{
		os.Symlink(outside+"/0/stdout", logs+"/0/stdout.1"),
		os.Link(outside+"/0/stderr", logs+"/0/stderr"),
		os.Mkdir(trimmer.Dir.Runs()+"/web/1", 0o755),
		os.Symlink(outside+"/0", logs+"/1"),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	trimTwice(t, trimmer, 0)
	for path, want := range map[string]string{logs + "/0/stdout": "last 250", logs + "/0/stderr": "last 250", outside + "/0/stdout": "kept", outside + "/0/stderr": "kept"} {
		if got := describeLogFile(path, 900); got != want {
			t.Errorf("%s is %s, want %s", path, got, want)
		}
	}
}

// What trimming cannot free counts toward the limit, whatever its name.
func TestTrimLogsCountsOversizedIndex(t *testing.T) {
	logs, trimmer := writeLogs(t, map[string]int{"0/stdout": 4})
	if err := os.WriteFile(logs+"/0/.stdout.times", make([]byte, 1200*kb), 0o644); err != nil {
		t.Fatal(err)
	}
	if _, remaining, err := trimmer.Trim(1204*kb, 1000*kb); err != nil || remaining > 8*kb {
		t.Errorf("%d bytes count as logs (%v)", remaining, err)
	}
}
