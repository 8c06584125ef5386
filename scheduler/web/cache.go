package web

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/view/web"
)

const (
	maxPageAge           = 15 * time.Second // after this long, a page counts as changed even without an event
	maxConcurrentRenders = 128              // each render occupies a thread
	maxCacheBytes        = 8 << 20
)

// allPages is the only key of the pacer, because all pages are refreshed together.
type allPages struct{}

// pageCache tracks which pages have changed. Its results are constant during a round, in which
// each page is rendered once for all of a user's browsers. The next round starts with the first
// request after the current one has expired, so an unwatched UI costs nothing.
//
// An open page is updated within 2 seconds, or within web.MaxRefreshDelay if many are open.
type pageCache struct {
	pacer web.Pacer[allPages] // determines the length of a round

	mu            sync.Mutex
	roundStart    time.Time
	invalidatedAt time.Time // when all pages last counted as changed
	cursor        uint64
	jobs          map[fsm.Key]uint64 // cursor of each job's last event since invalidatedAt
	pages         map[string]*cachedPage
	size          int // total size of pages, in bytes
}

// advance starts the next round if the current one has expired.
func (c *pageCache) advance(reader *service.Reader, now time.Time) {
	if !c.pacer.Due(allPages{}, now) {
		return
	}
	c.roundStart = now
	c.pages, c.size = map[string]*cachedPage{}, 0
	if now.Sub(c.invalidatedAt) >= maxPageAge {
		c.invalidatedAt = now
		c.jobs = map[fsm.Key]uint64{}
		c.cursor = reader.View(func(*fsm.State) {})
	}
	seen := c.cursor
	for _, applied := range slices.Backward(reader.RecentEvents()) {
		if applied.Cursor <= seen {
			break
		}
		c.cursor = max(c.cursor, applied.Cursor)
		for e := range eventsOf(&applied) {
			c.jobs[e.job] = c.cursor
		}
	}
}

// version returns a string that changes whenever the page may have changed.
func (c *pageCache) version(reader *service.Reader, page string, now time.Time) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.advance(reader, now)
	path, _, _ := strings.Cut(page, "?")
	switch part := strings.Split(path, "/"); {
	case len(part) < 5:
		return fmt.Sprint(c.invalidatedAt.UnixNano(), c.cursor)
	case len(part) == 5 || part[5] == "versions":
		return fmt.Sprint(c.invalidatedAt.UnixNano(), c.jobs[fsm.Key(strings.Join(part[2:5], "/"))])
	}
	return fmt.Sprint(c.roundStart.UnixNano()) // the log of an instance grows without events
}

// getPage returns this round's entry for a page, which may not be rendered yet. If fresh is
// set, it replaces the cached entry.
func (c *pageCache) getPage(reader *service.Reader, name string, fresh bool) *cachedPage {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.advance(reader, time.Now())
	p := c.pages[name]
	if p == nil || fresh {
		p = &cachedPage{header: http.Header{}}
		if c.size < maxCacheBytes {
			c.pages[name] = p
		}
	}
	return p
}

// recordCost adds the cost of a page to the current round.
func (c *pageCache) recordCost(elapsed time.Duration, size int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pacer.Charge(allPages{}, elapsed)
	c.size += size
}

// cachedPage is a buffered response.
type cachedPage struct {
	once   sync.Once
	header http.Header
	code   int
	bytes.Buffer
}

func (p *cachedPage) Header() http.Header  { return p.header }
func (p *cachedPage) WriteHeader(code int) { p.code = code }

var gzipWriters = sync.Pool{New: func() any {
	w, _ := gzip.NewWriterLevel(nil, gzip.BestSpeed) // the level is valid
	return w
}}

func (p *cachedPage) compress() {
	var compressed bytes.Buffer
	w := gzipWriters.Get().(*gzip.Writer)
	defer gzipWriters.Put(w)
	w.Reset(&compressed)
	_, _ = w.Write(p.Bytes()) // writes to a bytes.Buffer cannot fail
	_ = w.Close()
	p.Buffer = compressed
	p.header.Set("Content-Encoding", "gzip")
}

// withCache lets the scripts that refresh a page share one rendering. A user who navigates to
// the page gets a fresh one.
func withCache(serve func(*pageRequest)) func(*pageRequest) {
	return func(req *pageRequest) {
		w, release, ok := req.visitor.AwaitTurn(req.w, req.r, req.r.URL.Path)
		if !ok {
			return
		}
		defer release()
		compressed := strings.Contains(req.r.Header.Get("Accept-Encoding"), "gzip")
		name := fmt.Sprintln(req.visitor.Principal, compressed, req.r.URL.RequestURI())
		p := req.cache.getPage(req.reader, name, web.WantsHTML(req.r))
		p.once.Do(func() {
			req.renderSlots <- struct{}{}
			defer func() { <-req.renderSlots }()
			req.w, req.r = p, req.r.WithContext(context.WithoutCancel(req.r.Context())) // other requests wait for this rendering
			elapsed := web.CPUTime(func() {
				serve(req)
				if compressed {
					p.compress()
				}
			})
			req.cache.recordCost(elapsed, p.Len()+len(name))
		})
		maps.Copy(w.Header(), p.header)
		_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(time.Minute)) // if it cannot be set, the write fails
		w.WriteHeader(p.code)
		_, _ = w.Write(p.Bytes()) // fails only if the client has disconnected
	}
}

// serveEvents notifies a browser when its open pages change.
func (req *pageRequest) serveEvents() {
	version := func(_ *http.Request, page string) string {
		now := time.Now()
		return req.cache.version(req.reader, page, now) + req.usage.version(page, now)
	}
	web.Events(req.r.Context().Done(), version).ServeHTTP(req.w, req.r)
}
