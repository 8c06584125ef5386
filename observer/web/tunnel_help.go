package web

import (
	"cmp"
	"net"
	"net/http"
	"net/url"
	"regexp"

	"github.com/dewarhq/dewar/view/web"
)

// shellSafeHost matches host names and addresses without shell metacharacters.
var shellSafeHost = regexp.MustCompile(`^\w[\w.:-]*$`)

// isLoopback reports whether a request comes from this host. Serving any other would send
// passwords and logs over the network in cleartext.
func isLoopback(r *http.Request) bool {
	host, _, _ := net.SplitHostPort(r.RemoteAddr)
	return net.ParseIP(host).IsLoopback()
}

// tunnelHelpHandler returns the handler for requests from other hosts or with an unknown Host
// header, such as from a link in an alert. It explains how to reach the page and reveals
// nothing that is not in the request.
func (s *Site) tunnelHelpHandler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /assets/", web.Assets())
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		requested := url.URL{Host: r.Host}
		p := struct {
			Host, Port, To string
			Local          bool
		}{Host: "HOST", Port: cmp.Or(requested.Port(), "1338"), Local: isLoopback(r)}
		if shellSafeHost.MatchString(requested.Hostname()) {
			p.Host = requested.Hostname()
		}
		p.To = (&url.URL{Scheme: "http", Host: "127.0.0.1:" + p.Port, Path: r.URL.Path, RawQuery: r.URL.RawQuery}).String()
		code := http.StatusForbidden
		if p.Local {
			code = http.StatusMisdirectedRequest
		}
		s.pages.Write(w, code, "tunnel_help.html", web.Page{Title: "Tasks on " + p.Host, Body: p})
	})
	return web.GuardNamed(func(string) bool { return true }, mux)
}
