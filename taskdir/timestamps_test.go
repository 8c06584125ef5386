package taskdir

import (
	"encoding/binary"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/readcount"
)

// Slowly written lines each have an index record, but get their timestamps without one search per line.
func TestTimestampsOfSlowLines(t *testing.T) {
	w, id := newTestTask(t, t.TempDir(), "some-1", task.Process{Name: "a"}).begin(), runID("a", 0)
	const line, count = "line\n", 2000
	var index []byte
	for i := range count { // one byte per millisecond
		n := binary.BigEndian.AppendUint64(nil, uint64(i*len(line)))[2:]
		index = append(append(index, n...), n...)
	}
	w.appendLog(id, "stdout", strings.Repeat(line, count))
	w.appendLog(id, protocol.TimesName("stdout"), string(index))
	f, err := OpenLogFile(w.dir, id, Stdout, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	before := readcount.Reads(t, os.Getpid())
	lines, err := f.Around(5000, 250, 249)
	if reads := readcount.Reads(t, os.Getpid()) - before; err != nil || len(lines) != 500 || reads > 300 {
		t.Fatalf("%d lines with %d reads, %v", len(lines), reads, err)
	}
	for _, l := range lines {
		if l.At.UnixMilli() != l.Offset {
			t.Fatalf("line at offset %d has timestamp %d", l.Offset, l.At.UnixMilli())
		}
	}
}

// The last lines have the file's modification time, unless that precedes their index record.
func TestTimestampOfLastLine(t *testing.T) {
	const first = "serving\n"
	recorded := time.UnixMilli(1799028880015)
	w := newTestTask(t, t.TempDir(), "some-1", task.Process{Name: "a"}).begin()
	id := runID("a", 0)
	var index [2 * protocol.TimesRecordSize]byte
	protocol.PutTime(index[:], recorded.UnixMilli()-1000, 0)
	protocol.PutTime(index[protocol.TimesRecordSize:], recorded.UnixMilli(), int64(len(first)))
	w.appendLog(id, "stdout", first+"shutting down\n")
	w.appendLog(id, protocol.TimesName("stdout"), string(index[:]))
	f, err := OpenLogFile(w.dir, id, Stdout, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for modified, want := range map[time.Time]time.Time{
		recorded.Add(-6 * time.Millisecond): recorded,
		recorded.Add(time.Second):           recorded.Add(time.Second),
	} {
		if err := os.Chtimes(w.dir.Logs(id)+"/stdout", modified, modified); err != nil {
			t.Fatal(err)
		}
		lines, err := f.Around(0, 0, 1)
		if err != nil || len(lines) != 2 || !lines[1].At.Equal(want) {
			t.Errorf("modified at %v: got %+v, %v; want the last of two lines at %v", modified, lines, err, want)
		}
	}
}
