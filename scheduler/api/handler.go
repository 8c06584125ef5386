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
	"time"

	"github.com/dewarhq/dewar/scheduler/service"
)

// handler is the http.Handler of the scheduler.
type handler struct {
	config         Config
	svc            *service.Service
	mux            *http.ServeMux
	crossOrigin    *http.CrossOriginProtection
	metricsHandler http.Handler // for /metrics
	requestMetrics *requestMetrics
	turns          turns
	stallTimeout   time.Duration   // maximum pause while a client sends a body
	streamCtx      context.Context // canceled at shutdown to close all event streams
	cancelStreams  context.CancelFunc
}

func newHandler(svc *service.Service, c Config) (*handler, error) {
	h := &handler{config: c, svc: svc, mux: http.NewServeMux(), crossOrigin: http.NewCrossOriginProtection(), stallTimeout: stallTimeout}
	// The collectors serve all clients of /metrics, and each of those is authorized by its route.
	reader, err := svc.NewReader(service.Principal{Role: service.Read})
	if err != nil {
		return nil, err
	}
	h.requestMetrics, h.metricsHandler = newMetrics(metricSource{svc: svc, node: svc.Node(), reader: reader})
	h.streamCtx, h.cancelStreams = context.WithCancel(context.Background())
	for i := range routes {
		route := &routes[i]
		h.mux.HandleFunc(route.method+" "+route.path, func(w http.ResponseWriter, r *http.Request) { h.serveRoute(w, r, route) })
	}
	return h, nil
}

// call holds the state of one request.
type call struct {
	*handler
	w         http.ResponseWriter
	r         *http.Request
	principal service.Principal
	body      []byte // nil if the route streams its body
}

func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if err := limitBody(w, r, h.stallTimeout); err != nil { // the client has disconnected
		return
	}
	c := &call{handler: h, w: w, r: r}
	pattern, allowed := findRoute(h.mux, r)
	switch {
	case h.config.Fallback != nil && pattern == "GET "+jobPattern && r.Header.Get("Sec-Fetch-Dest") == "document":
		http.Redirect(w, r, strings.TrimPrefix(r.URL.EscapedPath(), "/v1"), http.StatusSeeOther) // a browser gets the job's page
	case pattern != "":
		h.mux.ServeHTTP(w, r)
	case len(allowed) > 0:
		list := strings.Join(allowed, ", ")
		w.Header().Set("Allow", list)
		c.writeError(statusErrorf(http.StatusMethodNotAllowed, "", "method %s is not allowed for %.100q (allowed: %s)", r.Method, r.URL.Path, list))
	case h.config.Fallback != nil && !strings.HasPrefix(r.URL.Path, "/v1"):
		c.serveFallback()
	default:
		c.writeError(pathNotFound(r))
	}
}

// serveRoute serves a route, writes the response and records the request metrics.
func (h *handler) serveRoute(w http.ResponseWriter, r *http.Request, route *route) {
	start := time.Now()
	recorder := &statusRecorder{ResponseWriter: w}
	c := &call{handler: h, w: recorder, r: r}
	err := c.admit(route)
	if err == nil {
		err = c.respond(route)
	}
	if err != nil && !errors.Is(err, errResponseWritten) {
		c.writeError(err)
	}
	h.requestMetrics.observe(route, recorder.code, time.Since(start))
}

// admit checks a request, and reads its body.
func (c *call) admit(r *route) error {
	if err := c.authenticate(r); err != nil {
		return err
	}
	if err := c.checkNode(r); err != nil {
		return err
	}
	age := c.svc.Node().Age().Seconds()
	c.w.Header().Set("Dewar-Age", strconv.FormatFloat(math.Ceil(age*1000)/1000, 'f', -1, 64)) // 0 only on the leader
	if err := checkQuery(c.r.URL.RawQuery, r.query); err != nil {
		return err
	}
	if _, streaming := r.in.(stream); streaming {
		return nil
	}
	return c.readBody(r)
}

// respond calls the route's handler and writes its result, unless that is an error.
func (c *call) respond(r *route) error {
	if limit := r.turnLimit(); limit > 0 {
		turn, err := c.turns.acquire(c.r.Context(), c.w, c.r.URL.Path, limit)
		if err != nil {
			return err
		}
		defer turn.release()
		c.w = turn
	}
	out, err := r.serve(c)
	if err == nil {
		c.writeJSON(http.StatusOK, out)
	}
	return err
}

// checkNode returns a *service.NotLeaderError if this node cannot serve the route, so that the
// client is redirected before it sends the body.
func (c *call) checkNode(r *route) error {
	if r.minRole == service.Nobody {
		return nil
	}
	if r.path == clusterPath && c.svc.Node().Outage() != nil { // it explains the outage, and requires no state
		return nil
	}
	if c.r.Header.Get("Dewar-Consistent") == "true" {
		if err := c.svc.Node().RequireCurrent(); err != nil {
			return err
		}
	}
	if err := c.svc.Node().RequireReady(); err != nil || !r.leaderOnly {
		return err
	}
	return c.svc.Node().RequireLeader()
}

// writeJSON writes a JSON response. Write errors are ignored: the client has disconnected.
func (c *call) writeJSON(status int, v any) {
	body, err := json.Marshal(v)
	if err != nil {
		c.config.Log.Error(fmt.Sprintf("encode a response: %v", err))
		status = http.StatusInternalServerError
		body = []byte(`{"error":"cannot encode the response as JSON"}`)
	}
	h := c.w.Header()
	h.Set("Content-Type", "application/json")
	h.Set("Content-Length", strconv.Itoa(len(body)+1))
	h.Set("Cache-Control", "no-store")
	if turn, ok := c.w.(*turn); ok {
		sent := turn.releaseEarly(len(body))
		defer sent()
	}
	c.w.WriteHeader(status)
	_, _ = c.w.Write(append(body, '\n'))
}

// statusRecorder records the status of a response. Each write has its own deadline, so a
// response may take as long as the client keeps reading.
type statusRecorder struct {
	http.ResponseWriter
	code int
}

func (r *statusRecorder) WriteHeader(code int) {
	if r.code == 0 {
		r.code = code
	}
	r.ResponseWriter.WriteHeader(code)
}

func (r *statusRecorder) Write(b []byte) (int, error) {
	if r.code == 0 {
		r.code = http.StatusOK
	}
	if err := http.NewResponseController(r.ResponseWriter).SetWriteDeadline(time.Now().Add(stallTimeout)); err != nil {
		return 0, err
	}
	return r.ResponseWriter.Write(b)
}

// Unwrap supports http.ResponseController.
func (r *statusRecorder) Unwrap() http.ResponseWriter { return r.ResponseWriter }
