package taskdir

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/soak"
)

// chunkReader polls a task's logs as the scheduler does.
type chunkReader struct {
	*testTask
	request ChunkRequest
	last    *Chunk
	gaps    []string
}

// expect reads all available lines, one per request, and compares them with want.
func (r *chunkReader) expect(want ...string) {
	r.t.Helper()
	var got []string
	for more := true; more; more = r.last.More {
		r.last = ReadChunk(r.t.Context(), r.dir, r.request)
		if r.last.Error != "" {
			r.t.Fatal(r.last.Error)
		}
		for _, l := range r.last.Lines {
			got = append(got, string(l.Text))
		}
		r.gaps = append(r.gaps, r.last.Gaps...)
		r.request.From, r.request.Stamp, r.request.Last = r.last.Next, r.last.Stamp, nil
	}
	if !slices.Equal(got, want) {
		r.t.Fatalf("got %.100q, want %.100q", got, want)
	}
}

func (tt *testTask) renameLog(id task.RunID, from, to string) {
	tt.t.Helper()
	if err := os.Rename(filepath.Join(tt.dir.Logs(id), from), filepath.Join(tt.dir.Logs(id), to)); err != nil {
		tt.t.Fatal(err)
	}
}

func TestReadChunkSelects(t *testing.T) {
	w := twoProcesses(t)
	for name, c := range map[string]struct {
		request ChunkRequest
		want    string
	}{
		"all":           {ChunkRequest{}, "a 1,b 2,a 3,a 3 too,a 4 fails,b 5,a 6"},
		"processes":     {ChunkRequest{Processes: []string{"b", "other"}}, "b 2,b 5"},
		"stream":        {ChunkRequest{Streams: []Stream{Stderr}}, "a 4 fails,b 5"},
		"fixed text":    {ChunkRequest{Grep: "too"}, "a 3 too"},
		"ignoring case": {ChunkRequest{Grep: "(?i)FAILS"}, "a 4 fails"},
		"last":          {ChunkRequest{Last: new(4)}, "a 3 too,a 4 fails,b 5,a 6"},
		"last matches":  {ChunkRequest{Last: new(2), Grep: "a [13]"}, "a 3,a 3 too"},
	} {
		t.Run(name, func(t *testing.T) {
			w.t = t
			(&chunkReader{testTask: w, request: c.request}).expect(strings.Split(c.want, ",")...)
		})
	}
}

func TestReadChunkResumes(t *testing.T) {
	w := newTestTask(t, t.TempDir(), "some-1", task.Process{Name: "a", MaxFailures: 3}).begin()
	r := &chunkReader{testTask: w, request: ChunkRequest{Follow: true}}
	idle := func() { r.expect(); r.expect() } // the second request has a current stamp
	first, second := runID("a", 0), runID("a", 1)
	idle()
	w.start(first)
	idle()
	w.appendLog(first, "stdout", "one\nhalf ")
	r.expect("one")
	idle()

	w.appendLog(first, "stdout", "a line\n\xff\x1b[2J\n")
	w.renameLog(first, "stdout", "stdout.2")
	w.appendLog(first, "stdout.1", "rotated\n")
	long := strings.Repeat("x", MaxLineSize)
	w.appendLog(first, "stdout", long+"rest\nunterminated")
	r.expect("half a line", "\xff\x1b[2J", "rotated", long, "rest")
	idle()

	w.end(first, 1)
	w.start(second)
	w.appendLog(second, "stdout", "restarted\nkilled")
	r.expect("unterminated", "restarted")
	idle()
	if r.last.Done {
		t.Error("a running task is done")
	}

	r.request.Ended = true // and no process holds the locks
	r.expect("killed")
	if !r.last.Done || len(r.gaps) > 0 {
		t.Errorf("destroyed task: done = %v, gaps = %q; want true and none", r.last.Done, r.gaps)
	}
}

func TestReadChunkStartsBeforeUnterminatedLine(t *testing.T) {
	w := newTestTask(t, t.TempDir(), "some-1", task.Process{Name: "a"}).begin()
	r := &chunkReader{testTask: w, request: ChunkRequest{Follow: true, Last: new(0)}}
	w.start(runID("a", 0))
	w.appendLog(runID("a", 0), "stdout", "old\nhalf ")
	r.expect()
	w.appendLog(runID("a", 0), "stdout", "a line\n")
	r.expect("half a line")
}

func TestReadChunkReportsRemovedFile(t *testing.T) {
	w := newTestTask(t, t.TempDir(), "some-1", task.Process{Name: "a"}).begin()
	r := &chunkReader{testTask: w, request: ChunkRequest{Follow: true}}
	run := runID("a", 0)
	w.start(run)
	w.appendLog(run, "stdout", "read\n")
	r.expect("read")
	w.appendLog(run, "next", "from the start\n")
	w.renameLog(run, "next", "stdout")
	r.expect("from the start")
	if !slices.Equal(r.gaps, []string{"a/stdout"}) {
		t.Errorf("gaps = %q, want a/stdout once", r.gaps)
	}
}

// A reader that starts while the log is being rotated begins with the first line.
func TestReadChunkDuringRotation(t *testing.T) {
	for range soak.Times(t, 20) {
		readDuringRotation(t)
	}
}

func readDuringRotation(t *testing.T) {
	const rotations = 8 // too few to exhaust the reader's attempts
	w := newTestTask(t, t.TempDir(), "some-1", task.Process{Name: "a"}).begin()
	run := runID("a", 0)
	w.start(run)
	w.appendLog(run, "stdout", "first\n")
	path := func(n int) string { return filepath.Join(w.dir.Logs(run), rotatedName(Stdout, n)) }
	done := make(chan error, 1)
	go func() {
		var err error
		for oldest := 0; oldest < rotations && err == nil; oldest++ {
			for n := oldest; n >= 0 && err == nil; n-- {
				err = os.Rename(path(n), path(n+1))
			}
			err = errors.Join(err, os.WriteFile(path(0), []byte("later\n"), 0o644))
		}
		done <- err
	}()
	for len(done) == 0 {
		chunk := ReadChunk(t.Context(), w.dir, ChunkRequest{Follow: true})
		if len(chunk.Lines) > 0 && string(chunk.Lines[0].Text) != "first" {
			t.Errorf("the first line is %q", chunk.Lines[0].Text)
		}
	}
	if err := <-done; err != nil {
		t.Fatal(err)
	}
}

func TestReadChunkRejectsInvalidRequests(t *testing.T) {
	w := twoProcesses(t)
	for _, r := range []ChunkRequest{
		{Grep: "("}, {Streams: []Stream{"../x"}}, {Last: new(-1)},
		{From: Positions{"../stdout": {}}}, {From: Positions{"a/../x": {}}}, {From: Positions{"a/stdout": {Offset: -1}}},
	} {
		if chunk := ReadChunk(t.Context(), w.dir, r); chunk.Error == "" || chunk.NotFound {
			t.Errorf("ReadChunk(%+v) = %+v, want an error", r, chunk)
		}
	}
}
