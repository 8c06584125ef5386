package remote

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/internal/mtls"
)

const (
	idleTimeout     = 30 * time.Second
	maxIdleConns    = 4
	maxResponseSize = 8 * maxLines * maxLineSize // JSON escapes take up to six bytes per byte
)

// Client queries the observers on agents. It does not follow redirects or use a proxy.
type Client struct {
	address   string
	transport *http.Transport
}

// NewClient returns a client for observers at address (HOST:PORT), in which {host} is replaced
// by the agent's host name.
func NewClient(address string, certificates *mtls.Loader) *Client {
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		config, err := certificates.Config()
		if err != nil {
			return nil, err
		}
		return (&tls.Dialer{NetDialer: &net.Dialer{Timeout: searchTimeout}, Config: config}).DialContext(ctx, network, address)
	}
	return &Client{address, &http.Transport{DialTLSContext: dial, IdleConnTimeout: idleTimeout, MaxIdleConnsPerHost: maxIdleConns}}
}

// Read sends a query to the observer on host.
func (c *Client) Read(ctx context.Context, host string, q Query) (*Log, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*searchTimeout)
	defer cancel()
	log := &Log{}
	if err := c.post(ctx, host, readPath, q, decodeInto(log)); err != nil {
		return nil, err
	}
	log.Lines = log.Lines[:min(len(log.Lines), 2*maxLines)]
	return log, nil
}

// Copy streams a whole log from the observer on host. Only ctx limits its duration.
func (c *Client) Copy(ctx context.Context, w io.Writer, host string, q Query) error {
	return c.post(ctx, host, copyPath, q, func(r io.Reader) error {
		_, err := io.Copy(w, r)
		return err
	})
}

// decodeInto returns a function that decodes a JSON response into v.
func decodeInto(v any) func(io.Reader) error {
	return func(r io.Reader) error {
		data, err := io.ReadAll(io.LimitReader(r, maxResponseSize)) // to the end, so that the connection is reused
		if err != nil {
			return err
		}
		return json.Unmarshal(data, v)
	}
}

// post sends request as JSON to the observer on host, and passes the body of the response to read.
func (c *Client) post(ctx context.Context, host, path string, request any, read func(io.Reader) error) error {
	body, err := json.Marshal(request)
	if err != nil {
		return err
	}
	u := url.URL{Scheme: "https", Host: strings.ReplaceAll(c.address, "{host}", host), Path: path}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, u.String(), bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header["Idempotency-Key"] = nil // the transport may retry if the observer has closed an idle connection
	resp, err := c.transport.RoundTrip(req)
	if err != nil {
		return fmt.Errorf("connect to the observer at %s: %w; %s", u.Host, err, connectAdvice(ctx, err))
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		message, _ := io.ReadAll(io.LimitReader(resp.Body, 1<<10)) // use whatever was received
		return fmt.Errorf("observer at %s: %s", u.Host, bytes.TrimSpace(message))
	}
	if err := read(resp.Body); err != nil {
		return fmt.Errorf("read response from the observer at %s: %w", u.Host, err)
	}
	return nil
}

// connectAdvice returns what to do after a request has got no response. The observer's setup is
// suspect only if its host has reacted.
func connectAdvice(ctx context.Context, err error) string {
	op, isNetwork := errors.AsType[*net.OpError](err)
	unreachable := isNetwork && op.Op == "dial" && !errors.Is(err, syscall.ECONNREFUSED)
	if unreachable || ctx.Err() != nil {
		return "check that the host is up, and that no firewall blocks this port"
	}
	return "run dewar-observer on that host with --logs-listen and this cluster's --logs-cert and --logs-ca-file"
}

// Local is like Client, for agents on this host. Its value is their work directory, in which
// {host} is replaced by the agent's host name.
type Local string

// Read executes a query.
func (l Local) Read(ctx context.Context, host string, q Query) (*Log, error) {
	return Read(ctx, l.workDir(host), q)
}

// Copy writes a whole log.
func (l Local) Copy(ctx context.Context, w io.Writer, host string, q Query) error {
	return Copy(ctx, w, l.workDir(host), q)
}

func (l Local) workDir(host string) string { return strings.ReplaceAll(string(l), "{host}", host) }
