package web

import (
	"cmp"
	"context"
	"embed"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"strings"
	"sync"

	"github.com/dewarhq/dewar/internal/keyed"
	"github.com/dewarhq/dewar/internal/mtls"
	"github.com/dewarhq/dewar/observer/remote"
	"github.com/dewarhq/dewar/scheduler/api"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/scheduler/store"
	"github.com/dewarhq/dewar/view/web"
)

//go:embed html
var files embed.FS

// Config configures a Site. All fields are optional.
type Config struct {
	URL  string       // URL of this node; its host name is accepted in the Host header
	TLS  *mtls.Loader // the names in its certificate are accepted too
	Logs Logs         // if nil, pages explain how to set up log access

	Overviews Overviews // if nil, the page of an instance has no processes and checks
}

// Logs reads the log of a task on a host.
type Logs interface {
	Read(ctx context.Context, host string, q remote.Query) (*remote.Log, error)
	Copy(ctx context.Context, to io.Writer, host string, q remote.Query) error
}

// Site serves the web UI.
type Site struct {
	Config
	svc         *service.Service
	templates   web.Templates
	mux         *http.ServeMux
	handler     http.Handler // mux behind the request guards
	cache       pageCache
	usage       usageCache
	overviews   overviewCache
	renderSlots chan struct{} // semaphore that limits concurrent rendering
	searchSlots keyed.Semaphore[hostAndRole]
}

// parseTemplates returns the templates, which all sites of a process share.
var parseTemplates = sync.OnceValues(func() (web.Templates, error) {
	html, err := fs.Sub(files, "html")
	if err != nil {
		return nil, err
	}
	return web.ParseTemplates(html)
})

// New returns a Site. Its background work stops when ctx is done.
func New(ctx context.Context, svc *service.Service, c Config) (*Site, error) {
	s := &Site{Config: c, svc: svc, renderSlots: make(chan struct{}, maxConcurrentRenders)}
	s.usage = usageCache{ctx: ctx, svc: svc, tasks: map[string]*cachedUsage{}}
	s.overviews = overviewCache{ctx: ctx, source: c.Overviews, tasks: map[string]*cachedOverview{}}
	var err error
	s.templates, err = parseTemplates()
	if err != nil {
		return nil, fmt.Errorf("parse the web UI's templates: %w", err)
	}
	mux := http.NewServeMux()
	mux.Handle("GET /assets/", web.Assets())
	for pattern, serve := range pageRoutes() {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			req := &pageRequest{Site: s, w: w, r: r, visitor: r.Context().Value(visitorKey{}).(*api.Visitor)}
			if req.authorize() {
				serve(req)
			}
		})
	}
	s.mux, s.handler = mux, web.GuardNamed(s.isOwnHost, mux)
	return s, nil
}

// pageRoutes returns the handlers by pattern.
func pageRoutes() map[string]func(*pageRequest) {
	const job = "GET /jobs/{role}/{environment}/{name}"
	return map[string]func(*pageRequest){
		"GET /{$}":          withCache((*pageRequest).serveJobs),
		job:                 withCache((*pageRequest).serveJob),
		job + "/versions":   withCache((*pageRequest).serveVersions),
		job + "/logs":       withCache((*pageRequest).serveLogs),
		job + "/{instance}": withCache((*pageRequest).serveInstance),
		"GET /logs/{task}":  asStream((*pageRequest).serveDownload),
		"GET /cluster":      withCache((*pageRequest).serveCluster),
		"GET /history":      withCache((*pageRequest).serveHistory),
		"GET /change":       (*pageRequest).serveChange,
		"POST /change":      (*pageRequest).serveChange,
		"GET /signin":       (*pageRequest).serveSignIn,
		"GET /events":       asStream((*pageRequest).serveEvents),
		"/": func(req *pageRequest) {
			req.renderError(http.StatusNotFound, "Page not found. The API is under /v1.")
		},
	}
}

// asStream marks a handler whose response has no limit on its duration. See api.Visitor.Stream.
func asStream(serve func(*pageRequest)) func(*pageRequest) {
	return func(req *pageRequest) {
		req.visitor.Stream(req.w, req.r, func(w http.ResponseWriter, r *http.Request) {
			req.w, req.r = w, r
			serve(req)
		})
	}
}

// visitorKey is the context key for the request's api.Visitor.
type visitorKey struct{}

// Serve handles a request. It implements api.Config.Fallback.
func (s *Site) Serve(w http.ResponseWriter, r *http.Request, visitor *api.Visitor) {
	if !s.handles(r) {
		visitor.NotFound(w, r)
		return
	}
	s.handler.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), visitorKey{}, visitor)))
}

// handles reports whether a request is for the web UI. Only browsers get an HTML page for an
// unknown path.
func (s *Site) handles(r *http.Request) bool {
	_, pattern := s.mux.Handler(r)
	return web.WantsHTML(r) || pattern != "/" && !strings.Contains(r.Header.Get("Accept"), "application/json")
}

// isOwnHost reports whether the Host of a request names this node.
func (s *Site) isOwnHost(host string) bool {
	name := (&url.URL{Host: host}).Hostname()
	if u, err := url.Parse(s.URL); web.OwnHost(host) || err == nil && strings.EqualFold(u.Hostname(), name) {
		return true
	}
	if s.TLS == nil {
		return false
	}
	cert, err := s.TLS.Certificate()
	return err == nil && cert.Leaf.VerifyHostname(name) == nil
}

// pageRequest holds the state of one request.
type pageRequest struct {
	*Site
	w       http.ResponseWriter
	r       *http.Request
	visitor *api.Visitor
	reader  *service.Reader // set by authorize

	staleness store.Staleness // read before the state
}

// authorize reports whether a page can be served to the visitor. If not, it writes an error
// page.
func (req *pageRequest) authorize() bool {
	req.w.Header().Set("Referrer-Policy", "same-origin") // otherwise forms are sent without their Origin
	var err error
	req.reader, err = req.svc.NewReader(req.visitor.Principal)
	if err != nil {
		req.challenge()
		return false
	}
	req.staleness = req.reader.Staleness()
	if req.svc.Node().RequireReady() != nil {
		req.w.Header().Set("Refresh", "2")
		req.renderError(http.StatusServiceUnavailable, "This node is starting and has not loaded the jobs yet.")
		return false
	}
	return true
}

func (req *pageRequest) challenge() {
	req.w.Header().Set("WWW-Authenticate", `Basic realm="Dewar: the password is your token", charset="UTF-8"`)
	req.renderError(http.StatusUnauthorized, "Sign in with any user name and your token as the password. “dewar open --cluster” signs you in automatically, also for a “dewar local” cluster. "+
		"If you have no token: "+req.svc.TokenRemedy())
}

// serveSignIn prompts for a token even if pages are readable without one, because a browser
// sends credentials only after a challenge.
func (req *pageRequest) serveSignIn() {
	if !req.visitor.Authenticated && !req.visitor.AuthDisabled {
		req.challenge()
		return
	}
	to := &url.URL{Path: "/"}
	if given, err := url.Parse(req.r.FormValue("to")); err == nil { // only pages of this site
		to.Path, to.RawQuery = "/"+strings.TrimLeft(given.Path, "/"), given.RawQuery
	}
	http.Redirect(req.w, req.r, to.String(), http.StatusSeeOther)
}

// layout is the data that all pages show around their content.
type layout struct {
	Path    string
	Visitor *api.Visitor
	SignIn  string
	Warning string   // a problem of the scheduler itself
	Leader  web.Link // this page on the leader, if this node is a follower
	Content any
}

// Guest reports whether the visitor would see more after signing in.
func (l layout) Guest() bool {
	return !l.Visitor.Authenticated && !l.Visitor.Can(service.Deploy, service.NoJob)
}

// render writes a page.
func (req *pageRequest) render(code int, name, title string, content any, up ...web.Link) {
	requestURI := req.r.URL.RequestURI()
	frame := layout{Path: req.r.URL.Path, Visitor: req.visitor, SignIn: buildURL("/signin", "to", requestURI), Content: content}
	page := web.Page{Title: cmp.Or(title, http.StatusText(code)), Up: up}
	if req.reader != nil {
		page.Site = req.svc.ClusterName()
		frame.Warning = req.staleWarning()
		node := req.svc.Node()
		if leader, known := node.Leader(); known && !node.IsLeader() {
			frame.Leader = web.Link{Text: leader.ID, To: strings.TrimSuffix(leader.URL, "/") + requestURI}
		}
	}
	page.Body = frame
	req.templates.Write(req.w, code, name, page)
}

// renderError writes an error page with a message.
func (req *pageRequest) renderError(code int, message string) {
	req.render(code, "error.html", "", message)
}

// requireRole reports whether the visitor has a role for a job. If not, it writes an error page.
func (req *pageRequest) requireRole(required service.Role, job fsm.Key) bool {
	allowed := req.visitor.Can(required, job)
	switch {
	case allowed:
	case req.visitor.AuthorizeAny(required) == nil:
		req.renderError(http.StatusForbidden, fmt.Sprintf("Your token is limited to the jobs of %s.", strings.Join(req.visitor.JobRoles, ", ")))
	default:
		req.renderError(http.StatusForbidden, fmt.Sprintf("This requires a token with the %s role. You have the %s role.", required, req.visitor.Role))
	}
	return allowed
}
