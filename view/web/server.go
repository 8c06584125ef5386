package web

import (
	"context"
	"errors"
	"log"
	"net"
	"net/http"
	"time"
)

// ShutdownTimeout is the usual grace period for Serve.
const ShutdownTimeout = 5 * time.Second

// NewServer returns a server with the timeouts that all daemons use. It has no write timeout,
// because event streams and downloads set their own deadlines.
func NewServer(handler http.Handler, errorLog *log.Logger) *http.Server {
	return &http.Server{
		Handler:           handler,
		ReadHeaderTimeout: 10 * time.Second,
		IdleTimeout:       2 * time.Minute, // longer than Prometheus' default scrape interval
		ErrorLog:          errorLog,
	}
}

// Serve serves on l until ctx is done, with TLS if server.TLSConfig is set. It then waits up to
// grace for active requests, and aborts those that remain, such as the download of a large log.
// It closes l, and returns nil after a shutdown.
func Serve(ctx context.Context, server *http.Server, l net.Listener, grace time.Duration) error {
	stopped := make(chan error, 1)
	stop := context.AfterFunc(ctx, func() { stopped <- shutdown(server, grace) })
	defer stop()
	var err error
	if server.TLSConfig != nil {
		err = server.ServeTLS(l, "", "")
	} else {
		err = server.Serve(l)
	}
	if !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return <-stopped
}

func shutdown(server *http.Server, grace time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), grace)
	defer cancel()
	err := server.Shutdown(ctx)
	if errors.Is(err, context.DeadlineExceeded) {
		return server.Close()
	}
	return err
}
