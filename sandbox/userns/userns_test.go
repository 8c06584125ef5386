//go:build linux

package userns

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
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
		if got := strings.ReplaceAll(formatExtents(got), "\n", ","); got != want+"," {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestAdd(t *testing.T) {
	var m IDs
	m.Add(12, 1000)
	if inside, ok := m.Add(1000, 1000); inside != 12 || !ok {
		t.Errorf("adding a mapped ID again: got %d, %v; want 12, true", inside, ok)
	}
	if _, ok := m.Add(12, 12); ok {
		t.Error("one inside ID was mapped to two outside IDs")
	}
}

func TestFindSubIDRange(t *testing.T) {
	file := filepath.Join(t.TempDir(), "subuid")
	if err := os.WriteFile(file, []byte("# note\nanna:1:10\nannabel:2:70000\nanna:x\n1000:3:65536\nanna:4:99999"), 0o644); err != nil {
		t.Fatal(err)
	}
	first, count, err := findSubIDRange(file, "anna", "1000")
	if err != nil {
		t.Fatalf("findSubIDRange: %v", err)
	}
	if first != 3 {
		t.Errorf("first ID = %v, want 3", first)
	}
	if count != Size {
		t.Errorf("count = %v, want %v", count, Size)
	}
}

// No two tasks share a range. A range becomes free when its task releases it, is removed, or
// was killed before recording it.
func TestClaims(t *testing.T) {
	p := Pool{First: 10 * Size, Ranges: 8, Claims: t.TempDir()}
	holders := map[int]string{}
	claim := func() {
		t.Helper()
		dir := t.TempDir()
		c, err := p.Claim(dir)
		if err != nil {
			t.Fatalf("Claim: %v", err)
		}
		again, err := p.readClaim(dir)
		if err != nil {
			t.Fatalf("readClaim: %v", err)
		}
		if again != c {
			t.Fatalf("stored claim = %+v, want %+v", again, c)
		}
		first := c.First
		if holders[first] != "" {
			t.Fatalf("claimed the range at %d, which %s holds; want a free range", first, holders[first])
		}
		if first <= p.First || first >= p.OnDisk(0) {
			t.Fatalf("claimed the range at %d, want one above %d and below %d", first, p.First, p.OnDisk(0))
		}
		holders[first] = dir
	}
	for range p.MaxTasks() {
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
			t.Fatalf("all ranges are taken, and a task gets %v", got)
		}
	}
}

func TestReadPool(t *testing.T) {
	const defaultRange = "1879048192 to 2147352575"
	uids, gids := t.TempDir()+"/subuid", t.TempDir()+"/subgid"
	for _, c := range []struct{ uids, gids, want string }{
		{"dewar:100000:65536", "", defaultRange + " <nil>"}, // as useradd writes it for the scheduler's user
		{"anna:1879048191:1\nbob:2147352576:9\n#old:1879048192:1", "", defaultRange + " <nil>"},
		{"anna:1879048191:2", "", "subuid assigns anna IDs that overlap the pool for tasks (" + defaultRange},
		{"", "bob:2147352575:9", "subgid assigns bob IDs"},
		{"dewar-tasks:700000:262144\nanna:1879048192:9", "dewar-tasks:700000:262144", "700000 to 962143 <nil>"},
		{"dewar-tasks:700000:262144\nanna:800000:9", "", "assigns anna IDs"},
		{"dewar-tasks:700000:65536", "", "at least 262144"},
		{"dewar-tasks:4294900000:262144", "", "and 4294967294"},
	} {
		if err := errors.Join(os.WriteFile(uids, []byte(c.uids), 0o644), os.WriteFile(gids, []byte(c.gids), 0o644)); err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(readPool(uids, gids)); !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

// Concurrent claims overlap neither each other nor a range from an earlier pool.
func TestConcurrentClaims(t *testing.T) {
	p := Pool{First: 10 * Size, Ranges: 20, Claims: t.TempDir()}
	if _, err := (Pool{12*Size + 5, 4, p.Claims}).Claim(t.TempDir()); err != nil {
		t.Fatal(err)
	}
	got := make([]int, p.MaxTasks())
	var wg sync.WaitGroup
	for n := range got {
		wg.Go(func() {
			c, _ := p.Claim(t.TempDir()) // two get none
			got[n] = c.First / Size
		})
	}
	wg.Wait()
	slices.Sort(got)
	if !slices.Equal(got, []int{0, 0, 11, 12, 15, 16, 17, 18, 19}) {
		t.Errorf("got ranges %v", got)
	}
}

// A task whose directory was unavailable gets its range back, unless another task holds it.
func TestRenew(t *testing.T) {
	p := Pool{First: 10 * Size, Ranges: 4, Claims: t.TempDir()}
	dir, other := t.TempDir(), t.TempDir()
	c, err := p.Claim(dir)
	err = errors.Join(err, c.Renew(dir), os.Rename(dir, dir+".away"))
	_, otherErr := p.Claim(other)
	if err := errors.Join(err, otherErr, os.Rename(dir+".away", dir)); err != nil {
		t.Fatal(err)
	}
	if c.Renew(dir) == nil {
		t.Error("two tasks have one range")
	}
	if err := errors.Join(p.Release(other), c.Renew(dir)); err != nil {
		t.Fatal(err)
	}
	if _, err := p.Claim(t.TempDir()); err == nil {
		t.Error("a renewed range was assigned to another task")
	}
}
