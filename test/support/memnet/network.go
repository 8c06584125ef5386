// Package memnet is an in-memory network for tests that run under testing/synctest, where real
// sockets would stop the clock.
//
// Hosts are the names before the colon of an address. Connections behave like TCP with unlimited
// buffers: data arrives in order, and a partition holds it back until the partition heals or the
// connection is reset. Nothing reaches the operating system's network.
package memnet

import (
	"context"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"time"
)

// Network connects hosts. The zero value has no latency and no faults.
type Network struct {
	mu        sync.Mutex
	listeners map[string]*listener
	streams   map[*stream]bool
	rules     []*rule
}

// rule delays or blocks the traffic between two hosts. An empty b matches every host.
type rule struct {
	a, b   string
	delay  time.Duration
	healed chan struct{} // not nil for a partition
}

// Delay adds latency in both directions between a and b, or between a and all hosts if b is empty.
func (n *Network) Delay(a, b string, d time.Duration) (heal func()) {
	return n.add(&rule{a: a, b: b, delay: d})
}

// Partition blocks both directions between a and b, or between a and all hosts if b is empty.
func (n *Network) Partition(a, b string) (heal func()) {
	return n.add(&rule{a: a, b: b, healed: make(chan struct{})})
}

func (n *Network) add(r *rule) (heal func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.rules = append(n.rules, r)
	return sync.OnceFunc(func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.rules = slices.DeleteFunc(n.rules, func(other *rule) bool { return other == r })
		if r.healed != nil {
			close(r.healed)
		}
		for s := range n.streams {
			s.changed.Broadcast()
		}
	})
}

// Reset breaks the connections between a and b, or all of a's if b is empty. Data in flight is lost.
func (n *Network) Reset(a, b string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	selector := rule{a: a, b: b}
	maps.DeleteFunc(n.streams, func(s *stream, _ bool) bool {
		if selector.matches(s.from, s.to) {
			s.abort(syscall.ECONNRESET)
		}
		return s.err != nil
	})
}

func (r *rule) matches(x, y string) bool {
	return (r.a == x && (r.b == "" || r.b == y)) || (r.a == y && (r.b == "" || r.b == x))
}

// route returns the latency between two hosts and, if they are partitioned, a channel that is closed
// when that may have changed. The caller holds n.mu.
func (n *Network) route(from, to string) (latency time.Duration, blocked <-chan struct{}) {
	for _, r := range n.rules {
		if !r.matches(from, to) {
			continue
		}
		latency += r.delay
		if r.healed != nil {
			blocked = r.healed
		}
	}
	return latency, blocked
}

// Host returns the network as a host sees it.
func (n *Network) Host(name string) Host { return Host{n, name} }

// Host is one host's access to a Network.
type Host struct {
	network *Network
	name    string
}

// Listen accepts the connections to an address.
func (h Host) Listen(address string) (net.Listener, error) {
	n := h.network
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.listeners[address] != nil {
		return nil, &net.OpError{Op: "listen", Net: "tcp", Addr: addr(address), Err: syscall.EADDRINUSE}
	}
	if n.listeners == nil {
		n.listeners = map[string]*listener{}
		n.streams = map[*stream]bool{}
	}
	l := &listener{network: n, address: address, changed: sync.NewCond(&n.mu)}
	n.listeners[address] = l
	return l, nil
}

// Dial connects to an address. It blocks during a partition.
func (h Host) Dial(ctx context.Context, _, address string) (net.Conn, error) {
	for {
		conn, blocked, err := h.tryDial(address)
		if blocked != nil {
			select {
			case <-blocked:
				continue
			case <-ctx.Done():
				err = ctx.Err()
			}
		}
		if err != nil {
			return nil, &net.OpError{Op: "dial", Net: "tcp", Addr: addr(address), Err: err}
		}
		return conn, nil
	}
}

func (h Host) tryDial(address string) (_ net.Conn, blocked <-chan struct{}, err error) {
	n := h.network
	peer, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, nil, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if _, blocked := n.route(h.name, peer); blocked != nil {
		return nil, blocked, nil
	}
	l := n.listeners[address]
	if l == nil {
		return nil, nil, syscall.ECONNREFUSED
	}
	up, down := n.newStream(h.name, peer), n.newStream(peer, h.name)
	local, remote := addr(h.name+":0"), addr(address)
	l.backlog = append(l.backlog, &conn{network: n, in: up, out: down, local: remote, remote: local})
	l.changed.Signal()
	return &conn{network: n, in: down, out: up, local: local, remote: remote}, nil, nil
}

// LookupNetIP resolves every host name to the loopback address.
func (Host) LookupNetIP(context.Context, string, string) ([]netip.Addr, error) {
	return []netip.Addr{netip.AddrFrom4([4]byte{127, 0, 0, 1})}, nil
}

type addr string

func (addr) Network() string  { return "tcp" }
func (a addr) String() string { return string(a) }

type listener struct {
	network *Network
	address string
	backlog []*conn
	changed *sync.Cond
}

func (l *listener) Addr() net.Addr { return addr(l.address) }

func (l *listener) isOpen() bool { return l.network.listeners[l.address] == l }

func (l *listener) Accept() (net.Conn, error) {
	l.network.mu.Lock()
	defer l.network.mu.Unlock()
	for l.isOpen() && len(l.backlog) == 0 {
		l.changed.Wait()
	}
	if !l.isOpen() {
		return nil, net.ErrClosed
	}
	c := l.backlog[0]
	l.backlog = l.backlog[1:]
	return c, nil
}

func (l *listener) Close() error {
	l.network.mu.Lock()
	defer l.network.mu.Unlock()
	if !l.isOpen() {
		return net.ErrClosed
	}
	delete(l.network.listeners, l.address)
	for _, c := range l.backlog {
		c.closeLocked()
	}
	l.changed.Broadcast()
	return nil
}
