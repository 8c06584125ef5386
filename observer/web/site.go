package web

import (
	"context"
	"embed"
	"fmt"
	"io/fs"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/dewarhq/dewar/internal/keyed"
	"github.com/dewarhq/dewar/observer/access"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/web"
)

//go:embed html
var files embed.FS

// Site is the HTTP handler for the web UI.
type Site struct {
	tasks    overview
	history  history
	key      access.Key // if nil, sign-in is unavailable
	pages    web.Templates
	runs     latestRuns
	pacer    web.Pacer[openPage]
	requests keyed.Semaphore[int] // by UID

	mux        *http.ServeMux
	guarded    http.Handler // mux wrapped in web.Guard
	tunnelHelp http.Handler
}

// homeLink links to the task list.
var homeLink = web.Link{Text: "Tasks", To: "/"}

// New returns the handler for the web UI. Event streams end when ctx is done. If key is nil,
// every page explains why signing in is impossible.
func New(ctx context.Context, locations taskdir.Locations, key access.Key) (*Site, error) {
	html, err := fs.Sub(files, "html")
	if err != nil {
		return nil, err
	}
	s := &Site{tasks: overview{Locations: locations}, key: key}
	s.pages, err = web.ParseTemplates(html)
	if err != nil {
		return nil, err
	}
	mux := http.NewServeMux()
	mux.Handle("GET /assets/", web.Assets())
	for path, serve := range map[string]http.HandlerFunc{
		"GET /{$}":             s.serveList,
		"GET /tasks/{id}":      s.serveTask,
		"GET /tasks/{id}/logs": s.serveLogs,
		"GET /tasks/{id}/logs/{process}/{run}/{stream}":                   s.serveLog,
		"GET /tasks/{id}/files/{path...}":                                 s.serveSandbox,
		"GET /tasks/{id}/processes/{process}":                             s.serveProcess,
		"GET /tasks/{id}/processes/{process}/{run}":                       s.serveRun,
		"GET /tasks/{id}/processes/{process}/{run}/evidence/{why}/{file}": s.serveEvidence,
		"GET /events": web.Events(ctx.Done(), s.stamp),
		"GET /": func(w http.ResponseWriter, _ *http.Request) {
			s.renderError(w, http.StatusNotFound, "Page not found.")
		},
	} {
		mux.Handle(path, s.requireToken(s.pacer.Meter(requestedPage, serve)))
	}
	for path, serve := range s.thermosRoutes() {
		mux.Handle("GET "+path, s.requireToken(s.pacer.Meter(requestedPage, serve)))
	}
	s.mux = mux
	s.guarded = web.Guard(mux)
	s.tunnelHelp = s.tunnelHelpHandler()
	return s, nil
}

// ServeHTTP implements http.Handler.
func (s *Site) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch _, pattern := s.mux.Handler(r); {
	case pattern == "GET /" && !web.WantsHTML(r): // a non-browser client gets a 404 without a token
		http.NotFound(w, r)
	case isLoopback(r) && web.OwnHost(r.Host):
		s.guarded.ServeHTTP(w, r)
	default:
		s.tunnelHelp.ServeHTTP(w, r)
	}
}

// Sample records the resource usage of all tasks for the charts until ctx is done.
func (s *Site) Sample(ctx context.Context, logger *slog.Logger) {
	tick := time.NewTicker(sampleInterval)
	defer tick.Stop()
	lastErr := ""
	for {
		errText := ""
		tasks, _, err := s.tasks.list(sampleInterval)
		if err == nil {
			err = s.history.record(tasks, time.Now())
		}
		if err != nil {
			errText = err.Error()
		}
		if errText != "" && errText != lastErr {
			logger.Warn("sample resource usage: " + errText)
		}
		lastErr = errText
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// uidKey is the context key for the authenticated user's UID.
type uidKey struct{}

// requestUID returns the UID of the authenticated user.
func requestUID(r *http.Request) int { return r.Context().Value(uidKey{}).(int) }

// mayRead returns a function that reports whether the authenticated user may read a file.
func mayRead(r *http.Request) func(fs.FileInfo) bool {
	return func(info fs.FileInfo) bool { return access.MayRead(requestUID(r), info) }
}

// requireToken rejects requests without a valid token.
func (s *Site) requireToken(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		_, token, _ := r.BasicAuth()
		id, valid := s.key.User(token)
		switch {
		case s.key == nil:
			s.renderError(w, http.StatusServiceUnavailable, "Sign-in is unavailable: the observer could not create its token key. See the observer's log for details.")
		case !valid:
			w.Header().Set("WWW-Authenticate", `Basic realm="Dewar: run dewar open --print to get the password", charset="UTF-8"`)
			s.renderError(w, http.StatusUnauthorized, "Run “dewar open” on this host to sign in.")
		default:
			s.serveUser(w, r, id, next)
		}
	}
}

// maxUserRequests limits the concurrent requests of a user, such as page streams and downloads.
const maxUserRequests = 256

func (s *Site) serveUser(w http.ResponseWriter, r *http.Request, uid int, next http.HandlerFunc) {
	release, ok := s.requests.TryAcquire(uid, maxUserRequests)
	if !ok {
		s.renderError(w, http.StatusTooManyRequests, fmt.Sprintf("You have too many open pages and downloads (limit %d). Close some of them.", maxUserRequests))
		return
	}
	defer release()
	next(w, r.WithContext(context.WithValue(r.Context(), uidKey{}, uid)))
}

// render writes a page for an authenticated user.
func (s *Site) render(w http.ResponseWriter, name string, p web.Page) {
	p.Site, _ = os.Hostname() // if empty, the layout shows "Dewar"
	s.pages.Write(w, http.StatusOK, name, p)
}

// renderError writes an error page.
func (s *Site) renderError(w http.ResponseWriter, code int, message string) {
	s.pages.Write(w, code, "error.html", web.Page{Title: http.StatusText(code), Up: []web.Link{homeLink}, Body: message})
}

// findTask reads the task named in the request path, if the user may see it. Otherwise it
// writes an error response that does not reveal whether the task exists.
func (s *Site) findTask(w http.ResponseWriter, r *http.Request) (v *taskdir.View, ok bool) {
	dir, ok := s.resolveDir(r.PathValue("id"), requestUID(r))
	if !ok {
		host, _ := os.Hostname()
		s.renderError(w, http.StatusNotFound, "Task not found on "+host+". It may have been removed or belong to another user. If it runs on another host, forward the port from that host: ssh -L 1338:127.0.0.1:1338 HOST")
		return nil, false
	}
	v, err := taskdir.Read(dir)
	if err != nil {
		s.renderError(w, http.StatusNotFound, "This task has been removed.")
		return nil, false
	}
	return v, true
}

// resolveDir returns the directory of the task with the given ID or name, if the user may see
// it.
func (s *Site) resolveDir(id string, uid int) (dir task.Dir, ok bool) {
	if task.CheckID(id) != nil {
		return "", false
	}
	dir = task.Dir(filepath.Join(s.tasks.Root, id))
	if _, err := os.Lstat(string(dir)); err != nil {
		dir, ok = s.tasks.containerDir(id) // cheaper than Find, which reads a file per task
		if ok {
			return dir, access.MaySee(uid, dir)
		}
		dir, err = s.tasks.Find(id)
		if err != nil {
			return "", false
		}
	}
	return dir, access.MaySee(uid, dir)
}

// taskPath returns the URL path of a task's page.
func taskPath(dir task.Dir) string { return "/tasks/" + filepath.Base(string(dir)) }
