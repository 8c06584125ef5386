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
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// Listen makes the socket at which users ask for their tokens. port is the one at which the observer
// serves pages.
func Listen(dir string, port int) (*net.UnixListener, error) {
	path := filepath.Join(dir, strconv.Itoa(port))
	err := os.Remove(path) // only one program can have the port, so the socket is an old one
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("give out tokens: %w", err)
	}
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
	if err == nil {
		err = os.Chmod(path, 0o666)
	}
	if err != nil {
		return nil, fmt.Errorf("give out tokens: %w", err)
	}
	return l, nil
}

// Loopback returns the address at which browsers of this machine reach a server that listens at
// another. If there is none, no token may be given out: a task could listen at that port of loopback.
func Loopback(listens *net.TCPAddr) (string, error) {
	switch {
	case listens.IP.IsLoopback():
		return listens.String(), nil
	case listens.IP.IsUnspecified():
		return net.JoinHostPort("127.0.0.1", strconv.Itoa(listens.Port)), nil
	}
	return "", fmt.Errorf("they are only served on loopback, and the observer listens at %s: let it listen at 0.0.0.0:%d", listens, listens.Port)
}

// Serve gives each user of the machine who connects the address of the observer at host, with the
// user's token in it, until ctx is done. If connections cannot be accepted, usually for lack of
// descriptors, it reports the first error and keeps trying.
func (k Key) Serve(ctx context.Context, l *net.UnixListener, host string, report func(error)) {
	defer context.AfterFunc(ctx, func() { _ = l.Close() })()
	defer l.Close() // so that the socket is removed when Serve returns
	var pause time.Duration
	for ctx.Err() == nil {
		conn, err := l.AcceptUnix()
		if err == nil {
			pause = 0
			k.give(conn, host)
			continue
		}
		if pause == 0 && ctx.Err() == nil {
			report(fmt.Errorf("give out tokens: %w; it is tried again", err))
		}
		pause = min(2*pause+5*time.Millisecond, time.Second)
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
}

func (k Key) give(conn *net.UnixConn, host string) {
	defer conn.Close()
	if uid, err := peer(conn); err == nil {
		address := url.URL{Scheme: "http", User: url.UserPassword(name(uid), k.Token(uid)), Host: host}
		_ = conn.SetDeadline(time.Now().Add(time.Second))
		_, _ = io.WriteString(conn, address.String()+"\n") // it fails if the client has gone
	}
}

// peer returns the user at the other end, as the kernel knows it.
func peer(conn *net.UnixConn) (uid int, err error) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return 0, err
	}
	var who *unix.Ucred
	asked := raw.Control(func(fd uintptr) { who, err = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED) })
	if err = errors.Join(asked, err); err != nil {
		return 0, err
	}
	return int(who.Uid), nil
}

func name(uid int) string {
	if u, err := user.LookupId(strconv.Itoa(uid)); err == nil {
		return u.Username
	}
	return strconv.Itoa(uid)
}

// Ask returns the address of the observer at a port of this machine, with the caller's token in it.
// It looks for one of the caller and then for one of root. The error is fs.ErrNotExist (errors.Is)
// if there is neither.
func Ask(port int, env func(string) string) (*url.URL, error) {
	if own, err := Dir(os.Geteuid(), env); err == nil {
		if at, err := ask(own, port); err == nil {
			return at, nil
		}
	}
	roots, err := Dir(0, env)
	if err != nil {
		return nil, err
	}
	return ask(roots, port)
}

func ask(dir string, port int) (*url.URL, error) {
	conn, err := net.DialTimeout("unix", filepath.Join(dir, strconv.Itoa(port)), time.Second)
	if err != nil {
		return nil, fmt.Errorf("ask the observer for a token: %w", err)
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(5 * time.Second)); err != nil {
		return nil, fmt.Errorf("ask the observer for a token: %w", err)
	}
	text, err := io.ReadAll(io.LimitReader(conn, 4<<10))
	if err != nil {
		return nil, fmt.Errorf("ask the observer for a token: %w", err)
	}
	at, err := url.Parse(strings.TrimSpace(string(text)))
	if err != nil || at.User == nil {
		return nil, errors.New("ask the observer for a token: its answer is no address")
	}
	return at, nil
}
