package daemon

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"sync"

	systemd "github.com/coreos/go-systemd/v22/daemon"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/prometheus/common/expfmt"

	"github.com/dewarhq/dewar/internal/logging"
	"github.com/dewarhq/dewar/internal/mtls"
	"github.com/dewarhq/dewar/observer/access"
	"github.com/dewarhq/dewar/observer/metrics"
	pages "github.com/dewarhq/dewar/observer/web"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/web"
)

// serve serves HTTP requests until ctx is done. certificates may be nil.
func serve(ctx context.Context, address string, locations taskdir.Locations, certificates *mtls.Loader, logger *slog.Logger) error {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return fmt.Errorf("serve: %w", err)
	}
	logger.Info(fmt.Sprintf("serving the tasks in %s at http://%s/metrics", locations, l.Addr()))
	const maxConcurrentScrapes = 4 // each request reads all journals
	mux := http.NewServeMux()
	var workers sync.WaitGroup
	defer workers.Wait() // the token server removes its socket when it stops
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	key, err := startTokenServer(ctx, &workers, l.Addr().(*net.TCPAddr), logger)
	if err != nil {
		logger.Warn("signing in to the web UI is unavailable: " + err.Error()) // the metrics are more important
	}
	site, err := pages.New(ctx, locations, key)
	if err != nil {
		return fmt.Errorf("serve: %w", err)
	}
	mux.Handle("/", site)
	workers.Go(func() { site.Sample(ctx, logger) })
	// Unlike the site, /health and /metrics accept any Host, because proxies and Prometheus use their own names.
	mux.HandleFunc("GET /health", func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "ok\n") })
	errorLog := logging.NewErrorLog(logger)
	gatherer := metrics.WithCertificates(metrics.NewHost(locations), certificates)
	mux.Handle("GET /metrics", promhttp.HandlerFor(gatherer, promhttp.HandlerOpts{
		ErrorLog: errorLog, ErrorHandling: promhttp.ContinueOnError, MaxRequestsInFlight: maxConcurrentScrapes,
	}))
	if _, err := systemd.SdNotify(true, systemd.SdNotifyReady); err != nil {
		return fmt.Errorf("notify systemd: %w", err)
	}
	if err := web.Serve(ctx, web.NewServer(mux, errorLog), l, web.ShutdownTimeout); err != nil {
		return fmt.Errorf("serve: %w", err)
	}
	return nil
}

// startTokenServer issues tokens to the users of this host in the background, until ctx is
// done. It returns the key that signs them.
func startTokenServer(ctx context.Context, workers *sync.WaitGroup, addr *net.TCPAddr, logger *slog.Logger) (access.Key, error) {
	host, err := access.Loopback(addr)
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
	l, err := access.Listen(dir, addr.Port)
	if err != nil {
		return nil, err
	}
	workers.Go(func() { key.Serve(ctx, l, host, func(err error) { logger.Warn(err.Error()) }) })
	return key, nil
}

// printMetrics writes the metrics. If some cannot be read, it writes the others and returns
// an error.
func printMetrics(w io.Writer, locations taskdir.Locations) error {
	families, gatherErr := metrics.NewHost(locations).Gather()
	for _, f := range families {
		if _, err := expfmt.MetricFamilyToText(w, f); err != nil {
			return fmt.Errorf("print metrics: %w", err)
		}
	}
	return gatherErr
}
