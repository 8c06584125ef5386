package observer

import (
	"encoding/binary"
	"os"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/readcount"
)

// Lines that came slowly have a record each, and get their times without a search each.
func TestTimesOfSlowLines(t *testing.T) {
	w, id := write(t, t.TempDir(), "some-1", task.Process{Name: "a"}).begin(), run("a", 0)
	const line, count = "line\n", 2000
	var index []byte
	for i := range count { // a byte in each millisecond
		n := binary.BigEndian.AppendUint64(nil, uint64(i*len(line)))[2:]
		index = append(append(index, n...), n...)
	}
	w.log(id, "stdout", strings.Repeat(line, count))
	w.log(id, shim.TimesName("stdout"), string(index))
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
			t.Fatalf("the line at %d has the time %d", l.Offset, l.At.UnixMilli())
		}
	}
}
