package remote

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net"
	"net/http"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/mtls"
)

const path = "/v1/logs"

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
	paths.HandleFunc("POST "+path, func(w http.ResponseWriter, r *http.Request) {
		var q Query
		if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 64<<10)).Decode(&q); err != nil {
			http.Error(w, "read the query: "+err.Error(), http.StatusBadRequest)
			return
		}
		found, err := Read(r.Context(), mesos, q)
		if err != nil {
			http.Error(w, err.Error(), http.StatusUnprocessableEntity)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(found) // it fails if the client has gone
	})
	server := &http.Server{Handler: paths, ReadTimeout: 10 * time.Second, WriteTimeout: 30 * time.Second, IdleTimeout: 2 * idle, ErrorLog: said}
	defer context.AfterFunc(ctx, func() { _ = server.Close() })() // Serve has the error
	if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve logs: %w", err)
	}
	return nil
}
