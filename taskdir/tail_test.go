package taskdir

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
)

func tailToString(t *testing.T, w *testTask, o TailOptions) (string, error) {
	t.Helper()
	var b bytes.Buffer
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	err := Tail(ctx, w.dir, o, &b)
	return b.String(), err
}

func TestTailOnce(t *testing.T) {
	w := newTestTask(t, t.TempDir(), "some-1", task.Process{Name: "a", Daemon: true}).begin()
	if text, err := tailToString(t, w, TailOptions{}); text != "" || err == nil || err.Error() != `process "a" has not run yet` {
		t.Errorf("before the first run: got %q, %v", text, err)
	}
	w.start(runID("a", 0))
	if _, err := tailToString(t, w, TailOptions{}); err == nil || err.Error() != "no stdout log for a/0" {
		t.Errorf("before any output: got %v", err)
	}
	w.appendLog(runID("a", 0), "stdout", "one\ntwo\nthree\n")
	w.appendLog(runID("a", 0), "stderr", "oh\n")
	w.end(runID("a", 0), 0)
	w.start(runID("a", 1))
	w.appendLog(runID("a", 1), "stdout", "again\n")
	zero, two := 0, 2
	for _, c := range []struct {
		o    TailOptions
		want string
	}{
		{TailOptions{}, "again\n"},
		{TailOptions{Process: "a", Run: &zero}, "one\ntwo\nthree\n"},
		{TailOptions{Run: &zero, Last: &two}, "two\nthree\n"},
		{TailOptions{Run: &zero, Last: &zero}, ""},
		{TailOptions{Run: &zero, Stream: Stderr}, "oh\n"},
		{TailOptions{Run: &zero, Follow: true}, "one\ntwo\nthree\n"},
	} {
		if text, err := tailToString(t, w, c.o); text != c.want || err != nil {
			t.Errorf("%+v: got %q, %v; want %q", c.o, text, err, c.want)
		}
	}
	nine := 9
	_, err := tailToString(t, w, TailOptions{Run: &nine})
	if err == nil || err.Error() != `run 9 of process "a" not found; the latest run is 1` {
		t.Error(err)
	}
}

// "dewar run --detach" may return before the first run has a log.
func TestTailOfStartingRun(t *testing.T) {
	w := newTestTask(t, t.TempDir(), "some-1", task.Process{Name: "a"}).begin()
	w.record(machine.Forking{RunID: runID("a", 0)})
	if text, err := tailToString(t, w, TailOptions{}); text != "" || err != nil {
		t.Errorf("got %q, %v; want an empty log", text, err)
	}
}

func TestTailProcessSelectionErrors(t *testing.T) {
	w := newTestTask(t, t.TempDir(), "some-1", task.Process{Name: "web"}, task.Process{Name: "db"},
		task.Process{Name: "quiet", Logger: task.Logger{Destination: task.ToNone}},
		task.Process{Name: "loud", Logger: task.Logger{Destination: task.ToConsole}}).begin()
	for process, want := range map[string]string{
		"":       `the task has 4 processes; specify one of "web", "db", "quiet", "loud"`,
		"wbe":    `no process "wbe"; did you mean "web"?`,
		"backup": `no process "backup"; its processes are "web", "db"`,
		"quiet":  "has no log files: its logger destination is none",
		"loud":   string(w.dir.Console()),
	} {
		_, err := tailToString(t, w, TailOptions{Process: process, Follow: true})
		if err == nil {
			t.Errorf("Tail(%q) succeeded", process)
			continue
		}
		checkContains(t, process, err.Error(), want)
	}
	w.writeFile(w.dir.TaskJSON(), nil)
	_, err := tailToString(t, w, TailOptions{Process: "web"})
	if err == nil {
		t.Fatal("Tail succeeded without task.json")
	}
	checkContains(t, "without a task", err.Error(), "task.json")
}

// syncBuffer collects the output of a Tail that runs in another goroutine.
type syncBuffer struct {
	mu    sync.Mutex
	text  strings.Builder
	wrote chan struct{}
}

func (s *syncBuffer) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.text.Write(b)
	select {
	case s.wrote <- struct{}{}:
	default:
	}
	return len(b), nil
}

func (s *syncBuffer) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.text.String()
}

// waitFor waits until the output equals want.
func (s *syncBuffer) waitFor(t *testing.T, want string) {
	t.Helper()
	timeout := time.After(testTimeout)
	for s.String() != want {
		select {
		case <-s.wrote:
		case <-timeout:
			t.Fatalf("got\n%q, want\n%q", s.String(), want)
		}
	}
}

// startTail runs Tail in its own goroutine.
func startTail(t *testing.T, w *testTask, o TailOptions) (s *syncBuffer, ended <-chan error) {
	s = &syncBuffer{wrote: make(chan struct{}, 1)}
	o.Follow = true
	o.OnRunStart = func(id task.RunID) error {
		_, err := fmt.Fprintf(s, "==> %s\n", id)
		return err
	}
	done := make(chan error, 1)
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	wg.Go(func() { done <- Tail(ctx, w.dir, o, s) })
	t.Cleanup(func() {
		cancel()
		wg.Wait()
	})
	return s, done
}

func waitForTail(t *testing.T, ended <-chan error) error {
	t.Helper()
	select {
	case err := <-ended:
		return err
	case <-time.After(testTimeout):
		t.Fatal("timed out waiting for Tail to return")
		return nil
	}
}

// TestTailFollowsRuns starts before the first run and ends with the task.
func TestTailFollowsRuns(t *testing.T) {
	w := newTestTask(t, t.TempDir(), "some-1", task.Process{Name: "a", Daemon: true}).begin()
	s, ended := startTail(t, w, TailOptions{})
	w.record(machine.Forking{RunID: runID("a", 0)})
	w.appendLog(runID("a", 0), "stdout", "") // as before every command
	w.record(machine.Started{RunID: runID("a", 0), Pid: 4711})
	w.appendLog(runID("a", 0), "stdout", "one\n")
	s.waitFor(t, "==> a/0\none\n")
	w.appendLog(runID("a", 0), "stdout", "two\n")
	s.waitFor(t, "==> a/0\none\ntwo\n")
	w.appendLog(runID("a", 0), "stderr", "not this\n")
	w.appendLog(runID("a", 0), "stdout", "three\n")
	w.end(runID("a", 0), 0)
	w.appendLog(runID("a", 1), "stdout", "four\n")
	w.start(runID("a", 1))
	w.end(runID("a", 1), 0) // even an immediate exit is not skipped
	w.appendLog(runID("a", 2), "stdout", "five\n")
	w.start(runID("a", 2))
	s.waitFor(t, "==> a/0\none\ntwo\nthree\n==> a/1\nfour\n==> a/2\nfive\n")
	w.compact()
	w.appendLog(runID("a", 2), "stdout", "six\n")
	w.end(runID("a", 2), 0)
	w.record(machine.KillRequested{By: "me"})
	w.finish()
	if err := waitForTail(t, ended); err != nil {
		t.Error(err)
	}
	s.waitFor(t, "==> a/0\none\ntwo\nthree\n==> a/1\nfour\n==> a/2\nfive\nsix\n")
}

func TestTailStopsAfterLastRun(t *testing.T) {
	w := newTestTask(t, t.TempDir(), "some-1", task.Process{Name: "a"}, task.Process{Name: "never"}).begin()
	w.start(runID("a", 0))
	w.appendLog(runID("a", 0), "stdout", "one\n")
	zero := 0
	named, namedEnded := startTail(t, w, TailOptions{Process: "a", Run: &zero})
	latest, latestEnded := startTail(t, w, TailOptions{Process: "a"})
	never, neverEnded := startTail(t, w, TailOptions{Process: "never"})
	gone, goneEnded := startTail(t, newTestTask(t, t.TempDir(), "some-2", task.Process{Name: "a"}), TailOptions{})
	named.waitFor(t, "==> a/0\none\n")
	latest.waitFor(t, "==> a/0\none\n")
	w.appendLog(runID("a", 0), "stdout", "two\n")
	w.end(runID("a", 0), 0)
	if err := errors.Join(waitForTail(t, namedEnded), waitForTail(t, latestEnded)); err != nil {
		t.Error(err)
	}
	named.waitFor(t, "==> a/0\none\ntwo\n")
	latest.waitFor(t, "==> a/0\none\ntwo\n")
	w.record(machine.KillRequested{By: "me"})
	w.finish()
	if err := waitForTail(t, neverEnded); err != nil || never.String() != "" {
		t.Errorf("got %q, %v; want no output", never, err)
	}
	select {
	case err := <-goneEnded:
		t.Errorf("Tail returned before the task started: %v", err)
	default:
	}
	gone.waitFor(t, "")
}

func TestTailTruncatedLog(t *testing.T) {
	w := newTestTask(t, t.TempDir(), "some-1", task.Process{Name: "a"}).begin()
	w.start(runID("a", 0))
	w.appendLog(runID("a", 0), "stdout", "one\ntwo\n")
	one := 1
	s, _ := startTail(t, w, TailOptions{Last: &one})
	s.waitFor(t, "==> a/0\ntwo\n")
	if err := os.Truncate(filepath.Join(w.dir.Logs(runID("a", 0)), "stdout"), 0); err != nil {
		t.Fatal(err)
	}
	w.appendLog(runID("a", 0), "stdout", "new\n")
	s.waitFor(t, "==> a/0\ntwo\nnew\n")
}

// A follower whose file is replaced by a copy of its end does not repeat that end.
func TestTailTrimmedLog(t *testing.T) {
	w := newTestTask(t, t.TempDir(), "some-1", task.Process{Name: "a"}).begin()
	run := runID("a", 0)
	w.start(run)
	w.appendLog(run, "stdout", "one\ntwo\n")
	s, _ := startTail(t, w, TailOptions{})
	s.waitFor(t, "==> a/0\none\ntwo\n")
	original, err := os.Stat(w.dir.Logs(run) + "/stdout")
	if err != nil {
		t.Fatal(err)
	}
	w.appendLog(run, "stdout.1", protocol.TrimNote+"two\n")
	if err := os.Chtimes(w.dir.Logs(run)+"/stdout.1", original.ModTime(), original.ModTime()); err != nil {
		t.Fatal(err)
	}
	w.appendLog(run, "next", "three\n")
	w.renameLog(run, "next", "stdout")
	s.waitFor(t, "==> a/0\none\ntwo\nthree\n")
}

// TestTailAcrossRotation rotates as the shim does, faster than files can be listed: nothing that
// still exists is missed or shown twice.
func TestTailAcrossRotation(t *testing.T) {
	needs.Time(t)
	needs.AnyUser(t)
	w := newTestTask(t, t.TempDir(), "some-1", task.Process{Name: "a"}).begin()
	w.start(runID("a", 0))
	id := runID("a", 0)
	w.appendLog(id, "stdout", "")
	s, ended := startTail(t, w, TailOptions{})
	s.waitFor(t, "==> a/0\n")
	want := strings.Builder{}
	want.WriteString("==> a/0\n")
	logs := w.dir.Logs(id)
	rotations := soak.Times(t, 200)
	for i := range rotations * 10 {
		line := fmt.Sprintf("line %d\n", i)
		want.WriteString(line)
		w.appendLog(id, "stdout", line)
		if i%10 == 9 {
			for n := i / 10; n >= 0; n-- {
				err := os.Rename(filepath.Join(logs, rotatedName(Stdout, n)), filepath.Join(logs, rotatedName(Stdout, n+1)))
				if err != nil {
					t.Fatal(err)
				}
			}
			w.appendLog(id, "stdout", "")
		}
	}
	w.end(id, 0)
	if err := waitForTail(t, ended); err != nil {
		t.Error(err)
	}
	if got := s.String(); got != want.String() {
		g, n := strings.Split(got, "\n"), strings.Split(want.String(), "\n")
		for i := range n {
			if i >= len(g) || g[i] != n[i] {
				t.Fatalf("got %d lines, want %d; line %d differs", len(g), len(n), i)
			}
		}
		t.Fatalf("got %d lines, want %d", len(g), len(n))
	}
}

func TestTailContextCanceled(t *testing.T) {
	w := newTestTask(t, t.TempDir(), "some-1", task.Process{Name: "a"}).begin()
	wantErr := errors.New("caller's error")
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(wantErr)
	if err := Tail(ctx, w.dir, TailOptions{Follow: true}, &bytes.Buffer{}); !errors.Is(err, wantErr) {
		t.Error(err)
	}
}

func TestTailCountsLinesOfRotatedFiles(t *testing.T) {
	w := newTestTask(t, t.TempDir(), "t", task.Process{Name: "a", Cmdline: "true"}).begin()
	id := runID("a", 0)
	w.start(id)
	for name, text := range map[string]string{"stdout.2": "1\n2\n", "stdout.1": "3\n4\n", "stdout": ""} {
		w.appendLog(id, name, text)
	}
	for last, want := range []string{"", "4\n", "3\n4\n", "2\n3\n4\n", "1\n2\n3\n4\n", "1\n2\n3\n4\n"} {
		if got, err := tailToString(t, w, TailOptions{Process: "a", Stream: Stdout, Last: &last}); err != nil || got != want {
			t.Errorf("the last %d lines are %q (%v), want %q", last, got, err, want)
		}
	}
}
