package disk

import (
	"testing"
	"time"
)

func TestLinksAreCountedOnce(t *testing.T) {
	var sum tally
	n := node{id: fileID{1, 7}, links: 3, bytes: 4096, kind: kindRegular}
	for range 3 {
		sum.add(n)
	}
	n.id.dev = 2 // the same inode number on another file system
	sum.add(n)
	sum.add(node{id: fileID{1, 8}, links: 9, bytes: 4096, kind: kindDir}) // the links of a directory are not names
	sum.add(node{id: fileID{1, 8}, links: 9, bytes: 4096, kind: kindDir})
	if sum.bytes != 4*4096 || sum.files != 4 {
		t.Fatalf("counted %d bytes in %d files, want %d in 4", sum.bytes, sum.files, 4*4096)
	}
}

func TestManyLinksAreCountedInBoundedMemory(t *testing.T) {
	var sum tally
	const files = maxTrackedLinks + 1000
	for range 2 {
		for i := range files {
			sum.add(node{id: fileID{1, uint64(i)}, links: 2, bytes: 8192, kind: kindRegular})
		}
	}
	if len(sum.linked) > maxTrackedLinks {
		t.Fatalf("%d files are remembered, want %d at most", len(sum.linked), maxTrackedLinks)
	}
	if want := int64(files * 8192); sum.bytes != want {
		t.Fatalf("counted %d bytes, want %d", sum.bytes, want)
	}
}

func TestOver(t *testing.T) {
	for _, c := range []struct {
		bytes, limit int64
		want         bool
	}{{10, 0, false}, {10, 10, false}, {11, 10, true}, {9, 10, false}} {
		if got := (Usage{Bytes: c.bytes}).Exceeds(c.limit); got != c.want {
			t.Errorf("%d bytes of %d allowed: over is %v", c.bytes, c.limit, got)
		}
	}
}

func TestNextWalkDelay(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		cpu, elapsed time.Duration
		want         time.Duration
	}{
		{0, 0, walkInterval},
		{ms, ms, walkInterval - ms},             // a small tree
		{50 * ms, 60 * ms, 7940 * ms},           // walked without a pause
		{5 * time.Second, 800 * time.Second, 0}, // it has slept during the walk
		{5 * time.Second, 760 * time.Second, 40e9},
		{25 * ms, 0, walkInterval}, // the most expensive walk that the period pays for
		{25 * ms, 3 * ms, 3997e6},
		{30 * ms, walkInterval + time.Second, 0},
	} {
		if got := nextWalkDelay(c.cpu, c.elapsed, false); got != c.want {
			t.Errorf("delay after %v of CPU in %v: got %v, want %v", c.cpu, c.elapsed, got, c.want)
		}
	}
}

// If a walk of a tree costs up to 16 ms, as for some 5,000 files, an exceeded limit is found within
// 10 s.
func TestOverrunDetectionBound(t *testing.T) {
	for cpu := time.Duration(0); cpu <= 16*time.Millisecond; cpu += time.Millisecond {
		walk := max(cpu, throttleDelay(cpu-timeSlice, 0)) // there is no sleep after the last slice
		// In the worst case the limit is exceeded just after the walk has passed that place.
		late := walk + nextWalkDelay(cpu, walk, true) + walk + cpu*urgentShareDivisor
		if late > 10*time.Second {
			t.Errorf("with a walk that costs %v, an overrun is reported after %v", cpu, late)
		}
	}
}
