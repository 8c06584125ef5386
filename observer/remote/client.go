package remote

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/mtls"
)

const (
	idle          = 30 * time.Second            // for how long a connection is kept
	longestAnswer = 8 * mostLines * longestLine // JSON has up to six bytes for one
)

// Client asks the observers of agents. It follows no redirects, and uses no proxy.
type Client struct {
	address   string
	transport *http.Transport
}

// NewClient returns a client for observers at HOST:PORT, in which {host} stands for an agent's.
func NewClient(address string, files mtls.Files) *Client {
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		config, err := files.Config()
		if err != nil {
			return nil, err
		}
		return (&tls.Dialer{NetDialer: &net.Dialer{Timeout: patience}, Config: config}).DialContext(ctx, network, address)
	}
	return &Client{address, &http.Transport{DialTLSContext: dial, IdleConnTimeout: idle}}
}

// Read has the observer of a host answer a query.
func (c *Client) Read(ctx context.Context, host string, q Query) (*Log, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*patience)
	defer cancel()
	log := &Log{}
	if err := c.ask(ctx, host, readPath, q, func(r io.Reader) error { return json.NewDecoder(io.LimitReader(r, longestAnswer)).Decode(log) }); err != nil {
		return nil, err
	}
	log.Lines = log.Lines[:min(len(log.Lines), 2*mostLines)]
	return log, nil
}

// Copy has the observer of a host send a whole log. Only ctx limits how long that takes.
func (c *Client) Copy(ctx context.Context, to io.Writer, host string, q Query) error {
	return c.ask(ctx, host, copyPath, q, func(r io.Reader) error {
		_, err := io.Copy(to, r)
		return err
	})
}

func (c *Client) ask(ctx context.Context, host, path string, q Query, read func(io.Reader) error) error {
	body, err := json.Marshal(q)
	if err != nil {
		return err
	}
	at := url.URL{Scheme: "https", Host: strings.ReplaceAll(c.address, "{host}", host), Path: path}
	r, err := http.NewRequestWithContext(ctx, "POST", at.String(), bytes.NewReader(body))
	if err != nil {
		return err
	}
	answer, err := c.transport.RoundTrip(r)
	if err != nil {
		return fmt.Errorf("ask the observer at %s: %w; dewar-observer has to run there with --logs-listen, and with --logs-cert and --logs-authority of this cluster", at.Host, err)
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		said, _ := io.ReadAll(io.LimitReader(answer.Body, 1<<10)) // as much as has come
		return fmt.Errorf("the observer at %s says: %s", at.Host, bytes.TrimSpace(said))
	}
	if err := read(answer.Body); err != nil {
		return fmt.Errorf("read the answer of the observer at %s: %w", at.Host, err)
	}
	return nil
}

// Local does what a Client does for agents on this machine. It is their work directory, in which {host}
// stands for an agent's.
type Local string

// Read answers a query.
func (l Local) Read(ctx context.Context, host string, q Query) (*Log, error) {
	return Read(ctx, l.of(host), q)
}

// Copy writes a whole log.
func (l Local) Copy(ctx context.Context, to io.Writer, host string, q Query) error {
	return Copy(ctx, to, l.of(host), q)
}

func (l Local) of(host string) string { return strings.ReplaceAll(string(l), "{host}", host) }
