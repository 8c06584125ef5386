package master

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"sync"
	"time"

	"github.com/dewarhq/dewar/internal/minimesos/link"
	"github.com/dewarhq/dewar/internal/minimesos/master/machine"
	"github.com/dewarhq/dewar/internal/minimesos/wire"
)

// Config configures a master. The zero value of each field means Mesos' default.
type Config struct {
	// Server is the server that it uses, on which faults can be injected; nil means a new
	// one on a free port.
	Server *wire.Server

	PingTimeout        time.Duration // default 15 s
	MaxPingTimeouts    int           // after this many missed pings an agent is unreachable; default 5
	AllocationInterval time.Duration // default 1 s
	Heartbeat          time.Duration // default 15 s

	// Principal and Secret are required from all clients, as with
	// --authenticate_http_frameworks and similar flags; "" means no authentication.
	Principal, Secret string

	// Registry is a file that keeps the state for the next master; "" means none.
	Registry string
	// Recovery is how long it answers 503 after the start, like a master that has not
	// read its registry yet.
	Recovery time.Duration

	Log func(format string, args ...any) // logs the messages of the master; may be nil
}

// Master is a running master.
type Master struct {
	config Config
	server *wire.Server
	own    bool // whether Close also closes the server
	ready  time.Time

	asks    chan ask
	heard   chan heard
	over    chan struct{} // closed when the master is to end
	once    sync.Once
	running sync.WaitGroup // the loop, and a goroutine for each agent's connection
	gate    sync.Mutex     // locked while a connection is added or over is closed, so that none is added after that
	err     error          // of the loop; valid when running is done
}

// Start starts a master.
func Start(c Config) (*Master, error) {
	c.PingTimeout = cmp.Or(c.PingTimeout, 15*time.Second)
	c.MaxPingTimeouts = cmp.Or(c.MaxPingTimeouts, 5)
	c.AllocationInterval = cmp.Or(c.AllocationInterval, time.Second)
	c.Heartbeat = cmp.Or(c.Heartbeat, 15*time.Second)
	registry, err := readRegistry(c.Registry)
	if err != nil {
		return nil, err
	}
	m := &Master{
		config: c, server: c.Server, ready: time.Now().Add(c.Recovery),
		asks: make(chan ask), heard: make(chan heard), over: make(chan struct{}),
	}
	if m.server == nil {
		if m.server, err = wire.Listen(0, ""); err != nil {
			return nil, fmt.Errorf("start a master: %w", err)
		}
		m.own = true
	}
	state := machine.New(time.Now(), machine.Config{
		ID: newID(), Port: m.server.Port,
		PingTimeout: c.PingTimeout, MaxPingTimeouts: c.MaxPingTimeouts,
		AllocationInterval: c.AllocationInterval, Heartbeat: c.Heartbeat,
	}, registry)
	if err := m.server.Serve(m.handler()); err != nil {
		m.letGo()
		return nil, fmt.Errorf("start a master: %w", err)
	}
	m.running.Go(func() {
		m.err = newLoop(m, state).run()
		m.end()
	})
	return m, nil
}

// Addr returns its host:port.
func (m *Master) Addr() string { return m.server.Address() }

// Done is closed when the master has ended or is about to end.
func (m *Master) Done() <-chan struct{} { return m.over }

// Connect accepts a connection on which an agent registers. The master closes it when it
// removes the agent or ends. An agent that still runs then connects again. The new
// connection replaces the old one.
func (m *Master) Connect(end *link.Conn) {
	m.gate.Lock()
	defer m.gate.Unlock()
	select {
	case <-m.over:
		end.Close()
		return
	default:
	}
	m.running.Go(func() {
		defer end.Close()
		in := heard{end: end, opened: true}
		for {
			select {
			case m.heard <- in:
			case <-m.over:
				return
			}
			if in.closed {
				return
			}
			select {
			case <-end.Ready():
			case <-m.over:
				return
			}
			messages, ok := end.Take()
			in = heard{end: end, messages: messages, closed: !ok}
		}
	})
}

// Close ends the master as a crash would: all connections are closed at once. It returns
// when everything has ended. The error says why the master had ended before, if it had;
// for example, because it could not write its registry.
func (m *Master) Close() error {
	m.end()
	m.running.Wait()
	m.letGo()
	return m.err
}

func (m *Master) end() {
	m.once.Do(func() {
		m.gate.Lock()
		defer m.gate.Unlock()
		close(m.over)
	})
}

func (m *Master) letGo() {
	m.server.Stop()
	if m.own {
		m.own = false
		m.server.Close()
	}
}

// newID returns a random UUID.
func newID() string {
	var b [16]byte
	rand.Read(b[:]) // never fails
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}
