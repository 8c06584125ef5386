package control

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/task"
)

// ErrNoSupervisor indicates that no supervisor is listening on a task's control socket, or that
// it exited before responding.
var ErrNoSupervisor = errors.New("the task's supervisor is not responding")

// RejectedError reports that the supervisor rejected a request.
type RejectedError struct {
	Code   int // HTTP status code
	Reason string
}

func (e *RejectedError) Error() string { return e.Reason }

// maxResponseSize limits a response body, in bytes. The status of 10,000 processes with 20 runs
// each is far smaller.
const maxResponseSize = 64 << 20

// Do sends one request to a task's supervisor: a POST of request as JSON, or a GET if request
// is nil. It decodes the body into response unless that is nil. The error is or wraps
// ErrNoSupervisor, a *RejectedError, the context's error, or a connection error.
//
// A supervisor that exits before responding may have recorded the request. Retrying is safe, so
// the error is ErrNoSupervisor. The exception is a signal, which would be sent twice; its error
// states that delivery is unknown.
func Do(ctx context.Context, dir task.Dir, path string, request, response any) error {
	body, err := Fetch(ctx, dir, path, request)
	if err != nil || response == nil {
		return err
	}
	if err := json.Unmarshal(body, response); err != nil {
		return fmt.Errorf("decode the supervisor's response to %s: %w", path, err)
	}
	return nil
}

// Fetch is like Do but returns the raw response body.
func Fetch(ctx context.Context, dir task.Dir, path string, request any) ([]byte, error) {
	r, err := newRequest(path, request)
	if err != nil {
		return nil, fmt.Errorf("encode a request to %s: %w", path, err)
	}
	conn, err := dial(ctx, dir)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.SetDeadline(time.Unix(1, 0)) })()
	if err := r.Write(conn); err != nil {
		return nil, connectionError(ctx, path, "send a request to the supervisor", err)
	}
	resp, err := http.ReadResponse(bufio.NewReader(conn), r)
	if err != nil {
		return nil, connectionError(ctx, path, "read the supervisor's response", err)
	}
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxResponseSize))
	if err != nil {
		return nil, fmt.Errorf("read the supervisor's response body: %w", cmp.Or(context.Cause(ctx), err))
	}
	if resp.StatusCode != http.StatusOK {
		return nil, responseError(resp.StatusCode, body)
	}
	return body, nil
}

func newRequest(path string, request any) (*http.Request, error) {
	method := http.MethodGet
	var body []byte
	if request != nil {
		var err error
		if body, err = json.Marshal(request); err != nil {
			return nil, err
		}
		method = http.MethodPost
	}
	r, err := http.NewRequest(method, "http://supervisor"+path, bytes.NewReader(body)) // the host is ignored
	if err != nil {
		return nil, err
	}
	r.Header.Set("Content-Type", "application/json")
	r.Close = true
	return r, nil
}

// connectionError returns the error for a connection that closed before a response arrived.
func connectionError(ctx context.Context, path, op string, err error) error {
	closed := errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
	switch {
	case ctx.Err() != nil:
		err = context.Cause(ctx)
	case closed && path == PathSignal:
		return fmt.Errorf("%s: the supervisor exited, so the signal may or may not have been sent: %w", op, err)
	case closed:
		return fmt.Errorf("%w: %s: %w", ErrNoSupervisor, op, err)
	}
	return fmt.Errorf("%s: %w", op, err)
}

func dial(ctx context.Context, dir task.Dir) (net.Conn, error) {
	address, release, err := dialAddress(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, ErrNoSupervisor
	}
	if err != nil {
		return nil, fmt.Errorf("connect to the supervisor: %w", err)
	}
	conn, err := new(net.Dialer).DialContext(ctx, "unix", address)
	err = errors.Join(err, release())
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ECONNREFUSED):
		return nil, ErrNoSupervisor
	case err != nil:
		return nil, fmt.Errorf("connect to the supervisor: %w", err)
	}
	return conn, nil
}

func responseError(code int, body []byte) error {
	var resp ErrorResponse
	if err := json.Unmarshal(body, &resp); err != nil || resp.Error == "" {
		resp.Error = fmt.Sprintf("the supervisor returned status %d: %.200s", code, body)
	}
	return &RejectedError{Code: code, Reason: resp.Error}
}
