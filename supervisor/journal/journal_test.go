package journal

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

// openAndReplay opens the journal at path and returns it with copies of its payloads.
func openAndReplay(t testing.TB, path string, o Options) (*Journal, [][]byte, error) {
	t.Helper()
	var got [][]byte
	j, err := Open(path, o, func(p []byte) error {
		got = append(got, bytes.Clone(p))
		return nil
	})
	if j != nil {
		t.Cleanup(func() { j.file.Close() })
	}
	return j, got, err
}

func mustOpen(t testing.TB, path string, o Options) (*Journal, [][]byte) {
	t.Helper()
	j, got, err := openAndReplay(t, path, o)
	if err != nil {
		t.Fatal(err)
	}
	return j, got
}

func mustAppend(t testing.TB, j *Journal, payloads ...[]byte) {
	t.Helper()
	if err := j.Append(Ordinary, payloads...); err != nil {
		t.Fatal(err)
	}
}

// payloads returns n payloads that look like a task's records.
func payloads(n int) [][]byte {
	all := make([][]byte, n)
	for i := range all {
		all[i] = fmt.Appendf(nil, `{"type":"forking","seq":%d,"wall":1763800000000000000,"boot":86400000000000,"process":"web","run":%d}`, i+1, i)
	}
	return all
}

// journalContent returns the content of a journal with these payloads.
func journalContent(t testing.TB, payloads [][]byte) []byte {
	t.Helper()
	frames, err := appendFrames(nil, payloads)
	if err != nil {
		t.Fatal(err)
	}
	return frames
}

func checkPayloads(t testing.TB, got, want [][]byte) {
	t.Helper()
	if len(got) != len(want) {
		t.Fatalf("got %d payloads, want %d", len(got), len(want))
	}
	for i := range got {
		if !bytes.Equal(got[i], want[i]) {
			t.Fatalf("payload %d is %.80q, want %.80q", i, got[i], want[i])
		}
	}
}

func TestAppendsAreReplayedInOrder(t *testing.T) {
	path := filepath.Join(t.TempDir(), "journal")
	j, got := mustOpen(t, path, Options{Sync: true})
	checkPayloads(t, got, nil)
	want := payloads(9)
	mustAppend(t, j, want[:1]...)
	mustAppend(t, j)
	mustAppend(t, j, want[1:4]...)
	if err := j.Append(Reserve, want[4:]...); err != nil {
		t.Fatal(err)
	}
	if j.Records() != 9 || j.Size() != int64(len(journalContent(t, want))) {
		t.Errorf("%d records of %d bytes", j.Records(), j.Size())
	}
	if err := j.Close(); err != nil {
		t.Fatal(err)
	}
	j, got = mustOpen(t, path, Options{})
	checkPayloads(t, got, want)
	if got := j.Records(); got != 9 {
		t.Errorf("reopened: Records() = %v, want 9", got)
	}
	if size := int64(len(journalContent(t, want))); j.Size() != size {
		t.Errorf("reopened: Size() = %d, want %d", j.Size(), size)
	}
	if got := j.Cut(); got != nil {
		t.Errorf("reopened: Cut() = %+v, want nil", got)
	}
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	if info.Mode() != 0o640 {
		t.Errorf("file mode = %v, want -rw-r-----", info.Mode())
	}
	if got, want := info.Size(), j.Size(); got != want {
		t.Errorf("file size = %v, want %v", got, want)
	}
}

func TestPayloadsOfEverySize(t *testing.T) {
	path := filepath.Join(t.TempDir(), "journal")
	j, _ := mustOpen(t, path, Options{})
	var want [][]byte
	for _, n := range []int{1, 7, 8, 9, 4095, 4096, bufferSize - FrameSize, bufferSize, bufferSize + 1, 3 * bufferSize, MaxPayload, 1} {
		want = append(want, bytes.Repeat([]byte{byte(n + 1)}, n))
		mustAppend(t, j, want[len(want)-1])
	}
	for _, n := range []int{0, MaxPayload + 1} {
		size := j.Size()
		err := j.Append(Ordinary, []byte("x"), make([]byte, n))
		if err == nil {
			t.Fatalf("payload of %d bytes: Append succeeded, want an error", n)
		}
		if !strings.Contains(err.Error(), strconv.Itoa(n)) {
			t.Errorf("payload of %d bytes: error = %q, want it to contain the size", n, err)
		}
		if got := j.Size(); got != size {
			t.Errorf("payload of %d bytes: Size() = %v, want %v", n, got, size)
		}
	}
	_, got := mustOpen(t, path, Options{})
	checkPayloads(t, got, want)
	r, err := NewReader(path)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	got, err = drain(r)
	if err != io.EOF {
		t.Error(err)
	}
	checkPayloads(t, got, want)
}

func TestRejectedPayloadLeavesFileUnchanged(t *testing.T) {
	path := filepath.Join(t.TempDir(), "journal")
	content := append(journalContent(t, payloads(3)), "torn"...)
	if err := os.WriteFile(path, content, 0o640); err != nil {
		t.Fatal(err)
	}
	cause := errors.New("not mine")
	n := 0
	_, err := Open(path, Options{}, func([]byte) error {
		if n++; n == 2 {
			return cause
		}
		return nil
	})
	if !errors.Is(err, cause) || !strings.Contains(err.Error(), "record 1") {
		t.Errorf("got %v", err)
	}
	if now, err := os.ReadFile(path); err != nil || !bytes.Equal(now, content) {
		t.Errorf("the file has changed: %v", err)
	}
}

func TestOnlyRegularFilesAreOpened(t *testing.T) {
	dir := t.TempDir()
	other := filepath.Join(dir, "other")
	if err := os.WriteFile(other, nil, 0o640); err != nil {
		t.Fatal(err)
	}
	for name, make := range map[string]func(path string) error{
		"link":      func(p string) error { return os.Symlink(other, p) },
		"dangling":  func(p string) error { return os.Symlink(filepath.Join(dir, "none"), p) },
		"fifo":      func(p string) error { return syscall.Mkfifo(p, 0o600) },
		"directory": func(p string) error { return os.Mkdir(p, 0o700) },
	} {
		path := filepath.Join(dir, name)
		if err := make(path); err != nil {
			t.Fatal(err)
		}
		if _, err := Open(path, Options{}, nil); err == nil || !strings.Contains(err.Error(), path) {
			t.Errorf("Open of a %s: %v", name, err)
		}
		if _, err := NewReader(path); err == nil || !strings.Contains(err.Error(), path) {
			t.Errorf("NewReader of a %s: %v", name, err)
		}
	}
	if _, err := os.Stat(filepath.Join(dir, "none")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a dangling link was followed: %v", err)
	}
	if _, err := NewReader(filepath.Join(dir, "missing")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("NewReader of a missing file: %v", err)
	}
}

func TestFailedAppendIsUndone(t *testing.T) {
	path := filepath.Join(t.TempDir(), "journal")
	j, _ := mustOpen(t, path, Options{})
	want := payloads(3)
	mustAppend(t, j, want[0])
	writable := j.file
	readonly, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer readonly.Close()
	j.file = readonly
	// Neither the append nor the truncation after it can succeed.
	if err := j.Append(Reserve, want[1]); err == nil || !strings.Contains(err.Error(), "append to journal") {
		t.Errorf("append to a read-only file: %v", err)
	}
	if !j.torn {
		t.Error("the journal is still usable after a failed undo")
	}
	j.file = writable
	if _, err := writable.WriteAt([]byte("what a short append leaves"), j.size); err != nil {
		t.Fatal(err)
	}
	mustAppend(t, j, want[1])
	if info, err := os.Stat(path); err != nil || info.Size() != j.Size() {
		t.Errorf("got %d bytes, want %d: %v", info.Size(), j.Size(), err)
	}
	_, got := mustOpen(t, path, Options{})
	checkPayloads(t, got, want[:2])
}
