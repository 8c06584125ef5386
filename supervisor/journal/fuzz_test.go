package journal

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
)

// FuzzOpen opens arbitrary content. Open and a Reader do not panic and return the same
// payloads, and a journal that Open has repaired stays valid.
func FuzzOpen(f *testing.F) {
	golden, err := os.ReadFile("testdata/format1.journal")
	if err != nil {
		f.Fatal(err)
	}
	for _, seed := range [][]byte{nil, golden, golden[:200], golden[3:], append(golden[:300:300], golden...), make([]byte, 99)} {
		f.Add(seed)
	}
	path := filepath.Join(f.TempDir(), "journal")
	f.Fuzz(func(t *testing.T, content []byte) {
		if err := os.WriteFile(path, content, 0o640); err != nil {
			t.Fatal(err)
		}
		r := mustReader(t, path)
		read, readErr := drain(r)
		j, got, err := openAndReplay(t, path, Options{Reserve: -1})
		checkPayloads(t, read, got)
		end := int64(len(journalContent(t, got)))
		var d *CorruptError
		if errors.As(err, &d) {
			if d.Offset != end || readErr == io.EOF && end != 0 {
				t.Fatalf("Open returned %v after %d bytes, but a reader returned %v", d, end, readErr)
			}
			return
		}
		if err != nil {
			t.Fatalf("Open: %v", err)
		}
		if readErr != io.EOF {
			t.Fatalf("reader: error = %v, want %v", readErr, io.EOF)
		}
		if got := j.Size(); got != end {
			t.Fatalf("Size() = %v, want %v", got, end)
		}
		mustAppend(t, j, []byte("goes on"))
		_, again := mustOpen(t, path, Options{Reserve: -1})
		checkPayloads(t, again, append(got, []byte("goes on")))
	})
}
