package web

import (
	"net"
	"net/http"
	"strings"
)

// policy lets a page load only what the same server has, and run no script that is written into it.
const policy = "default-src 'none'; script-src 'self'; worker-src 'self'; connect-src 'self'; style-src 'self'; " +
	"img-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'"

// Guard answers only requests that a web page of another site cannot have made, neither with a
// DNS name that points here nor by loading a page of ours as a part of its own.
func Guard(next http.Handler) http.Handler { return GuardNamed(OwnHost, next) }

// GuardNamed is Guard for a server that has names: own reports whether the Host of a request is one.
func GuardNamed(own func(host string) bool, next http.Handler) http.Handler {
	changes := http.NewCrossOriginProtection()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", policy)
		h.Set("Cross-Origin-Resource-Policy", "same-origin")
		h.Set("Cross-Origin-Opener-Policy", "same-origin")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("X-Content-Type-Options", "nosniff")
		switch {
		case !own(r.Host):
			http.Error(w, "These pages answer to localhost, to addresses and to names that their server was given, not to others.", http.StatusMisdirectedRequest)
		case changes.Check(r) != nil || !fromHere(r):
			http.Error(w, "A web page of another site may not ask for this.", http.StatusForbidden)
		default:
			next.ServeHTTP(w, r)
		}
	})
}

// fromHere reports whether a request comes from a page of ours, from a user who follows a link, or
// from no browser. Another port of this machine is another site: tasks listen there.
func fromHere(r *http.Request) bool {
	switch r.Header.Get("Sec-Fetch-Site") {
	case "", "none", "same-origin":
		return true
	}
	return r.Header.Get("Sec-Fetch-Mode") == "navigate" && r.Header.Get("Sec-Fetch-Dest") == "document"
}

// OwnHost reports whether the host in a request is localhost or an IP address. Any other name may
// belong to a web page whose DNS name points to this machine.
func OwnHost(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	return host == "" || host == "localhost" || net.ParseIP(strings.Trim(host, "[]")) != nil
}
