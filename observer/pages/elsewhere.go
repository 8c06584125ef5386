package pages

import (
	"cmp"
	"net"
	"net/http"
	"net/url"
	"regexp"

	"github.com/dewarhq/dewar/internal/web"
)

// plainHost matches names and addresses that mean nothing to a shell.
var plainHost = regexp.MustCompile(`^\w[\w.:-]*$`)

// local reports whether a request comes from this machine. Otherwise passwords and logs would pass the
// network in the clear.
func local(r *http.Request) bool {
	host, _, _ := net.SplitHostPort(r.RemoteAddr)
	return net.ParseIP(host).IsLoopback()
}

// directions returns the handler for requests from other machines or under other names, as by the link
// in an alert. It says how to get to the page, and tells nothing that is not in the request.
func (s *Site) directions() http.Handler {
	paths := http.NewServeMux()
	paths.Handle("GET /assets/", web.Assets())
	paths.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		asked := url.URL{Host: r.Host}
		p := struct {
			Host, Port, To string
			Local          bool
		}{Host: "HOST", Port: cmp.Or(asked.Port(), "1338"), Local: local(r)}
		if plainHost.MatchString(asked.Hostname()) {
			p.Host = asked.Hostname()
		}
		p.To = (&url.URL{Scheme: "http", Host: "127.0.0.1:" + p.Port, Path: r.URL.Path, RawQuery: r.URL.RawQuery}).String()
		code := http.StatusForbidden
		if p.Local {
			code = http.StatusMisdirectedRequest
		}
		s.pages.Write(w, code, "elsewhere.html", web.Page{Title: "Tasks on " + p.Host, Body: p})
	})
	return web.GuardNamed(func(string) bool { return true }, paths)
}
