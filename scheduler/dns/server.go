package dns

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"strings"
	"time"

	"github.com/miekg/dns"
	"golang.org/x/sync/errgroup"

	"github.com/dewarhq/dewar/internal/logging"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
)

// DefaultDomain is the default of Config.Domain.
const DefaultDomain = "dewar.internal"

// A node whose state is older than maxAge responds after staleDelay, so that a client that queries
// all nodes hears from a current one first. It still responds, because there may be none.
const (
	maxAge     = time.Second // no other leader can be elected sooner
	staleDelay = 300 * time.Millisecond
)

// Source is the state of a node; see store.Store.
type Source interface {
	View(func(*fsm.State)) (cursor uint64)
	Ready() bool
	Age() time.Duration
}

// Config configures a Server.
type Config struct {
	Listen string       // host:port, for UDP and TCP
	Domain string       // default DefaultDomain
	Log    *slog.Logger // may be nil

	Listener net.Listener // if set, it is used instead of both sockets on Listen
	Resolver Resolver     // for the host names of agents; default net.DefaultResolver
}

// Resolver looks up host names; see net.Resolver.
type Resolver interface {
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
}

// Validate returns an error if the configuration is invalid. Listen may be empty.
func (c Config) Validate() error {
	var errs []error
	if _, port, err := net.SplitHostPort(c.Listen); c.Listen != "" && (err != nil || port == "") {
		errs = append(errs, fmt.Errorf("invalid --dns-listen %s: expected HOST:PORT (example: 127.0.0.1:8053)", task.Quote(c.Listen)))
	}
	domain := c.domain()
	_, valid := dns.IsDomainName(domain)
	if !valid || domain == "." || strings.ContainsFunc(domain, func(r rune) bool { return r != '.' && labelRune(r) != r }) {
		errs = append(errs, fmt.Errorf("invalid --dns-domain %s: expected a domain name (example: %s)", task.Quote(c.Domain), DefaultDomain))
	}
	return errors.Join(errs...)
}

func (c Config) domain() string { return dns.CanonicalName(cmp.Or(c.Domain, DefaultDomain)) }

// JobName returns the domain name of a job, or "" if DNS is disabled.
func (c Config) JobName(key fsm.Key) string {
	if c.Listen == "" {
		return ""
	}
	role, environment, name := key.Parts()
	return strings.Join([]string{Label(name), Label(environment), Label(role), strings.TrimSuffix(c.domain(), ".")}, ".")
}

// Server answers queries over UDP and TCP.
type Server struct {
	responder *responder
	udp       net.PacketConn
	tcp       net.Listener
}

// Listen opens the sockets of a server. The caller must call Serve, which closes them.
func Listen(source Source, c Config) (*Server, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	r := &responder{source: source, domain: c.domain(), hostname: nameServer()}
	log := logging.OrDiscard(c.Log)
	r.book = addressBook{resolver: cmp.Or[Resolver](c.Resolver, net.DefaultResolver), log: log, hosts: map[string]hostEntry{}}
	if c.Listener != nil {
		return &Server{responder: r, tcp: &listener{Listener: c.Listener, log: log}}, nil
	}
	tcp, err := net.Listen("tcp", c.Listen)
	if err != nil {
		return nil, fmt.Errorf("serve DNS: %w", err)
	}
	udp, err := net.ListenPacket("udp", tcp.Addr().String())
	if err != nil {
		return nil, errors.Join(fmt.Errorf("serve DNS: %w", err), tcp.Close())
	}
	return &Server{responder: r, udp: udp, tcp: &listener{Listener: tcp, log: log}}, nil
}

// nameServer returns the name of this host for SOA and NS records.
func nameServer() string {
	name, err := os.Hostname()
	if _, valid := dns.IsDomainName(name); err != nil || !valid {
		name = "localhost"
	}
	return dns.CanonicalName(name)
}

// Addr returns the address that the server listens on.
func (s *Server) Addr() string { return s.tcp.Addr().String() }

// Serve answers queries until ctx is done or a socket fails.
func (s *Server) Serve(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return s.responder.book.run(ctx, s.responder.source) })
	if s.udp != nil {
		group.Go(func() error {
			return run(ctx, &dns.Server{PacketConn: s.udp, Handler: s.handler(false), UDPSize: dns.DefaultMsgSize})
		})
	}
	group.Go(func() error {
		const unlimited = -1
		return run(ctx, &dns.Server{Listener: s.tcp, Handler: s.handler(true), MaxTCPQueries: unlimited})
	})
	return group.Wait()
}

func (s *Server) handler(overTCP bool) dns.HandlerFunc {
	return func(w dns.ResponseWriter, req *dns.Msg) {
		if len(req.Question) != 1 { // the header claimed a question that the message lacks
			_ = w.WriteMsg(new(dns.Msg).SetRcodeFormatError(req)) // the client retries
			return
		}
		if source := s.responder.source; !source.Ready() || source.Age() > maxAge {
			time.Sleep(staleDelay)
		}
		if err := w.WriteMsg(s.responder.respond(req, overTCP)); err != nil && overTCP {
			_ = w.Close() // part of the response may have been sent
		}
	}
}

// run runs a server until ctx is done.
func run(ctx context.Context, server *dns.Server) error {
	started, done := make(chan struct{}), make(chan error, 1)
	server.NotifyStartedFunc = func() { close(started) }
	go func() { done <- server.ActivateAndServe() }()
	select {
	case err := <-done:
		return fmt.Errorf("serve DNS: %w", err)
	case <-started: // Shutdown fails before this
	}
	select {
	case err := <-done:
		return fmt.Errorf("serve DNS: %w", err)
	case <-ctx.Done():
		return errors.Join(server.Shutdown(), <-done)
	}
}
