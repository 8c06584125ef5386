package supervisor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"os/user"
	"strconv"
	"time"

	"github.com/dewarhq/dewar/internal/peercred"
	"github.com/dewarhq/dewar/sandbox/disk"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/metrics"
	"github.com/dewarhq/dewar/task"
)

// maxRequestSize limits the body of a control request.
const maxRequestSize = 1 << 20

// controlRequest is a request passed to the loop, which responds exactly once.
type controlRequest struct {
	route   *controlRoute
	body    any    // the result of route.decode
	by      string // the requesting user, such as "uid 0 (root)"
	respond chan<- controlResponse
}

// reject responds with an error.
func (r controlRequest) reject(status int, err error) {
	r.respond <- controlResponse{status: status, err: err}
}

// controlResponse is the loop's response to a controlRequest: a value or an error.
type controlResponse struct {
	value  any // JSON body of a 200 response ({} if nil); a renderFunc is written verbatim
	status int // HTTP status of an error response; 0 on success
	err    error
}

// closeTimeout limits how long closing the control server waits for responses to be sent.
const closeTimeout = 500 * time.Millisecond

// controlServer is the HTTP server on control.sock. It forwards requests to the loop and waits
// for the responses.
type controlServer struct {
	dir    task.Dir
	queue  chan controlRequest
	server *http.Server       // nil until open
	cancel context.CancelFunc // unblocks requests that are waiting for the loop
	served []chan error       // for each listener, the result of serving it

	// displaced is true while control.sock is missing because the disk is full; see
	// control_listen.go.
	displaced bool
}

// open binds the task's control socket and serves it until close. It does nothing if the server
// is already open. It replaces any stale socket, so the caller must hold the task's lock.
func (s *controlServer) open(ctx context.Context) error {
	if s.server != nil {
		return nil
	}
	listener, err := listenControl(s.dir)
	if err != nil && !disk.IsFull(err) {
		return err
	}
	ctx, s.cancel = context.WithCancel(ctx)
	s.queue = make(chan controlRequest)
	s.server = &http.Server{
		Handler:     s.handler(),
		BaseContext: func(net.Listener) context.Context { return ctx },
		ConnContext: func(ctx context.Context, c net.Conn) context.Context {
			return context.WithValue(ctx, peerKey{}, peerOf(c))
		},
	}
	s.server.SetKeepAlivesEnabled(false)
	if listener == nil {
		s.listenElsewhere()
		return nil
	}
	s.serve(listener)
	return nil
}

// serve accepts connections from listener until close.
func (s *controlServer) serve(listener net.Listener) {
	done := make(chan error, 1)
	s.served = append(s.served, done)
	go func() { done <- s.server.Serve(listener) }()
}

// requests returns the channel of user requests. Each one requires a response.
func (s *controlServer) requests() <-chan controlRequest { return s.queue }

// close rejects the requests still waiting for the loop, none of which was recorded, and
// returns when the server has stopped.
func (s *controlServer) close() error {
	if s.server == nil {
		return nil
	}
	s.cancel()
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	err := s.server.Shutdown(ctx)
	if errors.Is(err, context.DeadlineExceeded) { // slow client
		err = s.server.Close()
	}
	for _, done := range s.served {
		if serveErr := <-done; !errors.Is(serveErr, http.ErrServerClosed) {
			err = errors.Join(err, serveErr)
		}
	}
	if removeErr := os.Remove(s.dir.ControlSock()); !errors.Is(removeErr, fs.ErrNotExist) {
		err = errors.Join(err, removeErr)
	}
	removeFallbackSocket(s.dir)
	return err
}

func (s *controlServer) handler() http.Handler {
	mux := http.NewServeMux()
	for _, route := range controlRoutes() {
		mux.HandleFunc(route.method+" "+route.path, func(w http.ResponseWriter, r *http.Request) { s.forward(w, r, &route) })
	}
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		writeResponse(w, controlResponse{status: http.StatusNotFound, err: fmt.Errorf("unknown request %s %s", r.Method, r.URL.Path)})
	})
	return mux
}

// forward passes a request to the loop and writes the response. Only root and the supervisor's
// user may make requests.
func (s *controlServer) forward(w http.ResponseWriter, r *http.Request, route *controlRoute) {
	p, ok := r.Context().Value(peerKey{}).(peer)
	identified := ok && p.err == nil
	permitted := p.uid == 0 || p.uid == os.Geteuid()
	if !identified || !permitted {
		writeResponse(w, controlResponse{status: http.StatusForbidden, err: fmt.Errorf("permission denied for %v: the task is owned by uid %d", p, os.Geteuid())})
		return
	}
	var body any
	data, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxRequestSize))
	if err == nil {
		body, err = route.decode(data)
	}
	if err != nil {
		writeResponse(w, controlResponse{status: http.StatusBadRequest, err: err})
		return
	}
	writeResponse(w, s.roundTrip(r.Context(), controlRequest{route: route, body: body, by: p.String()}))
}

// roundTrip sends a request to the loop and waits for the response.
func (s *controlServer) roundTrip(ctx context.Context, req controlRequest) controlResponse {
	responses := make(chan controlResponse, 1)
	req.respond = responses
	select {
	case s.queue <- req:
	case <-ctx.Done():
		return exitingResponse()
	}
	select {
	case resp := <-responses:
		return resp
	case <-ctx.Done():
	}
	select {
	case resp := <-responses: // prefer a last-moment response: the request may have been recorded
		return resp
	default:
		return exitingResponse()
	}
}

func exitingResponse() controlResponse {
	return controlResponse{status: http.StatusServiceUnavailable, err: errors.New("the supervisor is about to exit")}
}

// renderFunc renders the body of a 200 response. It runs in the request's goroutine rather than
// in the loop.
type renderFunc func() []byte

func writeResponse(w http.ResponseWriter, resp controlResponse) {
	if text, ok := resp.value.(renderFunc); ok {
		w.Header().Set("Content-Type", metrics.ContentType)
		w.Write(text()) // fails only if the client is gone
		return
	}
	code := http.StatusOK
	value := resp.value
	switch {
	case resp.status != 0:
		code = resp.status
		value = control.ErrorResponse{Error: resp.err.Error()}
	case value == nil:
		value = struct{}{}
	}
	body, err := json.Marshal(value)
	if err != nil {
		code = http.StatusInternalServerError
		body = []byte(`{"error":"the supervisor cannot encode its response as JSON"}`)
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Content-Length", strconv.Itoa(len(body)+1))
	w.WriteHeader(code)
	w.Write(append(body, '\n')) // fails only if the client is gone
}

// peer is the user at the other end of a connection, as reported by the kernel.
type peer struct {
	uid int
	err error
}

type peerKey struct{}

func peerOf(c net.Conn) peer {
	uid, err := peercred.UID(c)
	return peer{uid: uid, err: err}
}

func (p peer) String() string {
	if p.err != nil {
		return fmt.Sprintf("an unknown user (%v)", p.err)
	}
	if u, err := user.LookupId(strconv.Itoa(p.uid)); err == nil {
		return fmt.Sprintf("uid %d (%s)", p.uid, u.Username)
	}
	return fmt.Sprintf("uid %d", p.uid)
}
