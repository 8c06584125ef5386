package daemon

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/browser"
	"github.com/dewarhq/dewar/test/support/needs"
)

// service is checked at the usual interval, and writes a line each second.
const service = `
resources: {ram: 100MB}
processes:
  - {name: fetch, cmdline: echo fetched}
  - name: api
    after: [{process: fetch}]
    check: {shell: "true", interval: 10s, timeout: 9s, initial_interval: 0, action: none}
    cmdline: seq -f 'request %.0f was answered in 12 ms' 1000; while sleep 1; do echo another one; done
`

// thousandTasks returns the observer of a Mesos agent with 1,000 tasks. Ten are real. The
// others are hard links to their files, so they also have held locks, cgroups and growing logs.
func thousandTasks(b *testing.B, yaml string) (*host, *url.Userinfo) {
	needs.Root(b)
	source, agent := newHost(b), b.TempDir()
	for i := range 10 {
		source.run(fmt.Sprint("t", i), yaml, "--isolation", "cgroup")
		source.waitForPage(fmt.Sprintf("/tasks/t%d", i), "is-healthy")
	}
	for i := range 1000 {
		source.linkContainer(fmt.Sprint("t", i%10), agent, i)
	}
	h := newHost(b, "--mesos-root", agent)
	h.waitForPage("/", "900 more", "MEMORY")
	return h, h.signIn().User
}

// linkContainer creates an agent's container with the given number from hard links to a task's files.
func (h *host) linkContainer(id, agent string, number int) {
	runs := filepath.Join(agent, fmt.Sprintf("slaves/a/frameworks/f/executors/e%d/runs", number))
	h.must(os.MkdirAll(runs, 0o755))
	h.must(exec.Command("cp", "-al", filepath.Join(h.root, id), fmt.Sprint(runs, "/c", number)).Run())
}

// BenchmarkIdle measures four samples, and looks at the charts.
func BenchmarkIdle(b *testing.B) {
	h, _ := thousandTasks(b, service)
	time.Sleep(5 * time.Second)
	h.reportUsage(b, "idle", func() { time.Sleep(2 * time.Minute) })
	tab := browser.New(b).Open(h.signIn().String() + "tasks/c1")
	tab.Until(`!document.URL.includes("@") && document.querySelector("figure polyline")`)
	tab.CheckLayout("charts")
}

// BenchmarkFinished measures three samples and ten scrapes on an agent with 5,000 finished tasks.
func BenchmarkFinished(b *testing.B) {
	source, agent := newHost(b), b.TempDir()
	source.run("t", "processes: [{name: p, cmdline: echo done}]")
	source.dewar("wait", "t")
	for i := range 5000 {
		source.linkContainer("t", agent, i)
	}
	time.Sleep(3 * time.Second) // recent changes are not cached
	h := newHost(b, "--mesos-root", agent)
	h.waitForPage("/", "SUCCESS")
	b.ReportMetric(float64(len(h.scrape())), "series")
	h.reportUsage(b, "idle", func() { time.Sleep(90 * time.Second) })
	const scrapes = 10
	cpu := h.reportUsage(b, "scraping", func() {
		for range scrapes {
			h.scrape()
		}
	})
	b.ReportMetric(cpu.Seconds()*1000/scrapes, "scrape-cpu-ms")
}

// BenchmarkFirstPage requests the list when all journals have grown since the last sample.
func BenchmarkFirstPage(b *testing.B) {
	h, token := thousandTasks(b, strings.Replace(service, "10s, timeout: 9s", "1s, timeout: 1s", 1))
	time.Sleep(15 * time.Second)
	start := time.Now()
	_, page := h.get("/", token)
	b.ReportMetric(time.Since(start).Seconds()*1000, "first-page-ms")
	var compressed bytes.Buffer
	z := gzip.NewWriter(&compressed)
	_, _ = io.WriteString(z, page) // Close has the error
	h.must(z.Close())
	b.ReportMetric(float64(len(page))/1000, "first-page-KB")
	b.ReportMetric(float64(compressed.Len())/1000, "first-page-gzip-KB")
}

// BenchmarkOpenPages has 100 browsers, with the list, a task or a growing log each.
func BenchmarkOpenPages(b *testing.B) {
	h, token := thousandTasks(b, service)
	ctx, cancel := context.WithCancel(b.Context())
	var browsers sync.WaitGroup
	var fetched atomic.Int64
	for i := range 100 {
		page := []string{"/", fmt.Sprintf("/tasks/c%d", i), fmt.Sprintf("/tasks/c%d/logs", i)}[i%3]
		browsers.Go(func() { h.watch(ctx, page, token, &fetched) })
		time.Sleep(50 * time.Millisecond)
	}
	fetched.Store(0)
	h.reportUsage(b, "100-pages", func() { time.Sleep(30 * time.Second) })
	b.ReportMetric(float64(fetched.Load())/30, "pages/s")
	cancel()
	browsers.Wait()
}

// reportUsage reports the observer's CPU usage while fn runs, and its peak memory so far. It returns
// the CPU time.
func (h *host) reportUsage(b *testing.B, name string, fn func()) time.Duration {
	read := func(file, after string) string {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", h.pid, file))
		h.must(err)
		_, rest, _ := strings.Cut(string(text), after)
		return rest
	}
	ticks := func() float64 { // 100 per second
		var user, system float64
		_, err := fmt.Sscan(strings.Join(strings.Fields(read("stat", ") "))[11:], " "), &user, &system)
		h.must(err)
		return user + system
	}
	before, start := ticks(), time.Now()
	fn()
	used := ticks() - before
	b.ReportMetric(used/time.Since(start).Seconds(), name+"-%")
	var kilobytes float64
	_, err := fmt.Sscan(read("status", "VmHWM:"), &kilobytes)
	h.must(err)
	b.ReportMetric(kilobytes/1024, name+"-MB")
	return time.Duration(used) * 10 * time.Millisecond
}

// watch acts like a browser: it fetches a page on each server-sent event.
func (h *host) watch(ctx context.Context, page string, token *url.Userinfo, fetched *atomic.Int64) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, h.pageURL("/events?page="+url.QueryEscape(page)), nil)
	h.must(err)
	r.URL.User = token
	resp, err := http.DefaultClient.Do(r)
	h.must(err)
	defer resp.Body.Close()
	for lines := bufio.NewScanner(resp.Body); lines.Scan(); {
		if strings.HasPrefix(lines.Text(), "data:") {
			if code, _ := h.get(page, token); code != http.StatusOK {
				h.Errorf("%s: got status %d", page, code)
			}
			fetched.Add(1)
		}
	}
}

// BenchmarkLongLog compares both searches with grep -F in a log of 512 MB, and then requests
// offsets in a sparse log of 10 GB.
func BenchmarkLongLog(b *testing.B) {
	h := newHost(b)
	h.run("t", "processes: [{name: p, cmdline: echo begun}]")
	h.dewar("wait", "t")
	f, err := os.OpenFile(filepath.Join(h.root, "t/sandbox/.logs/p/0/stdout"), os.O_WRONLY, 0)
	h.must(err)
	defer f.Close()
	var block []byte
	for i := 0; len(block) < 16<<20; i++ {
		block = fmt.Appendf(block, "2026-12-20 12:00:00.%06d INFO request %d was answered in %d ms\n", i, i, i%97)
	}
	for range 32 {
		_, err := f.Write(block)
		h.must(err)
	}
	token := h.signIn().User
	fastest := func(do func()) float64 {
		best := math.Inf(1)
		for range 3 {
			start := time.Now()
			do()
			best = min(best, time.Since(start).Seconds())
		}
		return best
	}
	page := func(path, want string) float64 {
		return fastest(func() {
			if _, text := h.get("/tasks/t/logs"+path, token); !strings.Contains(text, want) || strings.Contains(text, "Search on") {
				b.Fatalf("%s:\n%s", path, text)
			}
		})
	}
	for _, text := range []string{"panic", "request was lost", "request 17 was answered in 18 ms", "12:00:01"} {
		grep := fastest(func() { _ = exec.Command("grep", "-F", text, f.Name()).Run() }) // it finds nothing
		one, all := page("/p/0/stdout?search="+url.QueryEscape(text), "No line"), page("?grep="+url.QueryEscape(text), "No line")
		b.Logf("%q: grep -F takes %.0f ms; in one log %.2f times as fast, in all %.2f", text, 1000*grep, grep/one, grep/all)
	}
	slowest := 0.0
	for _, offset := range []int64{10 << 30, 5 << 30, 0} {
		_, err := f.WriteAt(block, offset)
		h.must(err)
		slowest = max(slowest, page(fmt.Sprint("/p/0/stdout?at=", offset+1<<20), "answered"))
	}
	b.ReportMetric(1000*slowest, "place-ms")
}
