package pages

import (
	"context"
	"embed"
	"io/fs"
	"log"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/dewarhq/dewar/internal/web"
	"github.com/dewarhq/dewar/observer"
	"github.com/dewarhq/dewar/observer/access"
	"github.com/dewarhq/dewar/task"
)

//go:embed html
var files embed.FS

// Site is the handler of all pages.
type Site struct {
	tasks overview
	used  history
	key   access.Key // nil: nobody can sign in
	pages web.Templates
	runs  latestRuns
	pace  pace

	paths     *http.ServeMux
	routes    http.Handler // paths, guarded
	elsewhere http.Handler
}

// top is the link to the page of all tasks.
var top = web.Link{Text: "Tasks", To: "/"}

// New returns the handler of all pages. Streams of events end with ctx. Without a key it tells
// everybody why nobody can sign in.
func New(ctx context.Context, places observer.Places, key access.Key) (*Site, error) {
	html, err := fs.Sub(files, "html")
	if err != nil {
		return nil, err
	}
	s := &Site{tasks: overview{Places: places}, key: key}
	if s.pages, err = web.ParseTemplates(html); err != nil {
		return nil, err
	}
	paths := http.NewServeMux()
	paths.Handle("GET /assets/", web.Assets())
	for path, serve := range map[string]http.HandlerFunc{
		"GET /{$}":             s.list,
		"GET /tasks/{id}":      s.task,
		"GET /tasks/{id}/logs": s.logs,
		"GET /tasks/{id}/logs/{process}/{run}/{stream}":                   s.log,
		"GET /tasks/{id}/files/{path...}":                                 s.files,
		"GET /tasks/{id}/processes/{process}":                             s.process,
		"GET /tasks/{id}/processes/{process}/{run}":                       s.run,
		"GET /tasks/{id}/processes/{process}/{run}/evidence/{why}/{file}": s.evidence,
		"GET /events": web.Events(ctx.Done(), s.stamp),
		"GET /": func(w http.ResponseWriter, _ *http.Request) {
			s.refuse(w, http.StatusNotFound, "There is no such page.")
		},
	} {
		paths.Handle(path, s.signedIn(s.pace.timed(serve)))
	}
	for path, serve := range s.thermos() {
		paths.Handle("GET "+path, s.signedIn(s.pace.timed(serve)))
	}
	s.paths, s.routes, s.elsewhere = paths, web.Guard(paths), s.directions()
	return s, nil
}

// ServeHTTP answers a request.
func (s *Site) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch _, pattern := s.paths.Handler(r); {
	case pattern == "GET /" && !web.WantsHTML(r): // a program with a wrong path needs no token
		http.NotFound(w, r)
	case local(r) && web.OwnHost(r.Host):
		s.routes.ServeHTTP(w, r)
	default:
		s.elsewhere.ServeHTTP(w, r)
	}
}

// Sample reads what all tasks use, for charts, until ctx is done.
func (s *Site) Sample(ctx context.Context, said *log.Logger) {
	tick := time.NewTicker(between)
	defer tick.Stop()
	before := ""
	for {
		now := ""
		tasks, _, err := s.tasks.tasks(between)
		if err == nil {
			err = s.used.read(tasks, time.Now())
		}
		if err != nil {
			now = err.Error()
		}
		if now != "" && now != before {
			said.Printf("what tasks use is not known: %s", now)
		}
		before = now
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// viewer is the key of the user's id in the context of a request.
type viewer struct{}

// uid returns the user who asks.
func uid(r *http.Request) int { return r.Context().Value(viewer{}).(int) }

// mayRead returns a function that says whether the user who asks may read a file.
func mayRead(r *http.Request) func(fs.FileInfo) bool {
	return func(info fs.FileInfo) bool { return access.MayRead(uid(r), info) }
}

// signedIn answers only users with a token.
func (s *Site) signedIn(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		_, token, _ := r.BasicAuth()
		id, known := s.key.User(token)
		switch {
		case s.key == nil:
			s.refuse(w, http.StatusServiceUnavailable, "Nobody can sign in: the observer could not make the key for tokens, and its log says why.")
		case !known:
			w.Header().Set("WWW-Authenticate", `Basic realm="Dewar: the password is in what dewar open --print prints", charset="UTF-8"`)
			s.refuse(w, http.StatusUnauthorized, "Type “dewar open” on this machine: it opens these pages for you.")
		default:
			next(w, r.WithContext(context.WithValue(r.Context(), viewer{}, id)))
		}
	}
}

// write answers a user who has signed in.
func (s *Site) write(w http.ResponseWriter, name string, p web.Page) {
	p.Site, _ = os.Hostname() // without one it is called Dewar
	s.pages.Write(w, http.StatusOK, name, p)
}

// refuse answers with a page that has one sentence.
func (s *Site) refuse(w http.ResponseWriter, code int, sentence string) {
	s.pages.Write(w, code, "refusal.html", web.Page{Title: http.StatusText(code), Up: []web.Link{top}, Body: sentence})
}

// view reads the task in a request's path, if the user may see it. Otherwise it answers, and does not
// say whether there is such a task.
func (s *Site) view(w http.ResponseWriter, r *http.Request) (v *observer.View, ok bool) {
	dir, ok := s.dirOf(r.PathValue("id"), uid(r))
	if !ok {
		host, _ := os.Hostname()
		s.refuse(w, http.StatusNotFound, "You have no such task on "+host+". It may have been removed. If it runs on another machine, forward the port from there: ssh -L 1338:127.0.0.1:1338 HOST")
		return nil, false
	}
	v, err := observer.Read(dir)
	if err != nil {
		s.refuse(w, http.StatusNotFound, "This task has just been removed.")
		return nil, false
	}
	return v, true
}

// dirOf returns the directory of a task by its id, or by its name, if the user may see it.
func (s *Site) dirOf(id string, uid int) (dir task.Dir, ok bool) {
	if task.CheckID(id) != nil {
		return "", false
	}
	dir = task.Dir(filepath.Join(s.tasks.Root, id))
	if _, err := os.Lstat(string(dir)); err != nil {
		if dir, ok = s.tasks.contained(id); ok { // Find reads a file of every task
			return dir, access.MaySee(uid, dir)
		}
		if dir, err = s.tasks.Find(id); err != nil {
			return "", false
		}
	}
	return dir, access.MaySee(uid, dir)
}

// address returns the path of a task's page.
func address(dir task.Dir) string { return "/tasks/" + filepath.Base(string(dir)) }
