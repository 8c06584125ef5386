package taskdir

import (
	"bytes"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/readcount"
)

func joinTexts(lines []Line) string {
	var all []string
	for _, l := range lines {
		all = append(all, l.Text)
	}
	return strings.Join(all, ",")
}

// TestTextFile reads a rotated log at arbitrary offsets and searches it.
func TestTextFile(t *testing.T) {
	w := newTestTask(t, t.TempDir(), "some-1", task.Process{Name: "a"}).begin()
	id := runID("a", 0)
	w.logAt(id, "stdout.1", "one\ntwo\n", 1)
	w.logAt(id, "stdout", "three\nfour\r\nfive, two and two\nsix", 2)
	open := func(inode uint64) *TextFile {
		t.Helper()
		f, err := OpenLogFile(w.dir, id, Stdout, inode)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = f.Close() })
		return f
	}
	newest := open(0)
	older := open(newest.Older)
	if newest.Newer != 0 || older.Newer != newest.Inode || older.Older != 0 || !older.IsLog() {
		t.Errorf("rotated files are not linked: %+v, %+v", newest, older)
	}
	for _, c := range []struct {
		at            int64
		before, after int
		want          string
	}{
		{0, 5, 1, "three,four"},
		{8, 0, 0, "four"},
		{8, 1, 1, "three,four,five, two and two"},
		{math.MaxInt64, 1, 5, "five, two and two,six"},
	} {
		lines, err := newest.Around(c.at, c.before, c.after)
		if got := joinTexts(lines); got != c.want || err != nil {
			t.Errorf("Around(%d) = %q, %v; want %q", c.at, got, err, c.want)
		}
	}
	found, next, err := newest.Find(t.Context(), "two", 0, 10)
	if joinTexts(found) != "five, two and two" || next >= 0 || err != nil || found[0].Offset != 12 {
		t.Errorf("Find = %+v, %d, %v", found, next, err)
	}
	found, next, err = newest.Find(t.Context(), "i", 0, 1)
	if joinTexts(found) != "five, two and two" || err != nil {
		t.Errorf("Find = %+v, %v", found, err)
	}
	if found, next, err = newest.Find(t.Context(), "i", next, 1); joinTexts(found) != "six" || err != nil {
		t.Errorf("resumed Find = %+v, %d, %v", found, next, err)
	}
	// Rotation renames the file, but its inode and offsets stay valid.
	dir := w.dir.Logs(id)
	if err := os.Rename(filepath.Join(dir, "stdout"), filepath.Join(dir, "stdout.2")); err != nil {
		t.Fatal(err)
	}
	if lines, err := open(newest.Inode).Around(12, 0, 0); joinTexts(lines) != "five, two and two" || err != nil {
		t.Errorf("Around after rotation = %q, %v", joinTexts(lines), err)
	}
}

// A match is found exactly once, even if it spans two blocks.
func TestFindAcrossBlocks(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	text := []byte(strings.Repeat(strings.Repeat("x", 99)+"\n", 30000))
	for _, at := range []int{0, 1<<20 - 3, 2<<20 - 1, len(text) - 7} {
		copy(text[at:], "needle")
	}
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	f := openText(t, path)
	found, next, err := f.Find(t.Context(), "needle", 0, 10)
	if len(found) != 4 || next >= 0 || err != nil {
		t.Errorf("Find = %d lines, %d, %v; want 4 lines", len(found), next, err)
	}
}

func openText(t testing.TB, path string) *TextFile {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	text, err := NewTextFile(f)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = text.Close() })
	return text
}

// Only the requested lines use memory, however many surround them.
func TestAroundAllocatesOnlyRequestedLines(t *testing.T) {
	w := newTestTask(t, t.TempDir(), "some-1", task.Process{Name: "a"}).begin()
	w.logAt(runID("a", 0), "stdout", strings.Repeat("\n", 2*displayWindow), 1)
	f, err := OpenLogFile(w.dir, runID("a", 0), Stdout, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	lines, err := f.Around(displayWindow, 2, 3)
	if err != nil || len(lines) != 6 || lines[2].Offset != displayWindow || cap(lines) > 100 {
		t.Errorf("got %d lines with capacity %d, %v; want 6 with a small capacity", len(lines), cap(lines), err)
	}
}

// Reading at an offset does not scan the file.
func TestAroundInHugeFile(t *testing.T) {
	f, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	const offset = 10 << 30 // the rest of the file is a hole
	if _, err := f.WriteAt([]byte("\nhere\nthe needle\n"), offset); err != nil {
		t.Fatal(err)
	}
	text := openText(t, f.Name())
	before := readcount.Reads(t, os.Getpid())
	lines, err := text.Around(offset+3, 0, 1)
	if reads := readcount.Reads(t, os.Getpid()) - before; joinTexts(lines) != "here,the needle" || err != nil || reads > 100 {
		t.Errorf("Around = %q, %v in %d reads; want the last two lines in a few reads", joinTexts(lines), err, reads)
	}
}

// BenchmarkFind searches a log for a string that it does not contain. It should be about as fast
// as grep -F.
func BenchmarkFind(b *testing.B) {
	var log bytes.Buffer
	for i := 0; log.Len() < 64<<20; i++ {
		fmt.Fprintf(&log, "2026-12-20 12:00:00.%06d INFO request %d was answered in %d ms\n", i, i, i%97)
	}
	path := filepath.Join(b.TempDir(), "log")
	if err := os.WriteFile(path, log.Bytes(), 0o600); err != nil {
		b.Fatal(err)
	}
	text := openText(b, path)
	b.SetBytes(int64(log.Len()))
	for b.Loop() {
		if found, _, err := text.Find(b.Context(), "request was lost", 0, 10); len(found) > 0 || err != nil {
			b.Fatalf("got %v, %v; want no matches", found, err)
		}
	}
}
