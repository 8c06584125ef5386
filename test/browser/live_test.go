package browser

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"testing/fstest"
	"time"

	"github.com/dewarhq/dewar/internal/web"
	"github.com/dewarhq/dewar/test/needs"
)

// liveSite has pages that show a number, with the scripts of all pages.
type liveSite struct {
	*httptest.Server
	number, streams atomic.Int64
	starting        atomic.Bool // then streams are refused
}

func newLiveSite(t *testing.T) *liveSite {
	const lines = `{{range 200}}<div>line {{$.Body}}</div>{{end}}`
	html := fstest.MapFS{}
	for name, body := range map[string]string{
		"link":   `<p id="p" data-live><a href="#clicked">line {{.Body}}</a></p>`,
		"log":    `<form class="live"><input name="grep"></form><div id="p" data-live><div class="log follow">` + lines + `</div></div>`,
		"window": `<link rel="stylesheet" href="/assets/cluster.css"><div class="window"><div id="p" class="log" data-live>` + lines + `</div></div>`,
	} {
		html[name+".html"] = &fstest.MapFile{Data: []byte(`{{define "body"}}<p id="number" data-live>{{.Body}}</p>` + body + `{{end}}`)}
	}
	pages, err := web.ParseTemplates(html)
	if err != nil {
		t.Fatal(err)
	}
	s, paths := &liveSite{}, http.NewServeMux()
	events := web.Events(t.Context().Done(), func(*http.Request, string) string { return fmt.Sprint(s.number.Load()) })
	paths.Handle("/assets/", web.Assets())
	paths.HandleFunc("/events", func(w http.ResponseWriter, r *http.Request) {
		if s.starting.Load() {
			http.Error(w, "not yet", http.StatusServiceUnavailable)
			return
		}
		s.streams.Add(1)
		defer s.streams.Add(-1)
		events(w, r)
	})
	paths.HandleFunc("/{name}", func(w http.ResponseWriter, r *http.Request) {
		pages.Write(w, http.StatusOK, r.PathValue("name")+".html", web.Page{Body: s.number.Load()})
	})
	s.Server = httptest.NewServer(web.Guard(paths))
	t.Cleanup(s.Close)
	return s
}

// change changes all pages, and waits until a tab has fetched its own.
func (s *liveSite) change(tab *Tab) {
	tab.t.Helper()
	tab.Until(fmt.Sprintf("number.textContent === '%d'", s.number.Add(1)))
}

func (s *liveSite) awaitStreams(t *testing.T, want int64) {
	t.Helper()
	for deadline := time.Now().Add(patience); s.streams.Load() != want; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("there are %d streams, not %d", s.streams.Load(), want)
		}
	}
}

// current is true when the part below the number has been replaced, too.
const current = "p.textContent.endsWith('line ' + number.textContent)"

// hide does to a page what a browser with windows does.
func hide(tab *Tab, hidden bool) {
	tab.Eval(fmt.Sprintf(`(Object.defineProperty(document, "hidden", {value: %t, configurable: true}), document.dispatchEvent(new Event("visibilitychange")))`, hidden))
}

func TestBrowserKeepsPagesCurrent(t *testing.T) {
	needs.Time(t)
	b := New(t)
	for name, test := range map[string]func(*testing.T, *Browser, *liveSite){
		"click": func(t *testing.T, b *Browser, s *liveSite) {
			tab := b.Open(s.URL + "/link")
			release := tab.Hold("#p a")
			s.change(tab)
			release()
			tab.Until("location.hash === '#clicked' && " + current)
		},
		"log":    readsBack("/log", "document.documentElement"),
		"window": readsBack("/window", "document.querySelector('.window')"),
		"search": func(t *testing.T, b *Browser, s *liveSite) {
			tab := b.Open(s.URL + "/log")
			tab.Eval("scrollTo(0, 0)")
			s.number.Add(1)
			tab.Type("input", "x")
			tab.Until("number.textContent === '1' && " + current)
		},
		"server starts": func(t *testing.T, b *Browser, s *liveSite) {
			s.starting.Store(true)
			tab := b.Open(s.URL+"/link", "503")
			tab.Until("document.querySelector('.stale')")
			s.starting.Store(false)
			s.change(tab)
			tab.Until("!document.querySelector('.stale')")
		},
		"hidden": func(t *testing.T, b *Browser, s *liveSite) {
			one, other := b.Open(s.URL+"/link"), b.Open(s.URL+"/link")
			hide(one, true)
			s.change(other)
			hide(one, false)
			one.Until("number.textContent === '1'")
			s.awaitStreams(t, 1)
			hide(one, true)
			hide(other, true)
			s.awaitStreams(t, 0)
		},
		"no shared workers": func(t *testing.T, b *Browser, s *liveSite) {
			tab := b.Open("about:blank")
			tab.Before("delete window.SharedWorker")
			tab.Go(s.URL + "/link")
			s.change(tab)
		},
	} {
		t.Run(name, func(t *testing.T) { test(t, &Browser{t, b.ctx}, newLiveSite(t)) })
	}
}

// readsBack scrolls a box with a log away from its end, and back.
func readsBack(path, box string) func(*testing.T, *Browser, *liveSite) {
	return func(t *testing.T, b *Browser, s *liveSite) {
		tab := b.Open(s.URL + path)
		tab.Eval(box + ".scrollBy(0, -500)")
		s.change(tab)
		if tab.Eval(current+" || !document.querySelector('.paused')") == "true" {
			t.Error("the lines have moved while they were read")
		}
		tab.Eval(box + ".scrollBy(0, 500)")
		tab.Until(current + " && !document.querySelector('.paused')")
	}
}
