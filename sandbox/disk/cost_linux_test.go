package disk

import (
	"fmt"
	"runtime"
	"strconv"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/test/support/bubble"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
)

// createFiles creates n empty files in dir.
func createFiles(t testing.TB, dir string, n int) {
	t.Helper()
	fd, err := unix.Open(dir, dirFlags, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(fd)
	for i := range n {
		if err := unix.Mknodat(fd, "file"+strconv.Itoa(i), unix.S_IFREG|0o600, 0); err != nil {
			t.Fatal(err)
		}
	}
}

// processCPU returns the CPU time of this whole process.
func processCPU(t testing.TB) time.Duration {
	t.Helper()
	var r unix.Rusage
	if err := unix.Getrusage(unix.RUSAGE_SELF, &r); err != nil {
		t.Fatal(err)
	}
	return time.Duration(r.Utime.Nano() + r.Stime.Nano())
}

// Walking a million files costs less than 1% of a core and little memory. The walk is real;
// only its sleeps are virtual under synctest. The test allows 3%, because it measures the whole
// test process.
func TestCostOfManyFiles(t *testing.T) {
	needs.Time(t)
	needs.AnyUser(t)
	files := 20_000
	if soak.Times(t, 1) > 1 {
		files = 1_000_000
	}
	dir := t.TempDir()
	createFiles(t, dir, files)
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	var u Usage
	var used, elapsed time.Duration
	bubble.Test(t, func(t *testing.T) {
		start, startCPU := time.Now(), processCPU(t)
		var err error
		u, err = Measure(t.Context(), dir)
		must(t, err)
		used, elapsed = processCPU(t)-startCPU, time.Since(start)
	})
	runtime.ReadMemStats(&after)
	percent := 100 * used.Seconds() / elapsed.Seconds()
	allocated := after.TotalAlloc - before.TotalAlloc
	summary := fmt.Sprintf("%.2f %% of a core while %d files are counted in %v; %d KB allocated", percent, files, elapsed.Round(time.Second), allocated/1000)
	t.Log(summary)
	soak.Record(t, "count a directory of a million files", 1, summary)
	if u.Files != int64(files)+1 || u.Partial() {
		t.Errorf("want %d files: %+v", files+1, u)
	}
	if percent > 3 {
		t.Errorf("the walk used %.2f %% of a core, %v in %v", percent, used, elapsed)
	}
	if allocated > 8<<20 {
		t.Errorf("the walk allocated %d bytes, want at most 8 MiB", allocated)
	}
}

// A time slice ends soon after its 2 ms, anywhere in the tree.
func TestSlicesAreShort(t *testing.T) {
	needs.Time(t)
	needs.AnyUser(t)
	dir := t.TempDir()
	createFiles(t, dir, 20_000)
	w := walk{start: time.Now()}
	numSlices, last, longest := 0, time.Duration(0), time.Duration(0)
	must(t, w.run(t.Context(), dir, func() error {
		numSlices++
		longest = max(longest, w.cpu-last)
		last = w.cpu
		return nil
	}))
	if numSlices < 2 || longest > 20*timeSlice {
		t.Errorf("got %d slices, longest %v; want at least 2 short ones", numSlices, longest)
	}
}

func BenchmarkWalk(b *testing.B) {
	dir := b.TempDir()
	const files = 10_000
	createFiles(b, dir, files)
	b.ReportAllocs()
	for b.Loop() {
		w := walk{start: time.Now()}
		if err := w.run(b.Context(), dir, func() error { return nil }); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/files, "ns/file")
}
