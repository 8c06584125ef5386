package api

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/scheduler/store"
	"github.com/dewarhq/dewar/task"
)

// DefaultListen is the address where clients look for a scheduler on their own machine.
const DefaultListen = "127.0.0.1:8081"

// Config configures the API.
type Config struct {
	Store   *store.Store
	Version string // version of this program

	Listen   string // host:port; default DefaultListen
	Tokens   string // path of the token file; "" means that every client may do everything
	Cert     string // PEM file of the TLS certificate; it and Key are read for each new connection; "" means plain HTTP
	Key      string
	Insecure bool // allow other addresses than loopback without tokens or TLS

	Cluster   string    // name of this cluster; jobs for another one are rejected; "" accepts any name
	Instances int       // maximum number of instances of a job; default 4000
	Body      task.Size // maximum size of a request's body; default 1 MB; backups may be larger

	// Leader gives access to data that only the leading loop has. It is used only on the
	// leader.
	Leader Leader

	// Directory returns the path of a task's sandbox on its host; nil if unknown.
	Directory func(framework string, t *core.Task) string

	// Page formats a job as text for a browser. If it is nil, browsers get JSON.
	Page func(*v1.JobStatus) string

	// Pages answers requests outside of the API, for a visitor who may have any role; may be nil.
	Pages func(http.ResponseWriter, *http.Request, *Visitor)

	Log func(format string, args ...any) // may be nil
}

// Leader contains functions of the leading loop. Each may be nil.
type Leader struct {
	Session func() error                                            // nil if there is a session with the Mesos master
	Vetoes  func(context.Context, *core.Task) (place.Vetoes, error) // explains why a pending task has no place
	Offers  func(context.Context) ([]place.Offer, error)            // returns the offers that are held

	// Held says what tasks of a job wait for that are to be replaced and have to stay for now, by id.
	Held func(context.Context, core.Key) (map[string]string, error)
}

// mesos returns v1.Connected if there is a session with the Mesos master, and otherwise
// the reason. It returns "" if this node does not lead.
func (c *Config) mesos() string {
	if c.Leader.Session == nil {
		return ""
	}
	switch err := c.Leader.Session(); {
	case err == nil:
		return v1.Connected
	case errors.Is(err, store.ErrNotLeading):
		return ""
	default:
		return strings.ReplaceAll(err.Error(), "\n", "; ")
	}
}

// Check returns the errors that Listen would find in c, except those in files.
func (c Config) Check() error { return c.check() }

// check returns all errors in c, and sets the defaults.
func (c *Config) check() error {
	var wrong []error
	fail := func(format string, args ...any) { wrong = append(wrong, fmt.Errorf(format, args...)) }
	if c.Listen == "" {
		c.Listen = DefaultListen
	}
	if c.Instances == 0 {
		c.Instances = 4000
	}
	if c.Body == 0 {
		c.Body = 1e6
	}
	if c.Log == nil {
		c.Log = func(string, ...any) {}
	}
	if _, _, err := net.SplitHostPort(c.Listen); err != nil {
		fail("the address to listen at is host:port: %w", err)
	}
	if (c.Cert == "") != (c.Key == "") {
		fail("for TLS both a certificate and its key are needed")
	}
	if !c.Insecure && !loopback(c.Listen) {
		if c.Tokens == "" {
			fail("without tokens every client that reaches %s could change all jobs: set a file of tokens, or allow it (insecure)", c.Listen)
		}
		if c.Cert == "" {
			fail("without TLS the tokens can be read on the way to %s: set a certificate and its key, or allow it (insecure)", c.Listen)
		}
	}
	return errors.Join(wrong...)
}

func loopback(address string) bool {
	host, _, err := net.SplitHostPort(address)
	ip := net.ParseIP(host)
	return err == nil && (host == "localhost" || ip != nil && ip.IsLoopback())
}
