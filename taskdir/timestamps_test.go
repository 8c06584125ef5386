package taskdir

import (
	"encoding/binary"
	"os"
	"strings"
	"testing"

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
