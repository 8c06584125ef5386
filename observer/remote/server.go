package remote

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"time"

	"github.com/dewarhq/dewar/internal/mtls"
	"github.com/dewarhq/dewar/view/web"
)

const readPath, copyPath = "/v1/logs", "/v1/logs/text"

// NewLoader returns the loader for the certificates of an observer.
func NewLoader(files mtls.Files, log func(message string, isProblem bool)) *mtls.Loader {
	return &mtls.Loader{Files: files, Needs: mtls.Needs{ServerOnly: true}, Log: log}
}

// Listen listens for clients with a certificate signed by the CA. certificates is from NewLoader.
func Listen(address string, certificates *mtls.Loader) (net.Listener, error) {
	if _, err := certificates.Config(); err != nil {
		return nil, err
	}
	return tls.Listen("tcp", address, &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return certificates.Config() }})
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
	mux.Handle("POST "+whyPath, whyHandler(workDir))
	mux.Handle("POST "+quotationPath, quotationHandler(workDir))
	mux.Handle("POST "+overviewPath, overviewHandler(workDir))
	mux.Handle("POST "+secretsPath, secretsHandler(workDir))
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
