package aurora

import (
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/dewarhq/dewar/internal/aurora/wire"
	"github.com/dewarhq/dewar/scheduler/api"
	"github.com/dewarhq/dewar/scheduler/core"
)

// Service answers at Aurora's addresses.
type Service struct {
	api.Config
	next  func(http.ResponseWriter, *http.Request, *api.Visitor)
	begun time.Time

	mu     sync.Mutex
	counts map[string]int  // for /vars
	marked map[string]bool // the machines in the mode SCHEDULED
}

// New returns a service that passes requests for other addresses to next.
func New(c api.Config, next func(http.ResponseWriter, *http.Request, *api.Visitor)) *Service {
	return &Service{Config: c, next: next, begun: time.Now(), counts: map[string]int{}, marked: map[string]bool{}}
}

// call is one request.
type call struct {
	*Service
	w   http.ResponseWriter
	r   *http.Request
	who *api.Visitor

	response response
	configs  map[*core.Config]wire.TaskConfig // see taskConfig
}

// Serve is for api.Config.Pages.
func (s *Service) Serve(w http.ResponseWriter, r *http.Request, who *api.Visitor) {
	if to := page(r.URL); to != "" {
		http.Redirect(w, r, to, http.StatusFound)
		return
	}
	route, ok := routes[strings.Replace(r.Method, "HEAD", "GET", 1)+" "+r.URL.Path]
	if !ok {
		s.next(w, r, who)
		return
	}
	if w, ok = who.Admit(w, r, route.may, route.leads && r.Header["Bypass-Leader-Redirect"] == nil); ok {
		w.Header().Set("Cache-Control", "no-store")
		w.Header().Set("X-Content-Type-Options", "nosniff")
		route.serve(&call{Service: s, w: w, r: r, who: who, configs: map[*core.Config]wire.TaskConfig{}})
	}
}

func (s *Service) count(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.counts[name]++
}

// page returns the address of our page for one of Aurora's; "" if it is none.
func page(u *url.URL) string {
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
