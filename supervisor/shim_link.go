package supervisor

import (
	"context"
	"errors"
	"fmt"

	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/supervisor/shim/client"
)

// errShimGone says that the connection to the shim has ended.
var errShimGone = errors.New("the shim has exited")

// shimLink is the connection with the task's shim. Most requests are queued, and sent
// together (shim_requests.go); the others are sent at once.
type shimLink struct {
	config   *Config
	conn     *client.Conn    // nil: no shim lives
	said     client.Greeting // what the shim has said last about itself and its runs
	greeted  bool            // the shim was told that this supervisor works
	pipes    client.Pipes    // of the runs' logs
	requests []client.Request
	sent     []sentRequests // and not yet answered
}

// connect connects to the task's shim; found is false if no shim lives. A shim that
// holds its lock but does not listen is starting or ending, so connect tries again. The
// error wraps errShimGone if the new connection has ended.
func (l *shimLink) connect(ctx context.Context) (found bool, err error) {
	if err := l.disconnect(); err != nil {
		l.config.log("%v", err)
	}
	l.greeted, l.requests, l.sent = false, nil, nil
	dir := l.config.Dir
	err = retryLock(ctx, func() (bool, error) {
		conn, said, err := client.Dial(dir)
		if err == nil {
			l.conn, l.said = conn, said
			return true, nil
		}
		pid, holderErr := shim.Holder(dir.ShimLock())
		if holderErr == nil && pid == 0 {
			return true, nil
		}
		return false, errors.Join(err, holderErr)
	})
	if err != nil || l.conn == nil {
		return false, err
	}
	return true, l.takePipes()
}

// takePipes asks the shim to share its ends of the log pipes, so that their content is
// not lost if the shim dies. An older shim refuses; that is no error.
func (l *shimLink) takePipes() error {
	err := l.ask("pipes", func() error { return l.conn.Pipes(&l.pipes) })
	if errors.As(err, new(*client.Refused)) {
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

// saveLogs writes what a dead shim has left in the log pipes into the logs.
func (l *shimLink) saveLogs() error { return l.pipes.Carry(l.config.Dir) }

// events returns the shim's notifications, or nil if no shim lives.
func (l *shimLink) events() <-chan client.Event {
	if l.conn == nil {
		return nil
	}
	return l.conn.Events()
}

// gone returns the error for the end of events.
func (l *shimLink) gone() error { return fmt.Errorf("%w: %w", errShimGone, l.conn.Err()) }

// hello tells the shim, once for each connection, that this supervisor works.
func (l *shimLink) hello() error {
	if l.greeted {
		return nil
	}
	l.greeted = true
	return l.ask("hello", func() error { return l.conn.Hello(l.config.Version) })
}

// list asks the shim for everything that it knows. It also shows the shim that this
// supervisor does not hang.
func (l *shimLink) list() error {
	return l.ask("list", func() error {
		said, err := l.conn.List()
		if err == nil {
			l.said = said
		}
		return err
	})
}

// greeting returns what the shim has said last about itself and its runs.
func (l *shimLink) greeting() client.Greeting { return l.said }

// alive returns how many runs and left-over processes lived when the shim was last asked.
func (l *shimLink) alive() int {
	n := l.said.Orphans
	for _, r := range l.said.Runs {
		if r.State != shim.Ended {
			n++
		}
	}
	return n
}

// next asks the shim to start the next supervisor as soon as this one ends.
func (l *shimLink) next() error { return l.ask("next", l.conn.Next) }

// end lets the shim exit after this supervisor.
func (l *shimLink) end() error { return l.ask("end", l.conn.End) }

// sendNow sends a request before those that are queued.
func (l *shimLink) sendNow(r client.Request) error {
	return l.ask(r.Kind, func() error { return l.conn.Begin(r)()[0] })
}

// ask calls a method of the connection. The error wraps errShimGone if the connection
// has ended; a *client.Refused is returned as it is.
func (l *shimLink) ask(what string, method func() error) error {
	l.config.point("before asking to " + what)
	err := method()
	l.config.point("after asking to " + what)
	if err != nil && !errors.As(err, new(*client.Refused)) {
		return fmt.Errorf("%w: %w", errShimGone, err)
	}
	return err
}
