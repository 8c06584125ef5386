package web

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

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
)

// BenchmarkCluster has 100,000 tasks of 1,000 jobs on 10,000 agents.
func BenchmarkCluster(b *testing.B) {
	f := newFixture(b, service.Loop{})
	f.populate(1000, 100, 10_000)
	for _, path := range []string{"/", "/jobs/role0/prod/job0", "/jobs/role0/prod/job0/0", "/cluster", "/history?search=nothing"} {
		b.Run(path, func(b *testing.B) {
			size := 0
			for b.Loop() {
				size = len(f.do("", path, nil, "Accept-Encoding", "gzip").expect(200).text)
			}
			b.ReportMetric(float64(size)/1000, "kB")
		})
	}
	b.Run("100 open pages", f.openPages)
}

// openPages measures this process, with the clients and the log, while ten tasks of the watched
// jobs fail each second. The pages belong to ten users.
func (f *fixture) openPages(b *testing.B) {
	var fetched atomic.Int64
	var browsers sync.WaitGroup
	defer browsers.Wait()
	key := func(i int) fsm.Key { return fsm.Key(fmt.Sprintf("role%d/prod/job%d", i%10, i%100)) }
	for i := range 100 {
		page := []string{"/", "/", "/", jobPath(key(i)), jobPath(key(i)), jobPath(key(i)), instancePath(key(i), 0), instancePath(key(i), 0), "/cluster", "/history"}[i%10]
		user := "Basic " + base64.StdEncoding.EncodeToString(fmt.Appendf(nil, "user%d:", i/10))
		stream, err := http.Get(f.url + buildURL("/events", "page", page))
		f.must(err)
		defer stream.Body.Close()
		browsers.Go(func() {
			for lines := bufio.NewScanner(stream.Body); lines.Scan(); {
				if strings.HasPrefix(lines.Text(), "data:") {
					f.do("", page, nil, "Accept", "*/*", "Accept-Encoding", "gzip", "Authorization", user)
					fetched.Add(1)
				}
			}
		})
	}
	time.Sleep(2 * time.Second) // let the pages open
	runtime.GC()
	var before, after unix.Timespec
	f.must(unix.ClockGettime(unix.CLOCK_PROCESS_CPUTIME_ID, &before))
	fetched.Store(0)
	for b.Loop() {
		for i := range 300 {
			f.report(key(i), i/100, fsm.TaskFailed)
			time.Sleep(100 * time.Millisecond)
		}
	}
	f.must(unix.ClockGettime(unix.CLOCK_PROCESS_CPUTIME_ID, &after))
	b.ReportMetric(100*float64(after.Nano()-before.Nano())/float64(b.Elapsed()), "%core")
	b.ReportMetric(float64(fetched.Load())/b.Elapsed().Seconds(), "pages/s")
}
