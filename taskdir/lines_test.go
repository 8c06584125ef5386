package taskdir

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/task"
)

// logAt writes a log and sets its modification time, in Unix seconds.
func (tt *testTask) logAt(id task.RunID, name, text string, at int64) {
	tt.t.Helper()
	tt.appendLog(id, name, text)
	if err := os.Chtimes(filepath.Join(tt.dir.Logs(id), name), time.Time{}, time.Unix(at, 0)); err != nil {
		tt.t.Fatal(err)
	}
}

// twoProcesses writes a task whose process a has failed once.
func twoProcesses(t *testing.T) *testTask {
	w := newTestTask(t, t.TempDir(), "some-1", task.Process{Name: "a", MaxFailures: 3}, task.Process{Name: "b"}).begin()
	w.start(runID("a", 0))
	w.start(runID("b", 0))
	w.end(runID("a", 0), 1)
	w.start(runID("a", 1))
	w.logAt(runID("a", 0), "stdout.1", "a 1\n", 1)
	w.logAt(runID("a", 0), "stdout", "a 3\na 3 too", 3)
	w.logAt(runID("a", 0), "stderr", "a 4 fails\r\n", 4)
	w.logAt(runID("a", 1), "stdout", "a 6\n", 6)
	w.logAt(runID("b", 0), "stdout", "b 2\n", 2)
	w.logAt(runID("b", 0), "stderr", "b 5\n", 5)
	return w
}

func TestLines(t *testing.T) {
	w := twoProcesses(t)
	one, two := 1, 2
	for name, c := range map[string]struct {
		o    LinesOptions
		want string
	}{
		"all":          {LinesOptions{}, "a 1,b 2,a 3,a 3 too,a 4 fails,b 5,a 6"},
		"one process":  {LinesOptions{Processes: []string{"b"}}, "b 2,b 5"},
		"one stream":   {LinesOptions{Streams: []Stream{Stderr}}, "a 4 fails,b 5"},
		"since":        {LinesOptions{Since: time.Unix(3, 0)}, "a 3,a 3 too,a 4 fails,b 5,a 6"},
		"the last":     {LinesOptions{Last: &two}, "b 5,a 6"},
		"the last one": {LinesOptions{Last: &one, Processes: []string{"a"}, Streams: []Stream{Stdout}}, "a 6"},
		"matching":     {LinesOptions{Last: &two, Match: func(l Line) bool { return strings.Contains(l.Text, "3") }}, "a 3,a 3 too"},
	} {
		var got []string
		err := Lines(t.Context(), w.dir, c.o, func(l Line) error {
			got = append(got, l.Text)
			return nil
		})
		if strings.Join(got, ",") != c.want || err != nil {
			t.Errorf("%s: got %q, %v; want %q", name, got, err, c.want)
		}
	}
}

// For logs written by an older shim, only the time of the last line is known.
func TestLinesWithoutTimestamps(t *testing.T) {
	w := twoProcesses(t)
	for n, times := range []bool{false, true} {
		status := protocol.Status{State: protocol.Running, Pid: 1, Boot: "b", Exit: -1, Signal: -1, Times: times}
		if err := os.MkdirAll(w.dir.Run(runID("a", n)), 0o755); err != nil {
			t.Fatal(err)
		}
		w.writeFile(w.dir.Status(runID("a", n)), status.Append(nil))
	}
	err := Lines(t.Context(), w.dir, LinesOptions{Processes: []string{"a"}}, func(l Line) error {
		if l.Undated != (l.Run == 0) {
			t.Errorf("got %+v, want Undated only for run 0", l)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// Lines follows complete new lines and subsequent runs until the task finishes.
func TestLinesFollow(t *testing.T) {
	w := twoProcesses(t)
	output := make(chan string)
	done := make(chan error, 1)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	go func() {
		done <- Lines(ctx, w.dir, LinesOptions{Follow: true}, func(l Line) error {
			output <- fmt.Sprintf("%s %s", l.RunID, l.Text)
			return nil
		})
	}()
	next := func(want ...string) {
		t.Helper()
		for len(want) > 0 {
			select {
			case got := <-output:
				i := slices.Index(want, got)
				if i < 0 {
					t.Fatalf("got %q, want one of %q", got, want)
				}
				want = slices.Delete(want, i, i+1)
			case err := <-done:
				t.Fatalf("Lines returned (%v), want %q", err, want)
			}
		}
	}
	next("a/0 a 1", "b/0 b 2", "a/0 a 3", "a/0 a 3 too", "a/0 a 4 fails", "b/0 b 5", "a/1 a 6")
	w.appendLog(runID("b", 0), "stdout", "half ")
	w.appendLog(runID("a", 1), "stderr", "whole\n")
	next("a/1 whole")
	w.appendLog(runID("b", 0), "stdout", "a line\n")
	next("b/0 half a line")
	w.end(runID("a", 1), 1)
	w.appendLog(runID("a", 2), "stdout", "again\n")
	w.start(runID("a", 2))
	next("a/2 again")
	w.appendLog(runID("a", 2), "stdout", "the end")
	w.end(runID("a", 2), 0)
	w.end(runID("b", 0), 0)
	next("a/2 the end")
	if err := <-done; err != nil {
		t.Error(err)
	}
}

// A user deletes the current file of a log. The rotated ones are older, and must not be repeated.
func TestLinesAfterCurrentFileIsDeleted(t *testing.T) {
	w := twoProcesses(t)
	id := runID("a", 0)
	var got []string
	err := Lines(t.Context(), w.dir, LinesOptions{Processes: []string{"a"}, Streams: []Stream{Stdout}}, func(l Line) error {
		got = append(got, l.Text)
		if l.Text != "a 3" {
			return nil
		}
		err := os.Remove(filepath.Join(w.dir.Logs(id), "stdout"))
		w.logAt(id, "stdout", "a 5\n", 5)
		return err
	})
	if want := []string{"a 1", "a 3", "a 3 too", "a 5", "a 6"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

func TestLinesWhileRunIsPruned(t *testing.T) {
	w := twoProcesses(t)
	var got []string
	err := Lines(t.Context(), w.dir, LinesOptions{}, func(l Line) error {
		got = append(got, l.Text)
		return os.RemoveAll(w.dir.Logs(runID("a", 0)))
	})
	want := []string{"a 1", "b 2", "a 4 fails", "b 5", "a 6"} // open files are read to their end
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}
