package api

import (
	"cmp"
	"net/http"

	"github.com/dewarhq/dewar/scheduler/service"
)

// Visitor is the user of a browser or an Aurora client. The token is the HTTP Basic password.
// /v1 does not accept that scheme, because browsers attach it to requests automatically.
type Visitor struct {
	service.Principal
	handler *handler
}

// serveFallback authenticates a request and passes it to Config.Fallback.
func (c *call) serveFallback() {
	name, token, _ := c.r.BasicAuth()
	p, err := c.svc.Authenticate(token, name)
	if err != nil {
		c.writeError(err)
		return
	}
	c.config.Fallback(c.w, c.r, &Visitor{p, c.handler})
}

// NotFound writes the API's response for an unknown path.
func (v *Visitor) NotFound(w http.ResponseWriter, r *http.Request) {
	c := &call{handler: v.handler, w: w, r: r}
	c.writeError(pathNotFound(r))
}

// Stream calls serve for a response of unlimited duration, which ends if the visitor's token is
// revoked or changed, and at shutdown. If the token has too many streams, it writes an error
// response instead.
func (v *Visitor) Stream(w http.ResponseWriter, r *http.Request, serve http.HandlerFunc) {
	c := &call{handler: v.handler, w: w, r: r, principal: v.Principal}
	err := c.serveStream(func(stream *call) error {
		serve(stream.w, stream.r)
		return nil
	})
	if err != nil {
		c.writeError(err)
	}
}

// AwaitTurn limits the concurrent responses for a resource, as for a query of the API. On success the
// caller must write its response to the returned writer, and then call release. Otherwise an error
// response has been written.
func (v *Visitor) AwaitTurn(w http.ResponseWriter, r *http.Request, resource string) (_ http.ResponseWriter, release func(), ok bool) {
	turn, err := v.handler.turns.acquire(r.Context(), w, resource, maxTurns)
	if err != nil {
		c := &call{handler: v.handler, w: w, r: r}
		c.writeError(err)
		return nil, nil, false
	}
	return turn, turn.release, true
}

// Admit applies the API's HTTP checks and limits to a request in another protocol, as it would
// for a route that requires minRole and, if leaderOnly is set, the leader. On success the caller
// must write its response to the returned writer. Otherwise an error response has been written.
func (v *Visitor) Admit(w http.ResponseWriter, r *http.Request, minRole service.Role, leaderOnly bool) (_ http.ResponseWriter, body []byte, ok bool) {
	c := &call{handler: v.handler, w: &statusRecorder{ResponseWriter: w}, r: r, principal: v.Principal}
	err := c.admitBasic(&route{minRole: minRole, leaderOnly: leaderOnly})
	if err != nil {
		c.writeError(err)
	}
	return c.w, c.body, err == nil
}

func (c *call) admitBasic(r *route) error {
	if err := c.rejectCrossOrigin(); err != nil || r.minRole == service.Nobody {
		return err
	}
	if !c.principal.Can(r.minRole, service.NoJob) {
		c.w.Header().Set("WWW-Authenticate", `Basic realm="Dewar"`)
		return statusErrorf(http.StatusUnauthorized, "Authorization", "this request requires a token with the %s role, sent as the HTTP Basic password; %s", r.minRole, c.svc.TokenRemedy())
	}
	if err := cmp.Or(c.rejectRebinding(), c.checkNode(r)); err != nil {
		return err
	}
	return c.readBody(r)
}
