package access

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/accept"
	"github.com/dewarhq/dewar/internal/peercred"
)

// Listen creates the socket on which users request tokens. port is the port of the web UI.
func Listen(dir string, port int) (*net.UnixListener, error) {
	path := filepath.Join(dir, strconv.Itoa(port))
	err := os.Remove(path) // the caller owns the port, so any existing socket is stale
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("listen for token requests: %w", err)
	}
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
	if err == nil {
		err = os.Chmod(path, 0o666)
	}
	if err != nil {
		return nil, fmt.Errorf("listen for token requests: %w", err)
	}
	return l, nil
}

// Loopback returns the loopback address at which local browsers can reach a server listening on
// addr. If there is none, tokens must not be issued, because a task could listen on that
// loopback port.
func Loopback(addr *net.TCPAddr) (string, error) {
	switch {
	case addr.IP.IsLoopback():
		return addr.String(), nil
	case addr.IP.IsUnspecified():
		return net.JoinHostPort("127.0.0.1", strconv.Itoa(addr.Port)), nil
	}
	return "", fmt.Errorf("the web UI is served only on loopback, but the observer listens on %s; listen on 0.0.0.0:%d instead", addr, addr.Port)
}

// Serve sends each connecting user the URL of the observer at host, including that user's
// token, until ctx is done. If accepting fails, usually for lack of descriptors, it reports the
// first error and retries.
func (k Key) Serve(ctx context.Context, l *net.UnixListener, host string, report func(error)) {
	defer context.AfterFunc(ctx, func() { _ = l.Close() })()
	defer l.Close() // remove the socket when Serve returns
	for {
		conn, err := accept.Next(l, func(err error) { report(fmt.Errorf("accept token request: %w; retrying", err)) })
		if err != nil {
			return
		}
		k.sendToken(conn, host)
	}
}

func (k Key) sendToken(conn net.Conn, host string) {
	defer conn.Close()
	if uid, err := peercred.UID(conn); err == nil {
		address := url.URL{Scheme: "http", User: url.UserPassword(peercred.UserName(uid), k.Token(uid)), Host: host}
		_ = conn.SetDeadline(time.Now().Add(time.Second))
		_, _ = io.WriteString(conn, address.String()+"\n") // fails only if the client has disconnected
	}
}

// RequestURL returns the URL of the local observer on port, including the caller's token. It
// tries the caller's own observer first, then root's. The error matches fs.ErrNotExist if there
// is neither.
func RequestURL(port int, env func(string) string) (*url.URL, error) {
	if ownDir, err := Dir(os.Geteuid(), env); err == nil {
		if u, err := requestURL(ownDir, port); err == nil {
			return u, nil
		}
	}
	rootDir, err := Dir(0, env)
	if err != nil {
		return nil, err
	}
	return requestURL(rootDir, port)
}

func requestURL(dir string, port int) (*url.URL, error) {
	conn, err := net.DialTimeout("unix", filepath.Join(dir, strconv.Itoa(port)), time.Second)
	if err != nil {
		return nil, fmt.Errorf("request a token from the observer: %w", err)
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(5 * time.Second)); err != nil {
		return nil, fmt.Errorf("request a token from the observer: %w", err)
	}
	text, err := io.ReadAll(io.LimitReader(conn, 4<<10))
	if err != nil {
		return nil, fmt.Errorf("request a token from the observer: %w", err)
	}
	u, err := url.Parse(strings.TrimSpace(string(text)))
	if err != nil || u.User == nil {
		return nil, errors.New("request a token from the observer: invalid URL in response")
	}
	return u, nil
}
