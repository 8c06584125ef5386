package web

import (
	"net"
	"net/http"
	"strings"
)

// contentSecurityPolicy allows only same-origin resources and forbids inline scripts.
const contentSecurityPolicy = "default-src 'none'; script-src 'self'; worker-src 'self'; connect-src 'self'; style-src 'self'; " +
	"img-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'"

// Guard rejects requests that another site may have caused, whether through DNS rebinding or by
// embedding one of these pages.
func Guard(next http.Handler) http.Handler { return GuardNamed(OwnHost, next) }

// GuardNamed is Guard for a server with host names. isOwnHost reports whether a request's Host
// is one of them.
func GuardNamed(isOwnHost func(host string) bool, next http.Handler) http.Handler {
	csrf := http.NewCrossOriginProtection()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", contentSecurityPolicy)
		h.Set("Cross-Origin-Resource-Policy", "same-origin")
		h.Set("Cross-Origin-Opener-Policy", "same-origin")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("X-Content-Type-Options", "nosniff")
		switch {
		case !isOwnHost(r.Host):
			http.Error(w, "Invalid Host header: expected localhost, an IP address, or a name configured for this server.", http.StatusMisdirectedRequest)
		case csrf.Check(r) != nil || !isFetchAllowed(r):
			http.Error(w, "Cross-origin requests are not allowed.", http.StatusForbidden)
		default:
			next.ServeHTTP(w, r)
		}
	})
}

// isFetchAllowed reports whether a request is same-origin, a top-level navigation, or from a
// non-browser client. Other ports on this host count as other sites, because tasks listen
// there.
func isFetchAllowed(r *http.Request) bool {
	switch r.Header.Get("Sec-Fetch-Site") {
	case "", "none", "same-origin":
		return true
	}
	return r.Header.Get("Sec-Fetch-Mode") == "navigate" && r.Header.Get("Sec-Fetch-Dest") == "document"
}

// OwnHost reports whether host is localhost or an IP address. Any other name could be an
// attacker's DNS name that resolves to this host.
func OwnHost(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	return host == "" || host == "localhost" || net.ParseIP(strings.Trim(host, "[]")) != nil
}
