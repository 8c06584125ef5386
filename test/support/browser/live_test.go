package browser

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"testing/fstest"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
	"github.com/dewarhq/dewar/view/web"
)

// liveSite serves pages that show a counter and use the shared scripts.
type liveSite struct {
	*httptest.Server
	number, streams atomic.Int64
	starting        atomic.Bool // event streams are rejected while set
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

// update increments the counter and waits until the tab shows the new value.
func (s *liveSite) update(tab *Tab) {
	tab.t.Helper()
	tab.Until(fmt.Sprintf("number.textContent === '%d'", s.number.Add(1)))
}

func (s *liveSite) waitForStreams(t *testing.T, want int64) {
	t.Helper()
	if !wait.Poll(waitTimeout, func() bool { return s.streams.Load() == want }) {
		t.Fatalf("got %d streams, want %d", s.streams.Load(), want)
	}
}

// bodyIsCurrent is true once the element below the counter has been updated too.
const bodyIsCurrent = "p.textContent.endsWith('line ' + number.textContent)"

// setHidden simulates a change of the page's visibility.
func setHidden(tab *Tab, hidden bool) {
	tab.Eval(fmt.Sprintf(`(Object.defineProperty(document, "hidden", {value: %t, configurable: true}), document.dispatchEvent(new Event("visibilitychange")))`, hidden))
}

func TestBrowserKeepsPagesCurrent(t *testing.T) {
	needs.Time(t)
	b := New(t)
	for name, test := range map[string]func(*testing.T, *Browser, *liveSite){
		"click": func(t *testing.T, b *Browser, s *liveSite) {
			tab := b.Open(s.URL + "/link")
			release := tab.Hold("#p a")
			s.update(tab)
			release()
			tab.Until("location.hash === '#clicked' && " + bodyIsCurrent)
		},
		"log":    testScrollBack("/log", "document.documentElement"),
		"window": testScrollBack("/window", "document.querySelector('.window')"),
		"search": func(t *testing.T, b *Browser, s *liveSite) {
			tab := b.Open(s.URL + "/log")
			tab.Eval("scrollTo(0, 0)")
			s.number.Add(1)
			tab.Type("input", "x")
			tab.Until("number.textContent === '1' && " + bodyIsCurrent)
		},
		"server starts": func(t *testing.T, b *Browser, s *liveSite) {
			s.starting.Store(true)
			tab := b.Open(s.URL+"/link", "503")
			tab.Until("document.querySelector('.stale')")
			s.starting.Store(false)
			s.update(tab)
			tab.Until("!document.querySelector('.stale')")
		},
		"hidden": func(t *testing.T, b *Browser, s *liveSite) {
			one, other := b.Open(s.URL+"/link"), b.Open(s.URL+"/link")
			setHidden(one, true)
			s.update(other)
			setHidden(one, false)
			one.Until("number.textContent === '1'")
			s.waitForStreams(t, 1)
			setHidden(one, true)
			setHidden(other, true)
			s.waitForStreams(t, 0)
		},
		"no shared workers": func(t *testing.T, b *Browser, s *liveSite) {
			tab := b.Open("about:blank")
			tab.InjectScript("delete window.SharedWorker")
			tab.Navigate(s.URL + "/link")
			s.update(tab)
		},
	} {
		t.Run(name, func(t *testing.T) { test(t, &Browser{t, b.ctx}, newLiveSite(t)) })
	}
}

// testScrollBack returns a test that scrolls a log away from its end and back.
func testScrollBack(path, box string) func(*testing.T, *Browser, *liveSite) {
	return func(t *testing.T, b *Browser, s *liveSite) {
		tab := b.Open(s.URL + path)
		tab.Eval(box + ".scrollBy(0, -500)")
		s.update(tab)
		if tab.Eval(bodyIsCurrent+" || !document.querySelector('.paused')") == "true" {
			t.Error("the log was updated while it was scrolled back")
		}
		tab.Eval(box + ".scrollBy(0, 500)")
		tab.Until(bodyIsCurrent + " && !document.querySelector('.paused')")
	}
}
