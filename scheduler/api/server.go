package api

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"os"
	"runtime"

	"github.com/dewarhq/dewar/internal/logging"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/view/web"
)

// Server serves the API. Listen opens its socket, and Serve handles requests.
type Server struct {
	http     *http.Server
	listener net.Listener
	handler  *handler
}

// Listen validates c and opens the listening socket. The error lists all problems in c.
func Listen(svc *service.Service, c Config) (*Server, error) {
	c = c.withDefaults()
	if err := c.Validate(svc.RequiresTokens()); err != nil {
		return nil, err
	}
	h, err := newHandler(svc, c)
	if err != nil {
		return nil, err
	}
	server := web.NewServer(h, logging.NewErrorLog(c.Log))
	server.ConnContext = withSocket
	server.MaxHeaderBytes = maxHeaderSize
	server.HTTP2 = &http.HTTP2Config{WriteByteTimeout: stallTimeout} // a stream's deadline does not end a write to a full socket
	server.RegisterOnShutdown(h.cancelStreams)
	if c.TLS != nil {
		if _, err := c.TLS.Certificate(); err != nil {
			return nil, err
		}
		server.TLSConfig = &tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return c.TLS.Certificate() }}
	}
	if c.Listener == nil {
		if c.Listener, err = net.Listen("tcp", c.Listen); err != nil {
			return nil, fmt.Errorf("serve the API: %w", err)
		}
	}
	return &Server{http: server, listener: c.Listener, handler: h}, nil
}

// RaiseMaxProcs sets GOMAXPROCS to at least four, unless the environment sets it. Call it from
// main. On a host with two CPUs, the scheduling loop and the log can keep both busy. Go then
// polls the network only every 10 ms, and a request waits that long again. With more threads,
// the kernel prefers the one that has just woken up.
func RaiseMaxProcs() {
	const threads = 4
	if os.Getenv("GOMAXPROCS") == "" && runtime.GOMAXPROCS(0) < threads {
		runtime.GOMAXPROCS(threads)
	}
}

// URL returns the base URL of the API.
func (s *Server) URL() string {
	if s.handler.config.TLS != nil {
		return "https://" + s.listener.Addr().String()
	}
	return "http://" + s.listener.Addr().String()
}

// Serve handles requests until ctx is done. It then closes event streams immediately and waits
// up to web.ShutdownTimeout for other requests.
func (s *Server) Serve(ctx context.Context) error {
	if err := web.Serve(ctx, s.http, s.listener, web.ShutdownTimeout); err != nil {
		return fmt.Errorf("serve the API: %w", err)
	}
	return nil
}
