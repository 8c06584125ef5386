package pages

import (
	"maps"
	"net/http"
	"sync"
	"time"

	"github.com/dewarhq/dewar/internal/web"
)

// pace limits what open pages cost. Browsers fetch a page when they are told that it has changed, so
// they are told later the longer the page has taken, and the more pages are open. Requests that
// people make are never delayed.
type pace struct {
	mu    sync.Mutex
	pages map[openPage]*paced
	swept time.Time
}

// openPage is a page that browsers of one user watch.
type openPage struct {
	uid  int
	path string
}

type paced struct {
	stamp       string
	made, asked time.Time     // when the stamp was
	spent       time.Duration // on the page since then
}

const longestDelay = 30 * time.Second

// stamp returns what current does, or the stamp before while the page has used up its share of time.
func (p *pace) stamp(page openPage, now time.Time, current func() string) string {
	if stamp, due := p.due(page, now); !due {
		return stamp
	}
	var stamp string
	took := web.ProcessorTime(func() { stamp = current() })
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pages[page] = &paced{stamp, now, now, took}
	return stamp
}

func (p *pace) due(page openPage, now time.Time) (before string, due bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.pages == nil {
		p.pages = make(map[openPage]*paced)
	}
	const closed = 3 * time.Second // open pages ask every second
	if now.Sub(p.swept) > closed {
		maps.DeleteFunc(p.pages, func(_ openPage, one *paced) bool { return now.Sub(one.asked) > closed })
		p.swept = now
	}
	one := p.pages[page]
	if one == nil {
		return "", true
	}
	one.asked = now
	return one.stamp, now.Sub(one.made) >= web.Rest(one.spent*time.Duration(len(p.pages)), longestDelay)
}

// spend notes how long it has taken to serve a page.
func (p *pace) spend(page openPage, took time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if one := p.pages[page]; one != nil {
		one.spent += took
	}
}

// timed returns a handler whose time counts.
func (p *pace) timed(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		page := openPage{uid(r), r.RequestURI}
		p.mu.Lock()
		_, open := p.pages[page]
		p.mu.Unlock()
		if open {
			p.spend(page, web.ProcessorTime(func() { next(w, r) }))
		} else { // streams and downloads would hold a thread
			next(w, r)
		}
	}
}
