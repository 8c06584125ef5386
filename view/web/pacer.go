package web

import (
	"maps"
	"net/http"
	"runtime"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// MaxRefreshDelay is the longest time for which a Pacer delays the refresh of a page.
	MaxRefreshDelay = 30 * time.Second

	minRefreshDelay = time.Second / 2 // cheap pages are due on every poll by Events
	delayPerCPUTime = 20              // limits rendering to 5% of a core
	pageIdleTimeout = 3 * time.Second // open pages are polled every second
)

// Pacer limits the CPU cost of open pages. Browsers fetch a page when they are notified of a
// change, so a Pacer delays notifications in proportion to the page's cost and the number of
// open pages. It never delays a request. K identifies a page, or a group of pages that are
// refreshed together. The zero value is ready to use.
type Pacer[K comparable] struct {
	mu        sync.Mutex
	pages     map[K]*pacedPage
	lastSweep time.Time
}

type pacedPage struct {
	stamp       string
	refreshedAt time.Time
	polledAt    time.Time
	spent       time.Duration // CPU time spent on the page since refreshedAt
}

// Due reports whether a page may be refreshed now. If so, its next period begins.
func (p *Pacer[K]) Due(key K, now time.Time) bool {
	_, due := p.poll(key, now)
	return due
}

// Stamp returns compute() if the page is due, and otherwise the previous result.
func (p *Pacer[K]) Stamp(key K, now time.Time, compute func() string) string {
	page, due := p.poll(key, now)
	var stamp string
	var spent time.Duration
	if due {
		spent = CPUTime(func() { stamp = compute() })
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if due {
		page.stamp = stamp
		page.spent += spent
	}
	return page.stamp
}

func (p *Pacer[K]) poll(key K, now time.Time) (page *pacedPage, due bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.pages == nil {
		p.pages = make(map[K]*pacedPage)
	}
	page = p.pages[key]
	if page == nil {
		page = &pacedPage{}
		p.pages[key] = page
	}
	page.polledAt = now
	if now.Sub(p.lastSweep) > pageIdleTimeout {
		maps.DeleteFunc(p.pages, func(_ K, page *pacedPage) bool { return now.Sub(page.polledAt) > pageIdleTimeout })
		p.lastSweep = now
	}
	delay := delayPerCPUTime * page.spent * time.Duration(len(p.pages))
	if now.Sub(page.refreshedAt) < min(max(delay, minRefreshDelay), MaxRefreshDelay) {
		return page, false
	}
	page.refreshedAt = now
	page.spent = 0
	return page, true
}

// Charge records CPU time spent on a page. It does nothing unless the page is open.
func (p *Pacer[K]) Charge(key K, spent time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if page := p.pages[key]; page != nil {
		page.spent += spent
	}
}

// Meter wraps a handler so that its CPU time is charged to the page that keyOf returns.
func (p *Pacer[K]) Meter(keyOf func(*http.Request) K, next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		key := keyOf(r)
		p.mu.Lock()
		_, open := p.pages[key]
		p.mu.Unlock()
		if !open { // measuring a stream or a download would pin a thread
			next(w, r)
			return
		}
		p.Charge(key, CPUTime(func() { next(w, r) }))
	}
}

// CPUTime returns the CPU time used by fn. Throttling by elapsed time instead would freeze
// pages on an overloaded host, where they are needed most.
func CPUTime(fn func()) time.Duration {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var before, after unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &before) // every kernel has this clock
	fn()
	_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &after)
	return time.Duration(after.Nano() - before.Nano())
}
