//go:build linux

package userns

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestExtents(t *testing.T) {
	for want, got := range map[string][]Extent{
		"0 100000 65536":                         IDs{First: 100000}.Extents(),
		"0 7 1,1 100001 65535":                   IDs{100000, map[int]int{0: 7}}.Extents(),
		"0 100000 5,5 7 1,6 8 1,7 100007 65529":  IDs{100000, map[int]int{5: 7, 6: 8}}.Extents(),
		"0 100000 65535,65535 7 1,70000 70000 1": IDs{100000, map[int]int{65535: 7, 70000: 70000}}.Extents(),
		"0 0 65536,65536 131072 65536,131072 65536 65536,196608 196608 4294770687": Swapped(2*Size, Size),
	} {
		if got := strings.ReplaceAll(text(got), "\n", ","); got != want+"," {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestAdd(t *testing.T) {
	var m IDs
	m.Add(12, 1000)
	if inside, ok := m.Add(1000, 1000); inside != 12 || !ok {
		t.Errorf("an id that is mapped is %d, %v the second time", inside, ok)
	}
	if _, ok := m.Add(12, 12); ok {
		t.Error("one id inside is two outside")
	}
}

func TestSubordinate(t *testing.T) {
	file := filepath.Join(t.TempDir(), "subuid")
	if err := os.WriteFile(file, []byte("# note\nanna:1:10\nannabel:2:70000\nanna:x\n1000:3:65536\nanna:4:99999"), 0o644); err != nil {
		t.Fatal(err)
	}
	if first, count, err := subordinate(file, "anna", "1000"); first != 3 || count != Size || err != nil {
		t.Errorf("%d ids from %d, %v", count, first, err)
	}
}

// No two tasks have one range. A range is free again when its task is over, was removed, or was killed
// before it had recorded the range.
func TestClaims(t *testing.T) {
	p := Pool{First: 10 * Size, Ranges: 8, Claims: t.TempDir()}
	holders := map[int]string{}
	claim := func() {
		t.Helper()
		dir := t.TempDir()
		first, err := p.Claim(dir)
		again, errAgain := Claimed(dir)
		if errors.Join(err, errAgain) != nil || again != first || holders[first] != "" || first <= p.First || first >= p.OnDisk(0) {
			t.Fatalf("claimed %d, %v and found %d, %v beside %v", first, err, again, errAgain, holders)
		}
		holders[first] = dir
	}
	for range p.Tasks() {
		claim()
	}
	const first = 11 * Size
	for _, end := range []func(string) error{p.Release, os.RemoveAll, func(dir string) error { return os.Remove(dir + "/ids") }} {
		old := holders[first]
		delete(holders, first)
		err := end(old)
		claim()
		if err := errors.Join(err, p.Release(old)); err != nil { // it is another task's by now
			t.Fatal(err)
		}
		if got, err := p.Claim(t.TempDir()); err == nil {
			t.Fatalf("all ranges are taken, and a task gets %d", got)
		}
	}
}
