package pages

import (
	"bufio"
	"encoding/base64"
	"fmt"
	"net/http"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/scheduler/core"
)

// BenchmarkCluster has 100,000 tasks of 1,000 jobs on 10,000 agents.
func BenchmarkCluster(b *testing.B) {
	w := newWorld(b, Config{})
	w.fill(1000, 100, 10_000)
	for _, path := range []string{"/", "/jobs/role0/prod/job0", "/jobs/role0/prod/job0/0", "/cluster", "/history?search=nothing"} {
		b.Run(path, func(b *testing.B) {
			size := 0
			for b.Loop() {
				size = len(w.ask("", path, nil, "Accept-Encoding", "gzip").has(200).text)
			}
			b.ReportMetric(float64(size)/1000, "kB")
		})
	}
	b.Run("100 open pages", w.openPages)
}

// openPages measures this process, with the clients and the log, while ten tasks of the jobs that are
// looked at fail each second. The pages are those of ten users.
func (w *world) openPages(b *testing.B) {
	var fetched atomic.Int64
	var browsers sync.WaitGroup
	defer browsers.Wait()
	key := func(i int) core.Key { return core.Key(fmt.Sprintf("role%d/prod/job%d", i%10, i%100)) }
	for i := range 100 {
		page := []string{"/", "/", "/", jobPath(key(i)), jobPath(key(i)), jobPath(key(i)), instancePath(key(i), 0), instancePath(key(i), 0), "/cluster", "/history"}[i%10]
		user := "Basic " + base64.StdEncoding.EncodeToString(fmt.Appendf(nil, "user%d:", i/10))
		stream, err := http.Get(w.url + address("/events", "page", page))
		w.must(err)
		defer stream.Body.Close()
		browsers.Go(func() {
			for lines := bufio.NewScanner(stream.Body); lines.Scan(); {
				if strings.HasPrefix(lines.Text(), "data:") {
					w.ask("", page, nil, "Accept", "*/*", "Accept-Encoding", "gzip", "Authorization", user)
					fetched.Add(1)
				}
			}
		})
	}
	time.Sleep(2 * time.Second) // they are open
	runtime.GC()
	var before, after unix.Timespec
	w.must(unix.ClockGettime(unix.CLOCK_PROCESS_CPUTIME_ID, &before))
	fetched.Store(0)
	for b.Loop() {
		for i := range 300 {
			w.report(key(i), i/100, core.TaskFailed)
			time.Sleep(100 * time.Millisecond)
		}
	}
	w.must(unix.ClockGettime(unix.CLOCK_PROCESS_CPUTIME_ID, &after))
	b.ReportMetric(100*float64(after.Nano()-before.Nano())/float64(b.Elapsed()), "%core")
	b.ReportMetric(float64(fetched.Load())/b.Elapsed().Seconds(), "pages/s")
}
