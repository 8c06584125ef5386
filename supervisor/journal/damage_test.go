package journal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
)

// checkRecovery opens content as a journal and with a Reader. Both must return a prefix of
// want, or a *CorruptError with an offset inside the file. A truncated tail must be saved, and
// reopening must give the same result. It returns the number of remaining payloads and the
// error.
func checkRecovery(t testing.TB, content []byte, want [][]byte) (int, *CorruptError) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "journal")
	if err := os.WriteFile(path, content, 0o640); err != nil {
		t.Fatal(err)
	}
	r, err := NewReader(path)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	read, readErr := drain(r)
	j, got, err := openAndReplay(t, path, Options{Reserve: -1})
	checkPayloads(t, read, got)
	if len(got) > len(want) {
		t.Fatalf("got %d payloads, want %d", len(got), len(want))
	}
	checkPayloads(t, got, want[:len(got)])
	var d, seen *CorruptError
	end := int64(len(journalContent(t, got)))
	if errors.As(err, &d) {
		if d.Offset != end || d.Path != path {
			t.Fatalf("got %v, want offset %d of %s", d, end, path)
		}
		if errors.As(readErr, &seen) && seen.Offset != d.Offset || seen == nil && (readErr != io.EOF || end != 0) {
			t.Fatalf("Open returned %v, but a reader returned %v", err, readErr)
		}
		if now, err := os.ReadFile(path); err != nil || !bytes.Equal(now, content) {
			t.Fatalf("a damaged file was modified: %v", err)
		}
		return len(got), d
	}
	if err != nil {
		t.Fatal(err)
	}
	if readErr != io.EOF {
		t.Fatalf("reader: error = %v, want %v", readErr, io.EOF)
	}
	if got := r.Offset(); got != end {
		t.Fatalf("reader: Offset() = %v, want %v", got, end)
	}
	tail := int64(len(content)) - end
	wantTail := tail
	if isPadding := tail >= FrameSize && len(bytes.Trim(content[end:], "\x00")) == 0; isPadding {
		wantTail = 0
	}
	if got := r.Tail(); got != wantTail {
		t.Fatalf("reader: Tail() = %v, want %v", got, wantTail)
	}
	if cut := j.Cut(); cut != nil || int64(len(content)) != end {
		kept, err := os.ReadFile(path + ".cut")
		if err != nil || !bytes.Equal(kept, content[end:min(int64(len(content)), end+FrameSize+MaxPayload)]) {
			t.Fatalf("saved %d of %d bytes: %v", len(kept), int64(len(content))-end, err)
		}
		if cut == nil {
			t.Fatalf("Cut() = nil, want a truncation at %d", end)
		}
		if cut.Offset != end {
			t.Fatalf("truncation: Offset = %v, want %v", cut.Offset, end)
		}
		if cut.Bytes != tail {
			t.Fatalf("truncation: Bytes = %v, want %v", cut.Bytes, tail)
		}
		if cut.SaveErr != nil {
			t.Fatalf("truncation: SaveErr = %+v, want nil", cut.SaveErr)
		}
	}
	mustAppend(t, j, []byte("goes on"))
	_, again := mustOpen(t, path, Options{Reserve: -1})
	checkPayloads(t, again, append(got, []byte("goes on")))
	return len(got), nil
}

func TestTruncationAtEveryByte(t *testing.T) {
	needs.Time(t)
	want := payloads(5)
	content := journalContent(t, want)
	first := len(journalContent(t, want[:1]))
	for n := range len(content) + 1 {
		left, d := checkRecovery(t, content[:n], want)
		if whole := n * 5 / len(content); left != whole && len(content)%5 == 0 {
			t.Errorf("truncated to %d bytes: got %d payloads, want %d", n, left, whole)
		}
		if (d != nil) != (3 < n && n < first) { // the first three are zeros
			t.Errorf("truncated to %d bytes: %v", n, d)
		}
	}
}

func TestCorruptionAtEveryByte(t *testing.T) {
	needs.Time(t)
	want := payloads(5)
	content := journalContent(t, want)
	for _, with := range []byte{0x01, 0x80, 0xff} {
		for i := range content {
			changed := bytes.Clone(content)
			changed[i] ^= with
			left, d := checkRecovery(t, changed, want)
			if whole := i * 5 / len(content); left != whole {
				t.Errorf("byte %d changed: %d payloads, want %d", i, left, whole)
			}
			if last := i >= len(content)/5*4; (d == nil) != last {
				t.Errorf("byte %d changed: %v", i, d)
			}
		}
	}
}

func TestTails(t *testing.T) {
	needs.Time(t)
	want := payloads(3)
	intact := journalContent(t, want)
	one := journalContent(t, want[:1])
	noise := make([]byte, 1<<20)
	rand.NewChaCha8([32]byte{1}).Read(noise)
	for name, c := range map[string]struct {
		content []byte
		left    int
		damaged bool
	}{
		"nothing":                {nil, 0, false},
		"only zeros":             {make([]byte, 70_000), 0, false},
		"only noise":             {noise, 0, true},
		"three bytes":            {[]byte("abc"), 0, true},
		"trailing zeros":         {append(bytes.Clone(intact), make([]byte, 300_000)...), 3, false},
		"trailing noise":         {append(bytes.Clone(intact), noise...), 3, false},
		"zeros, then a record":   {append(append(bytes.Clone(intact), make([]byte, 4096)...), one...), 3, true},
		"noise, then a record":   {append(append(bytes.Clone(intact), noise...), one...), 3, true},
		"a record after 34 MiB":  {append(append(bytes.Clone(intact), make([]byte, 34<<20)...), one...), 3, true},
		"zeros, then one record": {append(make([]byte, 4096), one...), 0, true},
	} {
		t.Run(name, func(t *testing.T) {
			left, d := checkRecovery(t, c.content, want)
			if left != c.left || (d != nil) != c.damaged {
				t.Errorf("%d payloads, %v", left, d)
			}
		})
	}
}

// TestImpossibleLengths tests records with impossible lengths and correct checksums.
func TestImpossibleLengths(t *testing.T) {
	needs.Time(t)
	intact := journalContent(t, payloads(1))
	for _, n := range []int{0, MaxPayload + 1} {
		impossible := appendFrame(nil, make([]byte, n))
		if left, d := checkRecovery(t, append(bytes.Clone(intact), impossible...), payloads(1)); left != 1 || d != nil {
			t.Errorf("a record of %d bytes: %d payloads, %v", n, left, d)
		}
		if _, ok, err := findRecord(bytes.NewReader(impossible), 0); ok || err != nil {
			t.Errorf("a record of %d bytes was found: %v", n, err)
		}
	}
}

// TestRecordsAcrossWindows puts a large record where one window of the search ends.
func TestRecordsAcrossWindows(t *testing.T) {
	needs.Time(t)
	record := appendFrame(nil, bytes.Repeat([]byte{9}, MaxPayload))
	for _, at := range []int{windowSize / 2, windowSize - MaxPayload/2} {
		content := append(make([]byte, at), record...)
		got, ok, err := findRecord(bytes.NewReader(content), 0)
		if err != nil {
			t.Fatalf("find the record at %d: %v", at, err)
		}
		if !ok {
			t.Fatalf("found no record, want one at %d", at)
		}
		if got != int64(at) {
			t.Errorf("found a record at %d, want it at %d", got, at)
		}
	}
}

// TestFindRecordTriesEveryOffset compares the search with a simple and slow one.
func TestFindRecordTriesEveryOffset(t *testing.T) {
	needs.Time(t)
	for seed := range soak.Times(t, 20) {
		rnd := rand.New(rand.NewPCG(uint64(seed), 1))
		content := make([]byte, rnd.IntN(3*checksumStride))
		for i := range content {
			content[i] = byte(rnd.IntN(256) >> (8 * rnd.IntN(2))) // half of them zeros
		}
		at := len(content)
		content = appendFrame(content, bytes.Repeat([]byte{7}, 1+rnd.IntN(5*checksumStride)))
		content = append(content, make([]byte, rnd.IntN(checksumStride))...)
		for _, from := range []int{0, rnd.IntN(at + 1), at, at + 1} {
			want := int64(-1)
			for i := from; i < len(content); i++ {
				s := scanner{src: bytes.NewReader(content), off: int64(i)}
				if _, err := s.next(); err == nil {
					want = int64(i)
					break
				}
			}
			got, ok, err := findRecord(bytes.NewReader(content), int64(from))
			if err != nil || ok != (want >= 0) || ok && got != want {
				t.Fatalf("seed %d, from %d: %d %v %v, want %d", seed, from, got, ok, err, want)
			}
		}
	}
}

// TestSearchIsNotQuadratic searches for a record behind 16 MiB that seem to contain many
// others: random bytes, or a valid length at every fourth byte.
func TestSearchIsNotQuadratic(t *testing.T) {
	needs.Time(t)
	noise := make([]byte, MaxPayload)
	rand.NewChaCha8([32]byte{2}).Read(noise)
	promises := make([]byte, MaxPayload)
	for i := 0; i+4 <= len(promises); i += 4 {
		binary.BigEndian.PutUint32(promises[i:], 0x00ff0000|uint32(i)&0xff)
	}
	for name, content := range map[string][]byte{"noise": noise, "promises": promises} {
		content = appendFrame(content, []byte("found"))
		start := time.Now()
		at, ok, err := findRecord(bytes.NewReader(content), 0)
		if at != MaxPayload || !ok || err != nil {
			t.Errorf("%s: got %d %v %v; want %d, true, nil", name, at, ok, err, MaxPayload)
		}
		elapsed := time.Since(start)
		t.Logf("%s: %v", name, elapsed)
		if elapsed > 60*time.Second {
			t.Errorf("%s: took %v", name, elapsed)
		}
	}
}
