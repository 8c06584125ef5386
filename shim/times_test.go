package shim_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/taskdir"
)

// TestTimeIndex checks that the index records the time of each slowly written line, including after
// a rotation.
func TestTimeIndex(t *testing.T) {
	const lines = 12
	for name, logger := range map[string]func(*protocol.Spec){"standard": withDest("file"), "rotate": withRotation(50, lines)} {
		t.Run(name, func(t *testing.T) {
			f := start(t)
			gate := filepath.Join(f.dir.Sandbox(), "gate")
			if err := syscall.Mkfifo(gate, 0o600); err != nil {
				t.Fatal(err)
			}
			id := f.spawn("p", `while read line; do echo "$line"; done <gate`, logger)
			in, err := os.OpenFile(gate, os.O_WRONLY, 0)
			if err != nil {
				t.Fatal(err)
			}
			defer in.Close()
			// Each line is written after the previous one has arrived.
			var before [lines + 1]time.Time
			for i := range lines {
				before[i] = time.Now().Truncate(time.Millisecond)
				fmt.Fprintf(in, "line number %2d\n", i)
				waitFor(t, "the line in the log", func() bool { return strings.Count(string(f.fullLog(id, "stdout")), "\n") == i+1 })
				// The shim records the time after it has written the line, but before it responds.
				if _, err := f.conn.List(); err != nil {
					t.Fatal(err)
				}
				came := time.Now()
				waitFor(t, "the clock to advance", func() bool { return time.Since(came) > 2*time.Millisecond })
			}
			before[lines] = time.Now()
			next := 0
			var logs []*taskdir.TextFile // newest first
			for inode := uint64(0); len(logs) == 0 || inode != 0; {
				log, err := taskdir.OpenLogFile(f.dir, id, taskdir.Stdout, inode)
				if err != nil {
					t.Fatal(err)
				}
				defer log.Close()
				logs = append(logs, log)
				inode = log.Older
			}
			for n, log := range slices.Backward(logs) {
				info, err := log.Stat()
				if err != nil {
					t.Fatal(err)
				}
				for off := int64(0); off < info.Size(); off += 15 {
					at, err := log.At(off + 3)
					if err != nil || at.Before(before[next]) || at.After(before[next+1]) {
						t.Errorf("line %d of file %d was written at %v (%v), not between %v and %v", next, n, at, err, before[next], before[next+1])
					}
					if since, err := log.Since(at); err != nil || since != off {
						t.Errorf("Since(%v) = %d, want %d (%v)", at, since, off, err)
					}
					next++
				}
			}
			if next != lines {
				t.Errorf("got %d lines", next)
			}
		})
	}
}

// TestTimeIndexIsSmall checks that the index stays small for a flood and is not created for a
// single write.
func TestTimeIndexIsSmall(t *testing.T) {
	f := start(t)
	id := f.spawn("flood", "seq 1000000 3000000")
	f.waitEnded(id)
	size := func(name string) int64 {
		info, err := os.Stat(filepath.Join(f.dir.Logs(id), name))
		if err != nil {
			t.Fatal(err)
		}
		return info.Size()
	}
	const burst = 50
	if log, times := size("stdout"), size(protocol.TimesName("stdout")); times == 0 || times > log/100+2*burst*protocol.TimesRecordSize {
		t.Errorf("a log of %d bytes has an index of %d bytes", log, times)
	}
	id = f.spawn("word", "echo word")
	f.waitEnded(id)
	if files, err := os.ReadDir(f.dir.Logs(id)); err != nil || len(files) != 2 {
		t.Errorf("files %v, %v", files, err)
	}
}
