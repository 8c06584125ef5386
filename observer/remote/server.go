package remote

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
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

// Listen listens for clients with a certificate signed by the CA. It rejects a server
// certificate that is also valid for clients, because with its key an agent could read the logs
// of all other agents and join the scheduler.
func Listen(address string, files mtls.Files) (net.Listener, error) {
	config, err := files.Config()
	if err != nil {
		return nil, err
	}
	if !slices.Equal(config.Certificates[0].Leaf.ExtKeyUsage, []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}) {
		return nil, fmt.Errorf("certificate %s would let this host impersonate a scheduler; use one with only extendedKeyUsage=serverAuth", files.Cert)
	}
	return tls.Listen("tcp", address, &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return files.Config() }})
}

// Serve serves queries about the tasks in a Mesos agent's work directory until ctx is done.
func Serve(ctx context.Context, l net.Listener, workDir string, logger *log.Logger) error {
	mux := http.NewServeMux()
	mux.Handle("POST "+readPath, jsonHandler(func(ctx context.Context, w http.ResponseWriter, q Query) error {
		found, err := Read(ctx, workDir, q)
		if err == nil {
			w.Header().Set("Content-Type", "application/json")
			_ = json.NewEncoder(w).Encode(found) // fails only if the client has disconnected
		}
		return err
	}))
	mux.Handle("POST "+copyPath, jsonHandler(func(ctx context.Context, w http.ResponseWriter, q Query) error {
		return web.Download(w, "log", func(to io.Writer) error { return Copy(ctx, to, workDir, q) })
	}))
	mux.Handle("POST "+chunkPath, chunkHandler(workDir))
	mux.Handle("POST "+usagePath, usageHandler(workDir))
	mux.Handle("POST "+volumesPath, volumesHandler(workDir))
	server := &http.Server{Handler: mux, ReadTimeout: 10 * time.Second, WriteTimeout: 30 * time.Second, IdleTimeout: 2 * idleTimeout, ErrorLog: logger}
	if err := web.Serve(ctx, server, l, 0); err != nil {
		return fmt.Errorf("serve logs: %w", err)
	}
	return nil
}

// jsonHandler returns a handler that decodes the request body and passes it to serve.
func jsonHandler[T any](serve func(context.Context, http.ResponseWriter, T) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var q T
		if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 1<<20)).Decode(&q); err != nil {
			http.Error(w, "invalid query: "+err.Error(), http.StatusBadRequest)
		} else if err := serve(r.Context(), w, q); err != nil {
			http.Error(w, err.Error(), http.StatusUnprocessableEntity)
		}
	}
}
