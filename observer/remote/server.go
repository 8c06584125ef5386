package remote

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/mtls"
	"github.com/dewarhq/dewar/internal/web"
)

const readPath, copyPath = "/v1/logs", "/v1/logs/text"

// Listen listens for clients with a certificate of the authority. It refuses a certificate of its own
// that would be one: with its key an agent could read the logs of all others, and join the scheduler.
func Listen(address string, files mtls.Files) (net.Listener, error) {
	config, err := files.Config()
	if err != nil {
		return nil, err
	}
	if !slices.Equal(config.Certificates[0].Leaf.ExtKeyUsage, []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}) {
		return nil, fmt.Errorf("with %s this machine could pass for a scheduler: sign a certificate with only extendedKeyUsage=serverAuth", files.Cert)
	}
	return tls.Listen("tcp", address, &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return files.Config() }})
}

// Serve answers queries about the tasks in the work directory of a Mesos agent, until ctx is done.
func Serve(ctx context.Context, l net.Listener, mesos string, said *log.Logger) error {
	paths := http.NewServeMux()
	paths.Handle("POST "+readPath, queried(func(ctx context.Context, w http.ResponseWriter, q Query) error {
		found, err := Read(ctx, mesos, q)
		if err == nil {
			w.Header().Set("Content-Type", "application/json")
			_ = json.NewEncoder(w).Encode(found) // it fails if the client has gone
		}
		return err
	}))
	paths.Handle("POST "+copyPath, queried(func(ctx context.Context, w http.ResponseWriter, q Query) error {
		return web.Download(w, "log", func(to io.Writer) error { return Copy(ctx, to, mesos, q) })
	}))
	server := &http.Server{Handler: paths, ReadTimeout: 10 * time.Second, WriteTimeout: 30 * time.Second, IdleTimeout: 2 * idle, ErrorLog: said}
	defer context.AfterFunc(ctx, func() { _ = server.Close() })() // Serve has the error
	if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve logs: %w", err)
	}
	return nil
}

// queried returns a handler for requests with a Query.
func queried(answer func(context.Context, http.ResponseWriter, Query) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var q Query
		if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 64<<10)).Decode(&q); err != nil {
			http.Error(w, "read the query: "+err.Error(), http.StatusBadRequest)
		} else if err := answer(r.Context(), w, q); err != nil {
			http.Error(w, err.Error(), http.StatusUnprocessableEntity)
		}
	}
}
