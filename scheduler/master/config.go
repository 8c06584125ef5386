package master

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/logging"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/mesos/mesosapi"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/task"
)

// Config specifies the master's address, how the framework registers, and how agents start
// executors.
type Config struct {
	Masters string       // host:port, several separated by commas; or zk://[user:password@]host:port,…/path
	Secure  bool         // use https
	TLS     mesosapi.TLS // used if Secure

	// Dial connects to masters. If it is nil, the operating system's network is used.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)

	Principal, Secret string // credentials for the master; empty disables authentication

	Name            string        // name of the framework; default "dewar"
	User            string        // the user that executors run as; default "root"
	Roles           []string      // Mesos roles whose resources are used; default "*"
	Hostname        string        // of this node, shown in Mesos' web interface
	WebURL          string        // likewise; may be empty
	FailoverTimeout time.Duration // how long the master keeps our tasks after we disconnect; default 21 days

	Executor Executor

	Log   *slog.Logger       // may be nil
	Crash func(point string) // called before and after each call, for tests; may be nil
}

// Executor specifies how agents run tasks; see docs/reference/executor-protocol.md.
type Executor struct {
	Shim, Program string            // paths on every agent; default to the packaged locations
	Arguments     []string          // of Program, without its name
	Environment   map[string]string // added to the environment of every task
	Overhead      place.Resources   // of the executor itself, as in place.Config; default place.DefaultOverhead
}

func (c Config) withDefaults() (Config, error) {
	c.Name = cmp.Or(c.Name, "dewar")
	c.User = cmp.Or(c.User, "root")
	if len(c.Roles) == 0 {
		c.Roles = []string{"*"}
	}
	c.FailoverTimeout = cmp.Or(c.FailoverTimeout, 21*24*time.Hour)
	c.Executor.Shim = cmp.Or(c.Executor.Shim, "/usr/libexec/dewar/dewar-shim")
	c.Executor.Program = cmp.Or(c.Executor.Program, "/usr/bin/dewar-executor")
	if c.Executor.Overhead == (place.Resources{}) {
		c.Executor.Overhead = place.DefaultOverhead
	}
	c.Log = logging.OrDiscard(c.Log)
	if c.Crash == nil {
		c.Crash = func(string) {}
	}
	var errs []error
	if c.Secret != "" && c.Principal == "" {
		errs = append(errs, errors.New("a secret for the master requires a principal"))
	}
	for _, role := range c.Roles {
		if slices.Contains(strings.Split(role, "/"), "") || strings.ContainsAny(role, " \t\n") {
			errs = append(errs, fmt.Errorf("invalid Mesos role %s", task.Quote(role)))
		}
	}
	return c, errors.Join(errs...)
}

// normalizeAddress returns the address as host:port. The default port is 5050.
func normalizeAddress(address string) (string, error) {
	given := address
	if _, _, err := net.SplitHostPort(address); err != nil {
		address = net.JoinHostPort(strings.Trim(address, "[]"), "5050")
	}
	if host, port, err := net.SplitHostPort(address); err != nil || host == "" || port == "" || strings.ContainsAny(address, "/ @") {
		return "", fmt.Errorf("invalid master address %s: expected HOST:PORT", task.Quote(text.RedactURL(given)))
	}
	return address, nil
}
