package api

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"

	"github.com/dewarhq/dewar/internal/logging"
	"github.com/dewarhq/dewar/internal/mtls"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/task"
)

// DefaultListen is the address at which clients look for a scheduler on the local host.
const DefaultListen = "127.0.0.1:8081"

// Config configures the API server.
type Config struct {
	Listen   string       // host:port; default DefaultListen
	TLS      *mtls.Loader // nil means plain HTTP
	Insecure bool         // allow non-loopback addresses without tokens or TLS

	Listener net.Listener // if set, it is used instead of a socket on Listen

	MaxBodySize task.Size // maximum size of a request's body; default 1 MB; backups may be larger

	// FormatJob formats a job as text for a browser. If it is nil, browsers get JSON.
	FormatJob func(*v1.JobStatus) string

	// Fallback serves requests outside the API. It is called whatever the visitor's role, and
	// may be nil.
	Fallback func(http.ResponseWriter, *http.Request, *Visitor)

	Log *slog.Logger // may be nil
}

func (c Config) withDefaults() Config {
	c.Listen = cmp.Or(c.Listen, DefaultListen)
	c.MaxBodySize = cmp.Or(c.MaxBodySize, defaultMaxBodySize)
	c.Log = logging.OrDiscard(c.Log)
	return c
}

// Validate returns the errors that Listen would find in c, except those in files. hasTokens reports
// whether the service has a token file.
func (c Config) Validate(hasTokens bool) error {
	c = c.withDefaults()
	var errs []error
	if _, _, err := net.SplitHostPort(c.Listen); err != nil {
		errs = append(errs, fmt.Errorf("invalid listen address: expected HOST:PORT: %w", err))
	}
	if c.TLS != nil && (c.TLS.Cert == "" || c.TLS.Key == "") {
		errs = append(errs, errors.New("TLS requires both a certificate and its key"))
	}
	if !c.Insecure && !mtls.IsLoopback(c.Listen) {
		if !hasTokens {
			errs = append(errs, fmt.Errorf("without tokens, the API is only for this host, but other hosts can reach %s; set --tokens, or make every client an admin with --insecure", c.Listen))
		}
		if c.TLS == nil {
			errs = append(errs, fmt.Errorf("without TLS, tokens are sent to %s in plain text; set --cert and --key, or allow this with --insecure", c.Listen))
		}
	}
	return errors.Join(errs...)
}
