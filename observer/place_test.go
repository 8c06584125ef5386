package observer

import (
	"context"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/needs"
)

func texts(lines []Line) string {
	var all []string
	for _, l := range lines {
		all = append(all, l.Text)
	}
	return strings.Join(all, ",")
}

// TestTextFile reads a rotated log at any place, and finds lines in it.
func TestTextFile(t *testing.T) {
	w := write(t, t.TempDir(), "some-1", task.Process{Name: "a"}).begin()
	id := run("a", 0)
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
		t.Errorf("the files are not beside each other: %+v, %+v", newest, older)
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
		if got := texts(lines); got != c.want || err != nil {
			t.Errorf("around %d: %q, %v; want %q", c.at, got, err, c.want)
		}
	}
	found, next, err := newest.Find(t.Context(), "two", 0, 10)
	if texts(found) != "five, two and two" || next >= 0 || err != nil || found[0].Offset != 12 {
		t.Errorf("found %+v, %d, %v", found, next, err)
	}
	found, next, err = newest.Find(t.Context(), "i", 0, 1)
	if texts(found) != "five, two and two" || err != nil {
		t.Errorf("found %+v, %v", found, err)
	}
	if found, next, err = newest.Find(t.Context(), "i", next, 1); texts(found) != "six" || err != nil {
		t.Errorf("then found %+v, %d, %v", found, next, err)
	}
	// Rotation gives the file another name, and the place in it stays.
	dir := w.dir.Logs(id)
	if err := os.Rename(filepath.Join(dir, "stdout"), filepath.Join(dir, "stdout.2")); err != nil {
		t.Fatal(err)
	}
	if lines, err := open(newest.Inode).Around(12, 0, 0); texts(lines) != "five, two and two" || err != nil {
		t.Errorf("after rotation there are %q, %v", texts(lines), err)
	}
}

// TestFindAcrossBlocks: a text is found wherever the file is divided for reading, and once.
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
		t.Errorf("found %d lines, %d, %v", len(found), next, err)
	}
}

func openText(t *testing.T, path string) *TextFile {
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

// TestHugeLog: any place of a long file is there at once, and a search takes about as long as grep.
func TestHugeLog(t *testing.T) {
	needs.Time(t)
	grep := needs.Program(t, "grep")
	path := filepath.Join(t.TempDir(), "log")
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	var block strings.Builder
	for i := 0; block.Len() < 16<<20; i++ {
		fmt.Fprintf(&block, "2026-12-20 12:00:00.%06d INFO request %d was answered in %d ms\n", i, i, i%97)
	}
	for range 16 {
		if _, err := f.WriteString(block.String()); err != nil {
			t.Fatal(err)
		}
	}
	const place = 10 << 30 // the rest of the file is a hole
	if _, err := f.WriteAt([]byte("\nhere\nthe needle\n"), place); err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	text := openText(t, path)
	begun := time.Now()
	lines, err := text.Around(place+3, 0, 1)
	if took := time.Since(begun); took > 2*time.Second || texts(lines) != "here,the needle" || err != nil {
		t.Errorf("in %s: %q, %v", took, texts(lines), err)
	} else {
		t.Logf("a place in 10 GB: %s", took)
	}
	small := filepath.Join(t.TempDir(), "small")
	if err := os.WriteFile(small, []byte(strings.Repeat(block.String(), 16)), 0o600); err != nil {
		t.Fatal(err)
	}
	text = openText(t, small)
	ours, theirs := time.Duration(math.MaxInt64), time.Duration(math.MaxInt64)
	for range 3 { // the fastest of each: the machine has other work, too
		begun = time.Now()
		if found, _, err := text.Find(context.Background(), "request was lost", 0, 10); len(found) > 0 || err != nil {
			t.Fatal(found, err)
		}
		ours = min(ours, time.Since(begun))
		begun = time.Now()
		_ = exec.Command(grep, "-F", "request was lost", small).Run() // it finds nothing
		theirs = min(theirs, time.Since(begun))
	}
	t.Logf("a search of 256 MB: %s, grep -F %s", ours, theirs)
	if ours > 20*theirs {
		t.Errorf("a search takes %s, and grep -F %s", ours, theirs)
	}
}

// TestShortLines: only the lines that are asked for take memory, however many are near them.
func TestShortLines(t *testing.T) {
	w := write(t, t.TempDir(), "some-1", task.Process{Name: "a"}).begin()
	w.logAt(run("a", 0), "stdout", strings.Repeat("\n", 2*window), 1)
	f, err := OpenLogFile(w.dir, run("a", 0), Stdout, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	lines, err := f.Around(window, 2, 3)
	if err != nil || len(lines) != 6 || lines[2].Offset != window || cap(lines) > 100 {
		t.Errorf("%d lines with room for %d (%v)", len(lines), cap(lines), err)
	}
}
