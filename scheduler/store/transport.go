package store

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dewarhq/dewar/internal/accept"
)

// peerTransport handles the connections between nodes, on one port. A connection begins with a
// greeting that identifies its protocol and the caller's cluster:
//
//	"dewar-raft <cluster>\n"   raft's own requests, for any length of time
//	"dewar-ask  <cluster>\n"   one request and its response, as JSON
//
// It implements raft.StreamLayer.
type peerTransport struct {
	config      *Config
	listener    net.Listener
	cluster     atomic.Value // a string: the cluster's id; empty if there is none yet
	handler     func(context.Context, peerRequest) peerResponse
	raftConns   chan net.Conn
	acceptAfter time.Time // no connection is passed to raft before this time; see leaseDuration

	onForeignCall func() // called for each raft connection from another cluster

	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup
	logMu  sync.Mutex // held by logUnlessClosed, so that Close can wait for it
}

const (
	raftProtocol = "dewar-raft"
	peerProtocol = "dewar-ask "
	greetingSize = len(raftProtocol) + 1 + clusterIDSize + 1

	clusterIDSize = 16

	handshakeTimeout = 5 * time.Second
	maxMessageBytes  = 1 << 20 // maximum size of a request or a response
)

var errDifferentCluster = errors.New("the peer belongs to a different cluster")

func listen(c *Config, handler func(context.Context, peerRequest) peerResponse) (*peerTransport, error) {
	if c.usesTLS() {
		if _, err := c.TLS.Config(); err != nil {
			return nil, err
		}
	}
	listener := c.Listener
	if listener == nil {
		var err error
		if listener, err = net.Listen("tcp", c.Bind); err != nil {
			return nil, fmt.Errorf("listen for other nodes: %w", err)
		}
	}
	t := &peerTransport{config: c, listener: listener, handler: handler, raftConns: make(chan net.Conn)}
	t.cluster.Store("")
	t.ctx, t.cancel = context.WithCancel(context.Background())
	return t, nil
}

func (t *peerTransport) clusterID() string { return t.cluster.Load().(string) }

// serve accepts connections until Close.
func (t *peerTransport) serve() {
	for {
		conn, err := accept.Next(t.listener, func(err error) { t.config.Log.Error(fmt.Sprintf("accept peer connection: %v", err)) })
		if err != nil {
			return
		}
		t.wg.Go(func() {
			if err := t.handleConn(conn); err != nil {
				t.config.Log.Warn(fmt.Sprintf("peer connection from %s: %v", conn.RemoteAddr(), err))
			}
		})
	}
}

// handleConn reads the greeting of a connection, and serves the connection or passes it to
// raft.
func (t *peerTransport) handleConn(accepted net.Conn) error {
	conn := t.track(accepted)
	handedOff := false
	defer func() {
		if !handedOff {
			conn.Close()
		}
	}()
	if err := conn.SetDeadline(time.Now().Add(handshakeTimeout)); err != nil {
		return err
	}
	if t.config.usesTLS() {
		config, err := t.config.TLS.Config()
		if err != nil {
			return err
		}
		conn = tls.Server(conn, config)
	}
	buf := make([]byte, greetingSize)
	if _, err := io.ReadFull(conn, buf); err != nil {
		return fmt.Errorf("read handshake: %w", err)
	}
	kind, cluster := string(buf[:len(raftProtocol)]), strings.TrimSpace(string(buf[len(raftProtocol):]))
	local := t.clusterID()
	switch {
	case kind != raftProtocol && kind != peerProtocol:
		return errors.New("the peer is not a scheduler node")
	case kind == raftProtocol && cluster == "":
		return errors.New("the peer belongs to no cluster")
	case kind == raftProtocol && cluster != local:
		t.onForeignCall()
		if local == "" { // the callers expect the node that had this address before
			return nil
		}
		return errDifferentCluster
	case cluster != local && cluster != "" && local != "":
		return errDifferentCluster
	}
	if kind == peerProtocol {
		return t.serveRequest(conn)
	}
	if err := conn.SetDeadline(time.Time{}); err != nil {
		return err
	}
	select {
	case t.raftConns <- conn:
		handedOff = true
	case <-t.ctx.Done():
	}
	return nil
}

// track wraps conn so that it is closed with the transport at the latest.
func (t *peerTransport) track(conn net.Conn) net.Conn {
	return &trackedConn{Conn: conn, release: context.AfterFunc(t.ctx, func() { conn.Close() })}
}

type trackedConn struct {
	net.Conn
	release func() bool
}

func (c *trackedConn) Close() error {
	c.release()
	return c.Conn.Close()
}

func (t *peerTransport) serveRequest(conn net.Conn) error {
	var req peerRequest
	if err := json.NewDecoder(io.LimitReader(conn, maxMessageBytes)).Decode(&req); err != nil {
		return fmt.Errorf("read request: %w", err)
	}
	if err := conn.SetDeadline(time.Time{}); err != nil {
		return err
	}
	return json.NewEncoder(conn).Encode(t.handler(t.ctx, req))
}

// call sends a request to the node at address, and returns its response.
func (t *peerTransport) call(ctx context.Context, address string, req peerRequest) (peerResponse, error) {
	var resp peerResponse
	conn, err := t.dial(ctx, address, peerProtocol)
	if err != nil {
		return resp, err
	}
	defer conn.Close()
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer stop()
	if err := json.NewEncoder(conn).Encode(req); err != nil {
		return resp, fmt.Errorf("send request to %s: %w", address, err)
	}
	if err := json.NewDecoder(io.LimitReader(conn, maxMessageBytes)).Decode(&resp); err != nil {
		return resp, fmt.Errorf("read response from %s: %w", address, errors.Join(ctx.Err(), err))
	}
	if resp.Error != "" {
		return resp, fmt.Errorf("node %s: %s", address, resp.Error)
	}
	return resp, nil
}

func (t *peerTransport) dial(ctx context.Context, address, kind string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	conn, err := t.connect(ctx, address)
	if err != nil {
		return nil, fmt.Errorf("connect to node %s: %w", address, err)
	}
	if _, err := fmt.Fprintf(conn, "%s %-*s\n", kind, clusterIDSize, t.cluster.Load()); err != nil {
		conn.Close()
		return nil, fmt.Errorf("send handshake to node %s: %w", address, err)
	}
	return conn, nil
}

// connect opens a connection, and completes the TLS handshake if TLS is enabled.
func (t *peerTransport) connect(ctx context.Context, address string) (net.Conn, error) {
	dial := t.config.Dial
	if dial == nil {
		dial = (&net.Dialer{LocalAddr: t.localAddr()}).DialContext
	}
	if !t.config.usesTLS() {
		return dial(ctx, "tcp", address)
	}
	config, err := t.config.TLS.Config()
	if err != nil {
		return nil, err
	}
	if config.ServerName, _, err = net.SplitHostPort(address); err != nil {
		return nil, err
	}
	conn, err := dial(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	secured := tls.Client(conn, config)
	if err := secured.HandshakeContext(ctx); err != nil {
		conn.Close()
		return nil, err
	}
	return secured, nil
}

// localAddr returns the source address for connections to other nodes: the listen address, if
// that is a specific one. Firewalls between nodes then need only one address per node.
func (t *peerTransport) localAddr() net.Addr {
	if a, ok := t.listener.Addr().(*net.TCPAddr); ok && !a.IP.IsUnspecified() {
		return &net.TCPAddr{IP: a.IP, Zone: a.Zone}
	}
	return nil
}

// logUnlessClosed logs for raft's transport, whose goroutines may outlive Close.
func (t *peerTransport) logUnlessClosed(ctx context.Context, level slog.Level, message string, args ...any) {
	t.logMu.Lock()
	defer t.logMu.Unlock()
	if t.ctx.Err() == nil {
		t.config.Log.Log(ctx, level, message, args...)
	}
}

// Dial, Accept, Close and Addr implement raft.StreamLayer.

func (t *peerTransport) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(t.ctx, timeout)
	defer cancel()
	conn, err := t.dial(ctx, string(address), raftProtocol)
	if err != nil {
		return nil, err
	}
	return &slowLinkConn{Conn: t.track(conn)}, nil
}

func (t *peerTransport) Accept() (net.Conn, error) {
	if wait := time.Until(t.acceptAfter); wait > 0 {
		select {
		case <-time.After(wait):
		case <-t.ctx.Done():
		}
	}
	select {
	case conn := <-t.raftConns:
		return conn, nil
	case <-t.ctx.Done():
		return nil, net.ErrClosed
	}
}

func (t *peerTransport) Close() error {
	t.logMu.Lock()
	t.cancel()
	t.logMu.Unlock()
	err := t.listener.Close()
	if errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}

func (t *peerTransport) Addr() net.Addr { return advertisedAddr(t.config.Advertise) }

type advertisedAddr string

func (advertisedAddr) Network() string  { return "tcp" }
func (a advertisedAddr) String() string { return string(a) }
