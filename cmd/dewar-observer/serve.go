package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"sync"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/prometheus/common/expfmt"

	"github.com/dewarhq/dewar/observer"
	"github.com/dewarhq/dewar/observer/access"
	"github.com/dewarhq/dewar/observer/metrics"
	"github.com/dewarhq/dewar/observer/pages"
)

func registry(places observer.Places) *prometheus.Registry {
	r := prometheus.NewRegistry()
	r.MustRegister(metrics.NewHost(places))
	return r
}

// serve answers requests until ctx is done.
func serve(ctx context.Context, address string, places observer.Places) error {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return fmt.Errorf("serve: %w", err)
	}
	said := log.New(os.Stderr, "dewar-observer: ", 0)
	said.Printf("serves the tasks of %s at http://%s/metrics", places, l.Addr())
	const atOnce = 4 // each request reads all journals
	paths := http.NewServeMux()
	var giving sync.WaitGroup
	defer giving.Wait() // it removes its socket at the end
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	key, err := giveTokens(ctx, &giving, l.Addr().(*net.TCPAddr), said)
	if err != nil {
		said.Printf("nobody can sign in to the pages: %v", err) // the metrics are more important
	}
	site, err := pages.New(ctx, places, key)
	if err != nil {
		return fmt.Errorf("serve: %w", err)
	}
	paths.Handle("/", site)
	giving.Go(func() { site.Sample(ctx, said) })
	paths.HandleFunc("GET /health", func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "ok\n") })
	paths.Handle("GET /metrics", promhttp.HandlerFor(registry(places), promhttp.HandlerOpts{
		ErrorLog: said, ErrorHandling: promhttp.ContinueOnError, MaxRequestsInFlight: atOnce,
	}))
	if _, err := daemon.SdNotify(true, daemon.SdNotifyReady); err != nil {
		return fmt.Errorf("tell systemd that we are ready: %w", err)
	}
	server := &http.Server{Handler: paths, ReadHeaderTimeout: 10 * time.Second, ErrorLog: said}
	ended := make(chan error, 1)
	stop := context.AfterFunc(ctx, func() {
		patience, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		ended <- server.Shutdown(patience)
	})
	defer stop()
	if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve: %w", err)
	}
	return <-ended
}

// giveTokens begins to give out tokens to the users of this machine, until ctx is done, and returns
// the key that signs them.
func giveTokens(ctx context.Context, giving *sync.WaitGroup, at *net.TCPAddr, said *log.Logger) (access.Key, error) {
	host, err := access.Loopback(at)
	if err != nil {
		return nil, err
	}
	dir, err := access.Dir(os.Geteuid(), os.Getenv)
	if err != nil {
		return nil, err
	}
	key, err := access.OpenKey(dir)
	if err != nil {
		return nil, err
	}
	l, err := access.Listen(dir, at.Port)
	if err != nil {
		return nil, err
	}
	giving.Go(func() { key.Serve(ctx, l, host, func(err error) { said.Print(err) }) })
	return key, nil
}

// print writes the metrics. If some cannot be read, it writes the others and returns
// an error.
func print(to io.Writer, places observer.Places) error {
	families, wrong := registry(places).Gather()
	for _, f := range families {
		if _, err := expfmt.MetricFamilyToText(to, f); err != nil {
			return fmt.Errorf("print metrics: %w", err)
		}
	}
	return wrong
}
