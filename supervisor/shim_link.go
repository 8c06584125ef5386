package supervisor

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"sync/atomic"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/task"
)

// errShimGone indicates that the shim connection has closed.
var errShimGone = errors.New("the shim has exited")

// shimLink is the connection to the task's shim. Most requests are queued and sent in batches
// (shim_requests.go); the rest are sent immediately.
type shimLink struct {
	config   *Config
	conn     *client.Conn    // nil if no shim is running
	latest   client.Greeting // the shim's latest report on itself and its runs
	greeted  bool            // hello was sent on this connection
	pipes    client.Pipes    // the runs' log pipes
	requests []client.Request
	sent     []requestBatch // awaiting responses

	shared atomic.Pointer[client.Conn] // the latest conn, for rotateLog
}

// connect connects to the task's shim. found is false if no shim is running. A shim that holds
// its lock but is not listening is starting or exiting, so connect retries. The error wraps
// errShimGone if the new connection closes.
func (l *shimLink) connect(ctx context.Context) (found bool, err error) {
	if err := l.disconnect(); err != nil {
		l.config.logf("%v", err)
	}
	l.greeted = false
	l.requests = nil
	l.sent = nil
	dir := l.config.Dir
	err = retryLock(ctx, func() (bool, error) {
		conn, greeting, err := client.Dial(dir)
		if err == nil {
			l.conn = conn
			l.latest = greeting
			l.shared.Store(conn)
			return true, nil
		}
		pid, holderErr := filelock.Holder(dir.ShimLock())
		if holderErr == nil && pid == 0 {
			return true, nil
		}
		return false, errors.Join(err, holderErr)
	})
	if err != nil || l.conn == nil {
		return false, err
	}
	return true, l.receivePipes()
}

// receivePipes requests the shim's ends of the log pipes, so that their content survives the
// shim's death. An older shim rejects the request, which is not an error.
func (l *shimLink) receivePipes() error {
	err := l.call("pipes", func() error { return l.conn.Pipes(&l.pipes) })
	if errors.As(err, new(*client.RejectedError)) {
		return nil
	}
	return err
}

func (l *shimLink) disconnect() error {
	if l.conn == nil {
		return nil
	}
	conn := l.conn
	l.conn = nil
	return conn.Close()
}

func (l *shimLink) close() error {
	l.pipes.Close()
	return l.disconnect()
}

// saveLogs drains a dead shim's log pipes into the logs.
func (l *shimLink) saveLogs() error { return l.pipes.SaveLogs(l.config.Dir) }

// events returns the shim's event channel, or nil if no shim is running.
func (l *shimLink) events() <-chan client.Event {
	if l.conn == nil {
		return nil
	}
	return l.conn.Events()
}

// disconnectError returns the error to report when the event channel closes.
func (l *shimLink) disconnectError() error { return fmt.Errorf("%w: %w", errShimGone, l.conn.Err()) }

// hello tells the shim, once per connection, that this supervisor is operational.
func (l *shimLink) hello() error {
	if l.greeted {
		return nil
	}
	l.greeted = true
	return l.call("hello", func() error { return l.conn.Hello(l.config.Version) })
}

// list fetches the shim's run list. It also proves to the shim that this supervisor is not
// hung.
func (l *shimLink) list() error {
	return l.call("list", func() error {
		greeting, err := l.conn.List()
		if err == nil {
			l.latest = greeting
		}
		return err
	})
}

// greeting returns the shim's latest report on itself and its runs.
func (l *shimLink) greeting() client.Greeting { return l.latest }

// liveCount returns the number of live runs and orphans in the shim's latest report.
func (l *shimLink) liveCount() int {
	n := l.latest.Orphans
	for _, r := range l.latest.Runs {
		if r.State != protocol.Ended {
			n++
		}
	}
	return n
}

// requestSuccessor tells the shim to start the next supervisor as soon as this one exits.
func (l *shimLink) requestSuccessor() error { return l.call("next", l.conn.Next) }

// allowExit lets the shim exit after this supervisor.
func (l *shimLink) allowExit() error { return l.call("end", l.conn.End) }

// lacksRotate reports whether the connected shim predates the request to rotate a log.
func (l *shimLink) lacksRotate() bool { return l.conn != nil && !l.conn.CanRotate() }

// rotateLog is sandbox.LogTrimmer.Rotate. Unlike the other methods, any goroutine may call it.
func (l *shimLink) rotateLog(run task.RunID, stream string, urgent bool) error {
	conn := l.shared.Load()
	if conn == nil {
		return errShimGone
	}
	err := conn.Rotate(run, stream, urgent)
	if !errors.As(err, new(*client.RejectedError)) {
		return err
	}
	if conn.CanRotate() {
		return fs.ErrClosed
	}
	return errors.ErrUnsupported
}

// sendNow sends a request ahead of the queued ones.
func (l *shimLink) sendNow(r client.Request) error {
	return l.call(r.Kind, func() error { return l.conn.Begin(r)()[0] })
}

// call invokes a connection method. The error wraps errShimGone if the connection has closed; a
// rejection by the shim is returned unwrapped.
func (l *shimLink) call(name string, method func() error) error {
	l.config.crashPoint("before asking to " + name)
	err := method()
	l.config.crashPoint("after asking to " + name)
	if err != nil && !errors.As(err, new(*client.RejectedError)) {
		return fmt.Errorf("%w: %w", errShimGone, err)
	}
	return err
}
