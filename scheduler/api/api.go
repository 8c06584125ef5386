package api

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/dewarhq/dewar/internal/web"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/scheduler/store"
)

// api handles all requests.
type api struct {
	Config
	tokens    *tokens // nil means that all clients may do everything
	paths     *http.ServeMux
	byPattern map[string]*route
	pages     *http.CrossOriginProtection
	figures   http.Handler // for /metrics
	counts    *counts
	patience  time.Duration   // how long a client may pause while it sends a body
	restoring sync.Mutex      // locked while a backup is restored
	ending    context.Context // its end ends all streams
	end       context.CancelFunc
}

func newAPI(c Config) (*api, error) {
	a := &api{Config: c, paths: http.NewServeMux(), byPattern: map[string]*route{}, pages: http.NewCrossOriginProtection(), patience: patience}
	a.ending, a.end = context.WithCancel(context.Background())
	if c.Tokens != "" {
		a.tokens = &tokens{path: c.Tokens}
		if _, _, err := a.tokens.whose(""); err != nil {
			return nil, err
		}
	}
	for i := range routes {
		r := &routes[i]
		pattern := r.method + " " + r.path
		a.byPattern[pattern] = r
		a.paths.HandleFunc(pattern, func(w http.ResponseWriter, req *http.Request) {
			if in, ok := w.(*innerCall); ok {
				in.serve(req, r)
				return
			}
			a.answer(&call{api: a, w: w, Request: req}, r)
		})
	}
	a.counts, a.figures = a.registry()
	return a, nil
}

// call is one request.
type call struct {
	*api
	*http.Request
	w   http.ResponseWriter
	who someone
}

func (a *api) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if err := a.limitBody(w, r); err != nil { // the client has disconnected
		return
	}
	found, allowed := a.find(r)
	switch {
	case a.Pages != nil && found != nil && found.path == job && r.Header.Get("Sec-Fetch-Dest") == "document":
		http.Redirect(w, r, strings.TrimPrefix(r.URL.EscapedPath(), "/v1"), http.StatusSeeOther) // a browser gets the job's page
	case found != nil:
		a.paths.ServeHTTP(w, r)
	case len(allowed) > 0:
		w.Header().Set("Allow", strings.Join(allowed, ", "))
		a.refuse(w, refusal(http.StatusMethodNotAllowed, "", "%s is not for %.100q: it takes %s", r.Method, r.URL.Path, strings.Join(allowed, " and ")))
	case a.Pages != nil && !strings.HasPrefix(r.URL.Path, "/v1"):
		a.visit(w, r)
	default:
		a.notFound(w, r)
	}
}

func (a *api) notFound(w http.ResponseWriter, r *http.Request) {
	a.refuse(w, refusal(http.StatusNotFound, "", "there is nothing at %.100q: /v1/openapi.json says what there is", r.URL.Path))
}

// answer serves one route.
func (a *api) answer(c *call, r *route) {
	began := time.Now()
	w := &statusRecorder{ResponseWriter: c.w}
	c.w = w
	out, err := a.serve(c, r)
	switch {
	case errors.Is(err, errSaid):
	case err != nil:
		a.refuse(w, c.failed(err))
	default:
		a.say(w, http.StatusOK, out)
	}
	a.counts.served(r, w.code, time.Since(began))
}

// errSaid says that the route has written its answer itself.
var errSaid = errors.New("it is answered")

func (a *api) serve(c *call, r *route) (any, error) {
	if err := a.admit(c, r); err != nil {
		return nil, err
	}
	if err := c.elsewhere(r); err != nil {
		return nil, err
	}
	c.w.Header().Set("Dewar-Age", strconv.FormatFloat(math.Round(a.Store.Age().Seconds()*1000)/1000, 'f', -1, 64))
	if err := c.known(r); err != nil {
		return nil, err
	}
	if _, long := r.in.(stream); !long {
		if err := c.readBody(); err != nil {
			return nil, err
		}
	}
	return r.serve(c)
}

// elsewhere sends the client to the leader if this node cannot serve the route.
func (c *call) elsewhere(r *route) error {
	if leads := c.Store.Age() == 0; r.leads && !leads || r.may != Nobody && !c.Store.Ready() {
		leader, known := c.Store.Leader()
		return c.redirect(leader, known && !leads)
	}
	return nil
}

// admit identifies the client, and checks that it may use the route.
func (a *api) admit(c *call, r *route) error {
	if err := a.pages.Check(c.Request); err != nil {
		return refusal(http.StatusForbidden, "", "a web page of another site may not ask for this")
	}
	if r.may == Nobody {
		return nil
	}
	if a.tokens == nil {
		c.who = someone{name: printable(c.Header.Get("Dewar-By")), role: Admin}
		return a.rejectRebinding(c)
	}
	who, known, err := a.tokens.whose(bearer(c.Header.Get("Authorization")))
	switch {
	case err != nil:
		return a.badTokens(err)
	case !known && who.role < r.may:
		c.w.Header().Set("WWW-Authenticate", "Bearer")
		return refusal(http.StatusUnauthorized, "Authorization", "a valid token is needed (Authorization: Bearer …); that of a cluster of `dewar local` is what `dewar local token` prints: export DEWAR_TOKEN=$(dewar local token)")
	case who.role < r.may:
		return who.mayNot(r)
	}
	if c.who = who; !known {
		return a.rejectRebinding(c)
	}
	return nil
}

// badTokens logs what is wrong with the file of tokens, which clients are not told.
func (a *api) badTokens(err error) *refused {
	a.Log("%v", err)
	return refusal(http.StatusInternalServerError, "", "no token can be checked: the file of tokens is invalid, and the scheduler's log says why")
}

// mayNot refuses a route to a client whose role is too low.
func (who someone) mayNot(r *route) *refused {
	return refusal(http.StatusForbidden, "Authorization", "%s may %s, and this wants the role %s", who.name, who.role, r.may)
}

// bearer returns the token of an Authorization header, or "". The scheme's name is
// case-insensitive, and any number of spaces may follow it (RFC 9110, 11).
func bearer(header string) string {
	scheme, token, _ := strings.Cut(strings.TrimSpace(header), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return ""
	}
	return strings.TrimSpace(token)
}

// rejectRebinding rejects requests without a token that may come from a web page, by DNS
// rebinding.
func (a *api) rejectRebinding(c *call) error {
	if loopback(a.Listen) && !web.OwnHost(c.Host) {
		return refusal(http.StatusMisdirectedRequest, "Host", "this node answers to localhost and to addresses, not to %.100q", c.Host)
	}
	return nil
}

// printable returns a name that a client has sent, without characters that do not belong
// into a log.
func printable(name string) string {
	name = strings.Map(func(r rune) rune {
		if r <= ' ' || r > '~' {
			return -1
		}
		return r
	}, name)
	return name[:min(len(name), 100)]
}

// refused is an answer with an error status.
type refused struct {
	code int
	v1.Refusal
}

func (r *refused) Error() string { return r.Refusal.Error }

func refusal(code int, field, format string, args ...any) *refused {
	return &refused{code, v1.Refusal{Error: fmt.Sprintf(format, args...), Field: field}}
}

// redirect redirects the client to the leader.
func (c *call) redirect(leader store.Node, known bool) *refused {
	switch {
	case !known:
		c.w.Header().Set("Retry-After", "1")
		return refusal(http.StatusServiceUnavailable, "", "no node leads at the moment: try again in a second")
	case leader.URL == "":
		c.w.Header().Set("Retry-After", "1")
		return refusal(http.StatusServiceUnavailable, "", "%s leads, and its address is not known here yet", leader.ID)
	}
	c.w.Header().Set("Location", strings.TrimSuffix(leader.URL, "/")+c.URL.RequestURI())
	return refusal(http.StatusTemporaryRedirect, "", "%s leads, at %s", leader.ID, leader.URL)
}

// failed returns the answer for an error.
func (c *call) failed(err error) *refused {
	if r, ok := errors.AsType[*refused](err); ok {
		return r
	}
	if r, ok := errors.AsType[*core.Refusal](err); ok {
		code := map[core.Kind]int{core.Missing: http.StatusNotFound, core.Invalid: http.StatusBadRequest}[r.Kind]
		if code == 0 {
			code = http.StatusConflict
		}
		return refusal(code, "", "%s", r.Sentence)
	}
	if long, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return refusal(http.StatusRequestEntityTooLarge, "", "the body has more than %d bytes", long.Limit)
	}
	switch {
	case errors.Is(err, store.ErrNotLeading):
		return c.redirect(c.Store.Leader())
	case errors.Is(err, store.ErrUncertain):
		c.w.Header().Set("Retry-After", "1")
		return refusal(http.StatusServiceUnavailable, "", "%v: ask again with the same Idempotency-Key, and it is done once", err)
	case errors.Is(err, store.ErrOldNodes):
		return refusal(http.StatusConflict, "", "%v", err)
	case errors.Is(err, store.ErrFull):
		return refusal(http.StatusInsufficientStorage, "", "%v", err)
	}
	c.Log("%s %s: %v", c.Method, c.URL.Path, err)
	return refusal(http.StatusInternalServerError, "", "%v", err)
}

func (a *api) refuse(w http.ResponseWriter, r *refused) { a.say(w, r.code, r.Refusal) }

// say writes an answer. It ignores the error if the client has disconnected.
func (a *api) say(w http.ResponseWriter, code int, v any) {
	body, err := json.Marshal(v)
	if err != nil {
		a.Log("write an answer: %v", err)
		code, body = http.StatusInternalServerError, []byte(`{"error":"the answer has no JSON"}`)
	}
	h := w.Header()
	h.Set("Content-Type", "application/json")
	h.Set("Content-Length", strconv.Itoa(len(body)+1))
	h.Set("Cache-Control", "no-store")
	w.WriteHeader(code)
	_, _ = w.Write(append(body, '\n'))
}

// statusRecorder remembers the status of an answer. Each write has its own deadline, so an answer
// may take long while the client keeps reading.
type statusRecorder struct {
	http.ResponseWriter
	code int
}

func (n *statusRecorder) WriteHeader(code int) {
	if n.code == 0 {
		n.code = code
	}
	n.ResponseWriter.WriteHeader(code)
}

func (n *statusRecorder) Write(b []byte) (int, error) {
	if n.code == 0 {
		n.code = http.StatusOK
	}
	if err := http.NewResponseController(n.ResponseWriter).SetWriteDeadline(time.Now().Add(patience)); err != nil {
		return 0, err
	}
	return n.ResponseWriter.Write(b)
}

// Unwrap is for http.ResponseController.
func (n *statusRecorder) Unwrap() http.ResponseWriter { return n.ResponseWriter }
