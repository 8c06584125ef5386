package journal

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
)

// counter is a journal whose state is the number of its last record. All its payloads have the same
// size, so a record of one generation begins exactly where one of another did.
type counter struct {
	*Journal
	last int
}

func numbered(n int) []byte { return fmt.Appendf(nil, "%0200d", n) }

func openCounter(t *testing.T, path string) *counter {
	t.Helper()
	c := &counter{}
	snapshot := func() ([][]byte, error) { return [][]byte{numbered(c.last)}, nil }
	var got [][]byte
	c.Journal, got = mustOpen(t, path, Options{Reserve: 2 * MinRecycleBytes, Snapshot: snapshot})
	for i, payload := range got {
		previous := c.last
		if _, err := fmt.Sscanf(string(bytes.TrimLeft(payload, "0")), "%d", &c.last); err != nil {
			t.Fatal(err)
		}
		if i > 0 && c.last != previous+1 {
			t.Fatalf("record %d follows record %d", c.last, previous)
		}
	}
	return c
}

// count appends n records, and recycles the journal when it is full.
func (c *counter) count(t *testing.T, n int) {
	t.Helper()
	for range n {
		err := c.Append(Ordinary, numbered(c.last+1))
		if errors.Is(err, ErrFull) {
			if c.RecycleDue() {
				c.mustRecycle(t)
			}
			err = c.Append(Reserve, numbered(c.last+1))
		}
		if err != nil {
			t.Fatalf("record %d: %v", c.last+1, err)
		}
		c.last++
	}
}

func (c *counter) mustRecycle(t *testing.T) {
	t.Helper()
	if err := c.Recycle(); err != nil {
		t.Fatal(err)
	}
}

// The records are a hundred times the reserve. Another writer takes any block that the journal
// frees, also when it is reopened.
func TestRecycleOutlastsFullDisk(t *testing.T) {
	needs.Time(t)
	onSmallDisks(t, func(t *testing.T, dir string) {
		path := filepath.Join(dir, "journal")
		c := openCounter(t, path)
		c.count(t, 1)
		for round := range 8 {
			fillDisk(t, filepath.Join(dir, fmt.Sprint("filler", round)))
			c.count(t, 1000)
			want := c.last
			if c = openCounter(t, path); c.last != want {
				t.Fatalf("the last record is %d, want %d", c.last, want)
			}
		}
	})
}

func TestRecycleKilledBetweenItsSteps(t *testing.T) {
	for _, step := range []string{"overwritten", "padded", "synced the spare", "exchanged"} {
		path := filepath.Join(t.TempDir(), "journal")
		c := openCounter(t, path)
		c.count(t, 50)
		c.mustRecycle(t) // the spare now has old records
		c.count(t, 5)
		c.crash = func(reached string) {
			if reached == step {
				panic(step)
			}
		}
		if !panics(func() { c.mustRecycle(t) }) {
			t.Fatalf("there is no step %q", step)
		}
		c = openCounter(t, path)
		if c.last != 55 || c.Cut() != nil {
			t.Errorf("killed when %s: the last record is %d, want 55; cut: %+v", step, c.last, c.Cut())
		}
		c.mustRecycle(t)
		c.count(t, 1)
		_, got := mustOpen(t, path, Options{})
		checkPayloads(t, got, [][]byte{numbered(55), numbered(56)})
	}
}

func TestReaderNoticesRecycledFile(t *testing.T) {
	for _, later := range []int{2, 10, 20} { // the reader's offset is beyond, at and before the new end
		path := filepath.Join(t.TempDir(), "journal")
		c := openCounter(t, path)
		c.count(t, 11)
		r := mustReader(t, path)
		if got, err := drain(r); len(got) != 11 || err != io.EOF {
			t.Fatalf("got %d records, %v", len(got), err)
		}
		c.mustRecycle(t)
		c.mustRecycle(t)
		c.count(t, later)
		if got, err := drain(r); len(got) != 0 || !errors.Is(err, ErrReplaced) {
			t.Errorf("with %d later records: got %d records and %v, want ErrReplaced", later, len(got), err)
		}
		r = mustReader(t, path)
		if got, err := drain(r); len(got) != 1+later || err != io.EOF || r.Tail() != 0 {
			t.Errorf("a new reader got %d records, %v, and a tail of %d bytes", len(got), err, r.Tail())
		}
	}
}

func TestSpareGrowsWithSnapshot(t *testing.T) {
	path := filepath.Join(t.TempDir(), "journal")
	var state [][]byte
	j, _ := mustOpen(t, path, Options{Snapshot: func() ([][]byte, error) { return state, nil }})
	if j.reserveErr != nil {
		t.Skipf("needs: fallocate: %v", j.reserveErr)
	}
	for n := range 3000 {
		mustAppend(t, j, numbered(n))
		state = append(state, numbered(n))
		if got, want := blocks(t, sparePath(path)), j.Size()+DefaultReserve-FrameSize-200; got < want {
			t.Fatalf("the spare has %d bytes, want at least %d", got, want)
		}
	}
}

func TestReleaseFreesSpareAndPadding(t *testing.T) {
	dir := t.TempDir()
	c := openCounter(t, filepath.Join(dir, "journal"))
	c.count(t, 3)
	c.mustRecycle(t)
	if err := c.Release(); err != nil {
		t.Fatal(err)
	}
	entries, err := os.ReadDir(dir)
	if err != nil || slices.ContainsFunc(entries, func(e os.DirEntry) bool { return e.Name() != "journal" }) {
		t.Errorf("leftover files: %v, %v", entries, err)
	}
	if got := size(t, c.path); got != c.Size() {
		t.Errorf("the file has %d bytes, want %d", got, c.Size())
	}
}
