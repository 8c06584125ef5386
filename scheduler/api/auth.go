package api

import (
	"net/http"
	"strings"

	"github.com/dewarhq/dewar/internal/mtls"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/view/web"
)

// authenticate identifies the client, and rejects it early if it lacks the role that the route
// requires. The service repeats that check for the job concerned.
func (c *call) authenticate(r *route) error {
	if err := c.rejectCrossOrigin(); err != nil || r.minRole == service.Nobody {
		return err
	}
	p, err := c.svc.Authenticate(bearerToken(c.r.Header.Get("Authorization")), c.r.Header.Get("Dewar-By"))
	if err != nil {
		return err
	}
	if err := p.AuthorizeAny(r.minRole); err != nil {
		return err
	}
	if strings.HasPrefix(r.path, jobPattern) {
		if err := p.Authorize(r.minRole, c.jobKey()); err != nil {
			return err
		}
	}
	c.principal = p
	return c.rejectRebinding()
}

func (c *call) identity() (any, error) { return c.principal.Identity(), nil }

// bearerToken returns the token in an Authorization header, or "". The scheme is
// case-insensitive and may be followed by any number of spaces (RFC 9110, section 11).
func bearerToken(header string) string {
	scheme, token, _ := strings.Cut(strings.TrimSpace(header), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return ""
	}
	return strings.TrimSpace(token)
}

func (c *call) rejectCrossOrigin() error {
	if c.crossOrigin.Check(c.r) != nil {
		return statusErrorf(http.StatusForbidden, "", "cross-origin requests are not allowed")
	}
	return nil
}

// rejectRebinding rejects an unauthenticated request that may be a DNS rebinding attack: one to a
// loopback listener whose Host is neither localhost nor an IP address. Routes that require no role, such as
// /health and /leader, skip this check, because proxies and Prometheus use their own names.
func (c *call) rejectRebinding() error {
	if !c.principal.Authenticated && mtls.IsLoopback(c.config.Listen) && !web.OwnHost(c.r.Host) {
		return statusErrorf(http.StatusMisdirectedRequest, "Host", "invalid Host header %.100q: expected localhost or an IP address", c.r.Host)
	}
	return nil
}
