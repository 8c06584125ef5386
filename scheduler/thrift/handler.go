package thrift

import (
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/dewarhq/dewar/mesos/aurora/wire"
	"github.com/dewarhq/dewar/scheduler/api"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
)

// Handler serves Aurora's HTTP endpoints.
type Handler struct {
	svc       *service.Service
	next      func(http.ResponseWriter, *http.Request, *api.Visitor)
	startTime time.Time

	mu        sync.Mutex
	counts    map[string]int  // for /vars
	scheduled map[string]bool // hosts in SCHEDULED mode
}

// New returns a Handler that passes requests for other paths to next.
func New(svc *service.Service, next func(http.ResponseWriter, *http.Request, *api.Visitor)) *Handler {
	return &Handler{svc: svc, next: next, startTime: time.Now(), counts: map[string]int{}, scheduled: map[string]bool{}}
}

// call holds the state of one request.
type call struct {
	*Handler
	w       http.ResponseWriter
	r       *http.Request
	body    []byte
	visitor *api.Visitor
	reader  *service.Reader // nil on a route that requires no role

	response response
	configs  map[*fsm.Config]wire.TaskConfig // cache for taskConfig
}

// Serve handles a request. It implements api.Config.Fallback.
func (h *Handler) Serve(w http.ResponseWriter, r *http.Request, visitor *api.Visitor) {
	if to := uiRedirect(r.URL); to != "" {
		http.Redirect(w, r, to, http.StatusFound)
		return
	}
	route, ok := routes[strings.Replace(r.Method, http.MethodHead, http.MethodGet, 1)+" "+r.URL.Path]
	if !ok {
		h.next(w, r, visitor)
		return
	}
	w, body, ok := visitor.Admit(w, r, route.minRole, route.leaderOnly && r.Header["Bypass-Leader-Redirect"] == nil)
	if !ok {
		return
	}
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	reader, _ := h.svc.NewReader(visitor.Principal) // Admit has checked the role, if the route requires one
	route.serve(&call{Handler: h, w: w, r: r, body: body, visitor: visitor, reader: reader, configs: map[*fsm.Config]wire.TaskConfig{}})
}

func (h *Handler) incrementCounter(name string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.counts[name]++
}

// uiRedirect returns the Dewar page that corresponds to an Aurora UI URL, or "" if there is
// none.
func uiRedirect(u *url.URL) string {
	parts := strings.Split(strings.Trim(u.EscapedPath(), "/"), "/")
	switch {
	case parts[0] != "scheduler":
		return map[string]string{"/agents": "/cluster", "/slaves": "/cluster", "/utilization": "/cluster", "/cron": "/", "/updates": "/history?kind=update"}[u.Path]
	case len(parts) == 1:
		return "/"
	case len(parts) == 2:
		return "/?role=" + url.QueryEscape(parts[1])
	case len(parts) == 3:
		return "/?search=" + url.QueryEscape(parts[1]+"/"+parts[2]+"/")
	case len(parts) == 5: // an instance
		return "/jobs/" + strings.Join(parts[1:], "/")
	}
	return "/jobs/" + strings.Join(parts[1:4], "/") // the job's page has its updates and tasks
}
