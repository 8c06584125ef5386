package pages

import (
	"cmp"
	"context"
	"crypto/x509"
	"embed"
	"encoding/pem"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/web"
	"github.com/dewarhq/dewar/observer/remote"
	"github.com/dewarhq/dewar/scheduler/api"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/scheduler/store"
)

//go:embed html
var files embed.FS

// Config configures a Site. Only Store is required.
type Config struct {
	Store   *store.Store
	Cluster string // its name
	URL     string // of this node; pages answer to its host, …
	Cert    string // … and to the names of the certificate in this file

	Session func() error        // why the leader has no session with the Mesos master
	Free    func() []place.Free // the room that agents have offered
	Logs    Logs                // nil: pages say how to set that up
}

// Logs reads the log of a task on a host.
type Logs interface {
	Read(ctx context.Context, host string, q remote.Query) (*remote.Log, error)
	Copy(ctx context.Context, to io.Writer, host string, q remote.Query) error
}

// Site has all pages.
type Site struct {
	Config
	templates web.Templates
	paths     *http.ServeMux
	routes    http.Handler // paths, guarded
	rounds    rounds
	making    chan struct{} // has an element for each page that is being made
}

// New returns all pages. Streams of events end with ctx.
func New(ctx context.Context, c Config) (*Site, error) {
	s := &Site{Config: c, rounds: rounds{store: c.Store}, making: make(chan struct{}, mostAtOnce)}
	html, err := fs.Sub(files, "html")
	if err == nil {
		s.templates, err = web.ParseTemplates(html)
	}
	if err != nil {
		return nil, fmt.Errorf("read the pages: %w", err)
	}
	const job = "GET /jobs/{role}/{environment}/{name}"
	events := web.Events(ctx.Done(), func(_ *http.Request, page string) string { return s.rounds.stamp(page, time.Now()) })
	paths := http.NewServeMux()
	paths.Handle("GET /assets/", web.Assets())
	for pattern, serve := range map[string]func(*visit){
		"GET /{$}":          shared((*visit).jobs),
		job:                 shared((*visit).job),
		job + "/versions":   shared((*visit).versions),
		job + "/{instance}": shared((*visit).instance),
		"GET /logs/{task}":  func(v *visit) { v.download(ctx) },
		"GET /cluster":      shared((*visit).cluster),
		"GET /history":      shared((*visit).history),
		"GET /change":       (*visit).change,
		"POST /change":      (*visit).change,
		"GET /signin":       (*visit).signIn,
		"GET /events":       func(v *visit) { events.ServeHTTP(v.w, v.r) },
		"/":                 func(v *visit) { v.refuse(http.StatusNotFound, "There is no such page. The API is below /v1.") },
	} {
		paths.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			v := &visit{Site: s, w: w, r: r, who: r.Context().Value(visitor{}).(*api.Visitor)}
			if v.admit() {
				serve(v)
			}
		})
	}
	s.paths, s.routes = paths, web.GuardNamed(s.ownHost, paths)
	return s, nil
}

// visitor is the key of the api.Visitor in the context of a request.
type visitor struct{}

// Serve answers a request; it is for api.Config.Pages.
func (s *Site) Serve(w http.ResponseWriter, r *http.Request, who *api.Visitor) {
	if !s.takes(r) {
		who.NotFound(w, r)
		return
	}
	s.routes.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), visitor{}, who)))
}

// takes reports whether a request is for pages. Only browsers are told by a page that there is none.
func (s *Site) takes(r *http.Request) bool {
	_, pattern := s.paths.Handler(r)
	return web.WantsHTML(r) || pattern != "/" && !strings.Contains(r.Header.Get("Accept"), "application/json")
}

// ownHost reports whether the Host of a request is a name of this node.
func (s *Site) ownHost(host string) bool {
	name := (&url.URL{Host: host}).Hostname()
	if at, err := url.Parse(s.URL); web.OwnHost(host) || err == nil && strings.EqualFold(at.Hostname(), name) {
		return true
	}
	text, _ := os.ReadFile(s.Cert) // without it there are no more names
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if cert, err := x509.ParseCertificate(block.Bytes); err == nil {
			return cert.VerifyHostname(name) == nil
		}
	}
	return false
}

// visit is one request.
type visit struct {
	*Site
	w   http.ResponseWriter
	r   *http.Request
	who *api.Visitor
}

// admit reports whether there can be a page for the visitor. Otherwise it answers.
func (v *visit) admit() bool {
	v.w.Header().Set("Referrer-Policy", "same-origin") // otherwise forms are sent without their Origin
	if v.who.Role < api.Read {
		v.askForToken()
		return false
	}
	if !v.Store.Ready() {
		v.w.Header().Set("Refresh", "2")
		v.refuse(http.StatusServiceUnavailable, "This node has just started, and does not know the jobs yet.")
		return false
	}
	return true
}

func (v *visit) askForToken() {
	v.w.Header().Set("WWW-Authenticate", `Basic realm="Dewar: the password is your token", charset="UTF-8"`)
	v.refuse(http.StatusUnauthorized, "Sign in with any name, and your token as the password. “dewar open --cluster” does that for you, also for a cluster of “dewar local”.")
}

// signIn asks for a token, also where pages can be read without one: a browser sends none before it is
// asked.
func (v *visit) signIn() {
	if !v.who.SignedIn && !v.who.Open {
		v.askForToken()
		return
	}
	to := &url.URL{Path: "/"}
	if given, err := url.Parse(v.r.FormValue("to")); err == nil { // only pages of this site
		to.Path, to.RawQuery = "/"+strings.TrimLeft(given.Path, "/"), given.RawQuery
	}
	http.Redirect(v.w, v.r, to.String(), http.StatusSeeOther)
}

// frame is what all pages show around their content.
type frame struct {
	Path    string
	Who     *api.Visitor
	SignIn  string
	Trouble string   // of the scheduler itself
	Leader  web.Link // to this page there, if another node leads
	Content any
}

// Guest reports whether the visitor would see more after signing in.
func (f frame) Guest() bool { return !f.Who.SignedIn && f.Who.Role < api.Deploy }

// write answers with a page.
func (v *visit) write(code int, name, title string, content any, up ...web.Link) {
	here := v.r.URL.RequestURI()
	f := frame{Path: v.r.URL.Path, Who: v.who, SignIn: address("/signin", "to", here), Content: content}
	page := web.Page{Title: cmp.Or(title, http.StatusText(code)), Up: up}
	if v.who.Role >= api.Read {
		page.Site = v.Cluster
		if leader, known := v.Store.Leader(); !known {
			f.Trouble = "No node of the scheduler leads. Tasks run on, but none is replaced, and this page may be out of date."
		} else if v.Store.Age() > 0 {
			f.Leader = web.Link{Text: leader.ID, To: strings.TrimSuffix(leader.URL, "/") + here}
		} else if v.Session != nil {
			if err := v.Session(); err != nil {
				f.Trouble = "There is no session with the Mesos master, so no task is started or replaced: " + err.Error()
			}
		}
	}
	page.Body = f
	v.templates.Write(v.w, code, name, page)
}

// refuse answers with a page that has one sentence.
func (v *visit) refuse(code int, sentence string) { v.write(code, "refusal.html", "", sentence) }

// refuseRole answers a visitor who lacks a role.
func (v *visit) refuseRole(needed api.Role) {
	v.refuse(http.StatusForbidden, fmt.Sprintf("This takes a token with the role %s, and you have the role %s.", needed, v.who.Role))
}
