package socket

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dewarhq/dewar/healthcheck"
	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/task"
)

const maxRedirects = 10

// isRedirect reports whether a client would follow a response with an HTTP status.
func isRedirect(status int) bool {
	switch status {
	case http.StatusMovedPermanently, http.StatusFound, http.StatusSeeOther, http.StatusTemporaryRedirect, http.StatusPermanentRedirect:
		return true
	}
	return false
}

// redirectedCheck returns the check that follows a response to c. It returns nil if the response is not
// a redirect, if that leaves the probed server, or if the check follows none.
func (p *httpProber) redirectedCheck(c *task.HTTPCheck, response *http.Response) *task.HTTPCheck {
	location := response.Header.Get("Location")
	expectsRedirect := c.Code/100 == 3
	if !p.process.FollowRedirects || expectsRedirect || !isRedirect(response.StatusCode) || location == "" {
		return nil
	}
	from, err := p.requestURL(c)
	if err != nil {
		return nil
	}
	to, err := from.Parse(location)
	if err != nil || !p.isProbedServer(from, to) {
		return nil
	}
	next := *c
	next.Endpoint = strings.ReplaceAll(to.RequestURI(), " ", "%20") // a query is not escaped
	keepsMethod := response.StatusCode == http.StatusTemporaryRedirect || response.StatusCode == http.StatusPermanentRedirect
	if !keepsMethod && c.Method != http.MethodHead {
		next.Method = http.MethodGet
	}
	return &next
}

// requestURL returns the URL of a check's request, as the server sees it.
func (p *httpProber) requestURL(c *task.HTTPCheck) (*url.URL, error) {
	scheme, host := "http", p.hostPort()
	if c.TLS != nil {
		scheme = "https"
	}
	for name, value := range c.Headers {
		if strings.EqualFold(name, "Host") {
			host = value
		}
	}
	return url.Parse(scheme + "://" + host + "/" + strings.TrimPrefix(c.Endpoint, "/"))
}

// isProbedServer reports whether to is on the server that has received a request for from. A server
// takes its name and its port either from the Host header or from its socket, and may mix the two:
// nginx adds the port on which it listens to the name in the header.
func (p *httpProber) isProbedServer(from, to *url.URL) bool {
	name := to.Hostname()
	addr, _ := netip.ParseAddr(name) // invalid for a name
	isSameHost := strings.EqualFold(name, from.Hostname()) || strings.EqualFold(name, p.name) || slices.Contains(p.addrs, addr)
	isSamePort := portOf(to) == portOf(from) || portOf(to) == strconv.Itoa(p.port)
	return to.Scheme == from.Scheme && isSameHost && isSamePort
}

func portOf(u *url.URL) string {
	switch {
	case u.Port() != "":
		return u.Port()
	case u.Scheme == "https":
		return "443"
	}
	return "80"
}

// followRedirects returns the result of the last response. next is the check that follows the first one.
func (p *httpProber) followRedirects(next *task.HTTPCheck, deadline time.Time, config *tls.Config) (result healthcheck.Result) {
	for range maxRedirects {
		c := next
		request, err := buildRequest(c, p.hostPort())
		if err != nil {
			return errorResult(healthcheck.Headers, err)
		}
		result, next = p.exchange(c, request, deadline, config)
		if next != nil {
			continue
		}
		if result.Outcome == judge.Fail {
			path, _, _ := strings.Cut(c.Endpoint, "?") // the query may repeat a token of the check
			result.Reason = healthcheck.Clean(fmt.Sprintf("%s after a redirect to %s", result.Reason, abbreviate(p.process.maskSecrets(path))))
		}
		return result
	}
	result.Outcome = judge.Fail
	result.Reason = fmt.Sprintf("HTTP status %d after %d redirects", result.Code, maxRedirects)
	return result
}
