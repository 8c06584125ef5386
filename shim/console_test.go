package shim_test

import (
	"os"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/test/support/needs"
)

// TestConsoleIsBounded checks that a full console file is rotated without losing bytes.
func TestConsoleIsBounded(t *testing.T) {
	needs.Time(t)
	r := start(t)
	const limit, maxSize = 16 << 20, 18 << 20
	for i := range 2 {
		id := run("p", i)
		if err := r.trySpawn(id, "head -c 20971520 /dev/zero; echo the last words >&2", withDest("console")); err != nil {
			t.Fatal(err)
		}
		if s := r.waitEnded(id); s.Exit != 0 || s.Dropped != 0 {
			t.Fatalf("status %+v", s)
		}
	}
	current, err := os.ReadFile(r.dir.Console())
	if err != nil {
		t.Fatal(err)
	}
	rotated, err := os.Stat(r.dir.Console() + ".1")
	if err != nil {
		t.Fatal(err)
	}
	if rotated.Size() <= limit || rotated.Size() > maxSize || len(current) > maxSize {
		t.Errorf("got %d bytes, and %d in the rotated file", len(current), rotated.Size())
	}
	if !strings.HasSuffix(string(current), "the last words\n") {
		t.Error("the new console file lacks the last output")
	}
	if info, err := os.Stat(r.dir.Console()); err != nil || info.Mode().Perm() != 0o640 {
		t.Errorf("got %v, %v; want mode 0640", info, err)
	}
}

// TestForeignConsoleIsNotRotated checks that stdout is not rotated if it is a file other than
// the task's console.
func TestForeignConsoleIsNotRotated(t *testing.T) {
	dir := newDir(t)
	f, err := os.OpenFile(string(dir)+"/elsewhere", os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o640)
	if err != nil {
		t.Fatal(err)
	}
	r := startIn(t, dir, withStdout(f))
	f.Close()
	const size = 20 << 20
	id := r.spawn("p", "head -c 20971520 /dev/zero", func(s *protocol.Spec) { s.Dest = "console" })
	if s := r.waitEnded(id); s.Exit != 0 {
		t.Fatalf("status %+v", s)
	}
	if info, err := os.Stat(string(dir) + "/elsewhere"); err != nil || info.Size() != size {
		t.Errorf("got %v, %v; want %d bytes", info, err, size)
	}
	if exists(dir.Console() + ".1") {
		t.Error("the task's console file was rotated")
	}
}
