package pages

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

	"github.com/dewarhq/dewar/internal/web"
	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/scheduler/store"
)

const (
	longestRound = 30 * time.Second
	oldest       = 15 * time.Second // of a page for which there is no event, while rounds are shorter
	mostAtOnce   = 128              // pages that are being made; each takes a thread
	mostKept     = 8 << 20          // bytes of pages
)

// rounds says which pages have changed. Its answers stay the same during a round, in which each page is
// made once for all browsers of a user. The next round begins when a browser asks after its time, so
// nothing is done while nobody looks.
type rounds struct {
	store *store.Store

	mu      sync.Mutex
	began   time.Time
	spent   time.Duration // on pages, since then
	renewed time.Time     // when all pages last counted as changed
	cursor  uint64
	jobs    map[core.Key]uint64 // the cursor of their last events since renewed
	pages   map[string]*madePage
	size    int // of pages
}

// advance begins the next round if that is due.
func (r *rounds) advance(now time.Time) {
	if now.Sub(r.began) < web.Rest(r.spent, longestRound) {
		return
	}
	r.began, r.spent, r.pages, r.size = now, 0, map[string]*madePage{}, 0
	if now.Sub(r.renewed) >= oldest {
		r.renewed, r.jobs, r.cursor = now, map[core.Key]uint64{}, r.store.View(func(*core.State) {})
	}
	seen := r.cursor
	for _, n := range slices.Backward(r.store.Recent()) {
		if n.Cursor <= seen {
			break
		}
		r.cursor = max(r.cursor, n.Cursor)
		for e := range eventsOf(&n) {
			r.jobs[e.job] = r.cursor
		}
	}
}

// stamp returns a text that changes when a page may have.
func (r *rounds) stamp(page string, now time.Time) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.advance(now)
	path, _, _ := strings.Cut(page, "?")
	switch part := strings.Split(path, "/"); {
	case len(part) < 5:
		return fmt.Sprint(r.renewed.UnixNano(), r.cursor)
	case len(part) == 5 || part[5] == "versions":
		return fmt.Sprint(r.renewed.UnixNano(), r.jobs[core.Key(strings.Join(part[2:5], "/"))])
	}
	return fmt.Sprint(r.began.UnixNano()) // the log of an instance grows without events
}

// page returns a page of this round, which may not be made yet. A fresh one replaces that which is kept.
func (r *rounds) page(name string, fresh bool) *madePage {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.advance(time.Now())
	p := r.pages[name]
	if p == nil || fresh {
		if p = (&madePage{header: http.Header{}}); r.size < mostKept {
			r.pages[name] = p
		}
	}
	return p
}

// charge notes what a page has cost.
func (r *rounds) charge(took time.Duration, size int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.spent, r.size = r.spent+took, r.size+size
}

// madePage is an answer that is kept.
type madePage struct {
	once   sync.Once
	header http.Header
	code   int
	bytes.Buffer
}

func (p *madePage) Header() http.Header  { return p.header }
func (p *madePage) WriteHeader(code int) { p.code = code }

var packers = sync.Pool{New: func() any {
	w, _ := gzip.NewWriterLevel(nil, gzip.BestSpeed) // the level is valid
	return w
}}

func (p *madePage) pack() {
	var packed bytes.Buffer
	w := packers.Get().(*gzip.Writer)
	defer packers.Put(w)
	w.Reset(&packed)
	_, _ = w.Write(p.Bytes()) // a buffer takes everything
	_ = w.Close()
	p.Buffer = packed
	p.header.Set("Content-Encoding", "gzip")
}

// shared lets scripts that keep a page current share it. A user who opens it gets a fresh one.
func shared(serve func(*visit)) func(*visit) {
	return func(v *visit) {
		w, packed := v.w, strings.Contains(v.r.Header.Get("Accept-Encoding"), "gzip")
		name := fmt.Sprintln(v.who.Name, v.who.Role, v.who.SignedIn, packed, v.r.URL.RequestURI())
		p := v.rounds.page(name, web.WantsHTML(v.r))
		p.once.Do(func() {
			v.making <- struct{}{}
			defer func() { <-v.making }()
			v.w, v.r = p, v.r.WithContext(context.WithoutCancel(v.r.Context())) // others wait for it, too
			took := web.ProcessorTime(func() {
				if serve(v); packed {
					p.pack()
				}
			})
			v.rounds.charge(took, p.Len()+len(name))
		})
		maps.Copy(w.Header(), p.header)
		_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(time.Minute)) // if it cannot be set, the write fails
		w.WriteHeader(p.code)
		_, _ = w.Write(p.Bytes()) // it fails if the client has gone
	}
}
