package store

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dewarhq/dewar/internal/mtls"
)

// peerTransport handles the connections between nodes, on one port. A connection begins with a
// greeting that says what it is used for, and to which cluster the caller belongs:
//
//	"dewar-raft <cluster>\n"   raft's own requests, for any length of time
//	"dewar-ask  <cluster>\n"   one question and its answer, as JSON
//
// It implements raft.StreamLayer.
type peerTransport struct {
	config   *Config
	listener net.Listener
	cluster  atomic.Value // a string: the cluster's id; empty if there is none yet
	answer   func(context.Context, question) answer
	raft     chan net.Conn
	silent   time.Time // until this time no connection is passed to raft; see promised

	done context.Context
	stop context.CancelFunc
	work sync.WaitGroup
}

const (
	forRaft  = "dewar-raft"
	forUs    = "dewar-ask "
	greeting = len(forRaft) + 1 + clusterSize + 1

	clusterSize = 16

	greetWithin = 5 * time.Second
	mostSaid    = 1 << 20 // maximum size of a question or an answer, in bytes
)

func listen(c *Config, answer func(context.Context, question) answer) (*peerTransport, error) {
	if _, err := c.TLS.config(); c.TLS.given() && err != nil {
		return nil, err
	}
	listener, err := net.Listen("tcp", c.Bind)
	if err != nil {
		return nil, fmt.Errorf("listen for other nodes: %w", err)
	}
	t := &peerTransport{config: c, listener: listener, answer: answer, raft: make(chan net.Conn)}
	t.cluster.Store("")
	t.done, t.stop = context.WithCancel(context.Background())
	return t, nil
}

// serve accepts connections until Close.
func (t *peerTransport) serve() {
	for {
		conn, err := t.listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil { // for example, too many open files
			t.config.Log("read from another node: %v", err)
			select {
			case <-time.After(time.Second):
			case <-t.done.Done():
			}
			continue
		}
		t.work.Go(func() {
			if err := t.hear(conn); err != nil {
				t.config.Log("read from a node at %s: %v", conn.RemoteAddr(), err)
			}
		})
	}
}

// hear reads the greeting of a connection, and serves the connection or passes it to
// raft.
func (t *peerTransport) hear(accepted net.Conn) error {
	var conn net.Conn = &heard{accepted, context.AfterFunc(t.done, func() { accepted.Close() })}
	kept := false
	defer func() {
		if !kept {
			conn.Close()
		}
	}()
	if err := conn.SetDeadline(time.Now().Add(greetWithin)); err != nil {
		return err
	}
	if t.config.TLS.given() {
		config, err := t.config.TLS.config()
		if err != nil {
			return err
		}
		conn = tls.Server(conn, config)
	}
	said := make([]byte, greeting)
	if _, err := io.ReadFull(conn, said); err != nil {
		return fmt.Errorf("its greeting: %w", err)
	}
	kind, cluster := string(said[:len(forRaft)]), strings.TrimSpace(string(said[len(forRaft):]))
	if own := t.cluster.Load(); kind != forRaft && kind != forUs || cluster != own && (kind == forRaft || cluster != "" && own != "") {
		return fmt.Errorf("it is not of this cluster")
	}
	if kind == forUs {
		return t.reply(conn)
	}
	if err := conn.SetDeadline(time.Time{}); err != nil {
		return err
	}
	select {
	case t.raft <- conn:
		kept = true
	case <-t.done.Done():
	}
	return nil
}

// heard is a connection that is closed when talk is closed, if not before.
type heard struct {
	net.Conn
	forget func() bool
}

func (h *heard) Close() error {
	h.forget()
	return h.Conn.Close()
}

func (t *peerTransport) reply(conn net.Conn) error {
	var q question
	if err := json.NewDecoder(io.LimitReader(conn, mostSaid)).Decode(&q); err != nil {
		return fmt.Errorf("its question: %w", err)
	}
	if err := conn.SetDeadline(time.Time{}); err != nil {
		return err
	}
	return json.NewEncoder(conn).Encode(t.answer(t.done, q))
}

// ask sends a question to the node at address, and returns its answer.
func (t *peerTransport) ask(ctx context.Context, address string, q question) (answer, error) {
	var a answer
	conn, err := t.dial(ctx, address, forUs)
	if err != nil {
		return a, err
	}
	defer conn.Close()
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer stop()
	if err := json.NewEncoder(conn).Encode(q); err != nil {
		return a, fmt.Errorf("ask %s: %w", address, err)
	}
	if err := json.NewDecoder(io.LimitReader(conn, mostSaid)).Decode(&a); err != nil {
		return a, fmt.Errorf("read the answer of %s: %w", address, errors.Join(ctx.Err(), err))
	}
	if a.Error != "" {
		return a, fmt.Errorf("%s says: %s", address, a.Error)
	}
	return a, nil
}

func (t *peerTransport) dial(ctx context.Context, address, kind string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, greetWithin)
	defer cancel()
	dialer := &net.Dialer{LocalAddr: t.from()}
	var conn net.Conn
	var err error
	if t.config.TLS.given() {
		var config *tls.Config
		if config, err = t.config.TLS.config(); err != nil {
			return nil, err
		}
		conn, err = (&tls.Dialer{NetDialer: dialer, Config: config}).DialContext(ctx, "tcp", address)
	} else {
		conn, err = dialer.DialContext(ctx, "tcp", address)
	}
	if err != nil {
		return nil, fmt.Errorf("reach the node at %s: %w", address, err)
	}
	if _, err := fmt.Fprintf(conn, "%s %-*s\n", kind, clusterSize, t.cluster.Load()); err != nil {
		conn.Close()
		return nil, fmt.Errorf("send a greeting to the node at %s: %w", address, err)
	}
	return conn, nil
}

// from returns the source address for connections to other nodes. It is the address on
// which this node listens, if that is a specific one. So firewalls between nodes need to
// know only one address per node.
func (t *peerTransport) from() net.Addr {
	if a, ok := t.listener.Addr().(*net.TCPAddr); ok && !a.IP.IsUnspecified() {
		return &net.TCPAddr{IP: a.IP, Zone: a.Zone}
	}
	return nil
}

// Dial, Accept, Close and Addr implement raft.StreamLayer.

func (t *peerTransport) Dial(address raft.ServerAddress, within time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(t.done, within)
	defer cancel()
	return t.dial(ctx, string(address), forRaft)
}

func (t *peerTransport) Accept() (net.Conn, error) {
	if wait := time.Until(t.silent); wait > 0 {
		select {
		case <-time.After(wait):
		case <-t.done.Done():
		}
	}
	select {
	case conn := <-t.raft:
		return conn, nil
	case <-t.done.Done():
		return nil, net.ErrClosed
	}
}

func (t *peerTransport) Close() error {
	t.stop()
	err := t.listener.Close()
	if errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}

func (t *peerTransport) Addr() net.Addr { return advertised(t.config.Advertise) }

type advertised string

func (advertised) Network() string  { return "tcp" }
func (a advertised) String() string { return string(a) }

// config is for both ends of a connection, because each has to verify the other.
func (t TLS) config() (*tls.Config, error) { return mtls.Files(t).Config() }
