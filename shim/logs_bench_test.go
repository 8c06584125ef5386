package shim_test

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/shim/protocol"
)

// BenchmarkPrinting measures the CPU time of shim and process together for a process that
// prints a certain amount. It also reports the ratio to the time that is needed if the
// process writes the file itself. The values are medians of alternating runs.
func BenchmarkPrinting(b *testing.B) {
	mb := 1024
	if s := os.Getenv("DEWAR_BENCH_MB"); s != "" {
		mb, _ = strconv.Atoi(s)
	}
	for _, c := range []struct{ name, script string }{
		{"text", fmt.Sprintf("seq -f 'this is line %%.0f of a log that somebody will read' 1 %d", mb*20_000)},
		{"numbers", fmt.Sprintf("seq 100000000 %d", 100_000_000+mb*104_857)},
		{"4K", fmt.Sprintf("dd if=/dev/zero bs=4K count=%d status=none", mb<<8)},
		{"64K", fmt.Sprintf("dd if=/dev/zero bs=64K count=%d status=none", mb<<4)},
		{"lines", fmt.Sprintf("dd if=/dev/zero bs=100 count=%d status=none", mb*10_485/8)},
	} {
		b.Run(c.name, func(b *testing.B) {
			f := start(b, withBinary(b))
			var times [2][]float64
			var inShim []float64
			for i := range b.N {
				for way, begin := range []string{"exec >>own; ", ""} {
					before := cpuTime(b, f.cmd.Process.Pid)
					id := run("p", 2*i+way)
					if err := f.trySpawn(id, begin+"exec "+c.script); err != nil {
						b.Fatal(err)
					}
					f.waitEvent(protocol.EventEnded, id)
					s := f.status(id)
					carried := cpuTime(b, f.cmd.Process.Pid) - before
					took := time.Duration(s.UTime+s.STime) + carried
					times[way] = append(times[way], took.Seconds())
					if way == 1 {
						inShim = append(inShim, carried.Seconds())
					}
					os.Remove(f.dir.Sandbox() + "/own")
					os.RemoveAll(f.dir.Logs(id))
				}
			}
			own, ours := median(times[0]), median(times[1])
			b.ReportMetric(own, "s-direct")
			b.ReportMetric(ours, "s-shim")
			b.ReportMetric(median(inShim), "s-in-shim")
			b.ReportMetric(ours/own, "ratio")
		})
	}
}

func median(all []float64) float64 {
	slices.Sort(all)
	return all[len(all)/2]
}

// cpuTime returns the CPU time of all threads of a process.
func cpuTime(b testing.TB, pid int) time.Duration {
	threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
	if err != nil {
		b.Fatal(err)
	}
	var sum time.Duration
	for _, t := range threads {
		s, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%s/schedstat", pid, t.Name()))
		if err != nil {
			b.Fatal(err)
		}
		n, err := strconv.ParseInt(strings.Fields(string(s))[0], 10, 64)
		if err != nil {
			b.Fatal(err)
		}
		sum += time.Duration(n)
	}
	return sum
}
