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

	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/metrics"
	"github.com/dewarhq/dewar/task"
	"golang.org/x/sys/unix"
)

// maxRequest bounds the body of a control request.
const maxRequest = 1 << 20

// controlRequest is a control request on its way to the loop, which answers it exactly once.
type controlRequest struct {
	request any    // control.Kill, process, control.Signal, Evidence, Resize, Pause, Unpause, Snooze, Unsnooze, Upgrade, Metrics or Status
	by      string // the user who asks: "uid 0 (root)"
	answer  chan<- answer
}

// process is a request about one process: restart, stop or start.
type process struct {
	verb string
	control.Process
}

// answer is what the loop answers to an ask: a value or a refusal.
type answer struct {
	value   any // the JSON body of a 200; nil: {}; a page is written as it is
	refused int // HTTP status of a refusal, 0 if it is none
	why     error
}

// closeTimeout is how long answers may take to go out when the control server closes.
const closeTimeout = 500 * time.Millisecond

// controlServer is the HTTP server of control.sock. It passes requests to the loop and
// waits for the loop's answers.
type controlServer struct {
	dir    task.Dir
	asks   chan controlRequest
	server *http.Server       // nil: it is not open
	leave  context.CancelFunc // ends the wait of requests that the loop has not answered
	done   chan error
}

// open binds the task's control socket and serves it until close, unless it is open. It
// replaces a socket that an earlier supervisor has left, which only the holder of the
// task's lock may do.
func (d *controlServer) open(ctx context.Context) error {
	if d.server != nil {
		return nil
	}
	listener, err := listen(d.dir)
	if err != nil {
		return err
	}
	ctx, d.leave = context.WithCancel(ctx)
	d.asks, d.done = make(chan controlRequest), make(chan error, 1)
	d.server = &http.Server{
		Handler:     d.routes(),
		BaseContext: func(net.Listener) context.Context { return ctx },
		ConnContext: func(ctx context.Context, c net.Conn) context.Context {
			return context.WithValue(ctx, peerKey{}, peerOf(c))
		},
	}
	d.server.SetKeepAlivesEnabled(false)
	go func() { d.done <- d.server.Serve(listener) }()
	return nil
}

func listen(dir task.Dir) (net.Listener, error) {
	if err := os.Remove(dir.ControlSock()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("take over the control socket: %w", err)
	}
	address, release, err := control.Address(dir)
	if err != nil {
		return nil, err
	}
	listener, err := net.ListenUnix("unix", &net.UnixAddr{Name: address, Net: "unix"})
	if err := errors.Join(err, release()); err != nil {
		return nil, fmt.Errorf("bind the control socket: %w", err)
	}
	listener.SetUnlinkOnClose(false) // this address may lead elsewhere by then; close removes the socket
	if err := os.Chmod(dir.ControlSock(), 0o600); err != nil {
		return nil, errors.Join(fmt.Errorf("restrict the control socket: %w", err), listener.Close())
	}
	return listener, nil
}

// requests delivers the requests of users. Each waits for its answer.
func (d *controlServer) requests() <-chan controlRequest { return d.asks }

// close answers requests that still wait for the loop: nothing of them was recorded,
// and the supervisor is ending. It returns when the server has stopped.
func (d *controlServer) close() error {
	if d.server == nil {
		return nil
	}
	d.leave()
	inTime, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	err := d.server.Shutdown(inTime)
	if errors.Is(err, context.DeadlineExceeded) { // a client sends or reads slowly
		err = d.server.Close()
	}
	if served := <-d.done; !errors.Is(served, http.ErrServerClosed) {
		err = errors.Join(err, served)
	}
	if removed := os.Remove(d.dir.ControlSock()); !errors.Is(removed, fs.ErrNotExist) {
		err = errors.Join(err, removed)
	}
	return err
}

func (d *controlServer) routes() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("POST "+control.PathKill, func(w http.ResponseWriter, r *http.Request) {
		d.pass(w, r, func(body []byte) (any, error) { return decode[control.Kill](body) })
	})
	for path, verb := range map[string]string{control.PathRestart: "restart", control.PathStop: "stop", control.PathStart: "start"} {
		mux.HandleFunc("POST "+path, func(w http.ResponseWriter, r *http.Request) {
			d.pass(w, r, func(body []byte) (any, error) {
				p, err := decode[control.Process](body)
				return process{verb, p}, err
			})
		})
	}
	mux.HandleFunc("POST "+control.PathSignal, func(w http.ResponseWriter, r *http.Request) {
		d.pass(w, r, func(body []byte) (any, error) { return decode[control.Signal](body) })
	})
	mux.HandleFunc("POST "+control.PathEvidence, func(w http.ResponseWriter, r *http.Request) {
		d.pass(w, r, func(body []byte) (any, error) { return decode[control.Evidence](body) })
	})
	mux.HandleFunc("POST "+control.PathResize, func(w http.ResponseWriter, r *http.Request) {
		d.pass(w, r, func(body []byte) (any, error) { return decode[control.Resize](body) })
	})
	mux.HandleFunc("POST "+control.PathPause, func(w http.ResponseWriter, r *http.Request) {
		d.pass(w, r, func([]byte) (any, error) { return control.Pause{}, nil })
	})
	mux.HandleFunc("POST "+control.PathUnpause, func(w http.ResponseWriter, r *http.Request) {
		d.pass(w, r, func([]byte) (any, error) { return control.Unpause{}, nil })
	})
	mux.HandleFunc("POST "+control.PathSnooze, func(w http.ResponseWriter, r *http.Request) {
		d.pass(w, r, func(body []byte) (any, error) { return decode[control.Snooze](body) })
	})
	mux.HandleFunc("POST "+control.PathUnsnooze, func(w http.ResponseWriter, r *http.Request) {
		d.pass(w, r, func(body []byte) (any, error) { return decode[control.Unsnooze](body) })
	})
	mux.HandleFunc("POST "+control.PathUpgrade, func(w http.ResponseWriter, r *http.Request) {
		d.pass(w, r, func([]byte) (any, error) { return control.Upgrade{}, nil })
	})
	mux.HandleFunc("GET "+control.PathStatus, func(w http.ResponseWriter, r *http.Request) {
		d.pass(w, r, func([]byte) (any, error) { return control.Status{}, nil })
	})
	mux.HandleFunc("GET "+control.PathMetrics, func(w http.ResponseWriter, r *http.Request) {
		d.pass(w, r, func([]byte) (any, error) { return control.Metrics{}, nil })
	})
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		reply(w, answer{refused: http.StatusNotFound, why: fmt.Errorf("there is no %s %s here", r.Method, r.URL.Path)})
	})
	return mux
}

// decode reads a request's body. An empty body is the zero request.
func decode[T any](body []byte) (T, error) {
	var request T
	if len(body) == 0 {
		return request, nil
	}
	if err := json.Unmarshal(body, &request); err != nil {
		return request, fmt.Errorf("read the request: %w", err)
	}
	return request, nil
}

// pass hands a request to the loop, and writes the loop's answer. Only root and the
// supervisor's own user may make requests.
func (d *controlServer) pass(w http.ResponseWriter, r *http.Request, decode func([]byte) (any, error)) {
	p, ok := r.Context().Value(peerKey{}).(peer)
	if !ok || p.err != nil || p.uid != 0 && p.uid != os.Geteuid() {
		reply(w, answer{refused: http.StatusForbidden, why: fmt.Errorf("this task belongs to uid %d; %v may not drive it", os.Geteuid(), p)})
		return
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxRequest))
	if err == nil {
		var request any
		if request, err = decode(body); err == nil {
			reply(w, d.askLoop(r.Context(), controlRequest{request: request, by: p.String()}))
			return
		}
	}
	reply(w, answer{refused: http.StatusBadRequest, why: err})
}

// askLoop hands a request to the loop and waits for the answer.
func (d *controlServer) askLoop(ctx context.Context, a controlRequest) answer {
	answers := make(chan answer, 1)
	a.answer = answers
	select {
	case d.asks <- a:
	case <-ctx.Done():
		return leaving()
	}
	select {
	case got := <-answers:
		return got
	case <-ctx.Done():
	}
	select {
	case got := <-answers: // the loop's last answer: the request may have been recorded
		return got
	default:
		return leaving()
	}
}

func leaving() answer {
	return answer{refused: http.StatusServiceUnavailable, why: errors.New("the supervisor is about to exit")}
}

// page renders the body of a 200, in the request's goroutine and not in the loop.
type page func() []byte

func reply(w http.ResponseWriter, a answer) {
	if text, ok := a.value.(page); ok {
		w.Header().Set("Content-Type", metrics.ContentType)
		w.Write(text()) // an error only says that the client is gone
		return
	}
	code := http.StatusOK
	value := a.value
	switch {
	case a.refused != 0:
		code, value = a.refused, control.Refusal{Error: a.why.Error()}
	case value == nil:
		value = struct{}{}
	}
	body, err := json.Marshal(value)
	if err != nil {
		code, body = http.StatusInternalServerError, []byte(`{"error":"the supervisor cannot encode its answer as JSON"}`)
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Content-Length", strconv.Itoa(len(body)+1))
	w.WriteHeader(code)
	w.Write(append(body, '\n')) // an error only says that the client is gone
}

// peer is the user at the other end of a connection, as the kernel reports it.
type peer struct {
	uid int
	err error
}

type peerKey struct{}

func peerOf(c net.Conn) peer {
	unixConn, ok := c.(*net.UnixConn)
	if !ok {
		return peer{err: errors.New("not a unix socket")}
	}
	raw, err := unixConn.SyscallConn()
	if err != nil {
		return peer{err: err}
	}
	var cred *unix.Ucred
	var asked error
	err = raw.Control(func(fd uintptr) { cred, asked = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED) })
	if err := errors.Join(err, asked); err != nil {
		return peer{err: err}
	}
	return peer{uid: int(cred.Uid)}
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
