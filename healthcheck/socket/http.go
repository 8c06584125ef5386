package socket

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/healthcheck"
	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/internal/retryafter"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/task"
)

const (
	maxBody     = 10 << 10 // bytes of a body that are compared
	maxResponse = 1 << 20  // bytes of a response after which the rest is ignored
	maxHeader   = 16 << 10 // bytes of status lines and headers
)

type httpProber struct {
	*target
	check            *task.HTTPCheck
	tlsLoader        *tlsLoader
	request          []byte
	minFailingStatus int // lowest failing status, unless the check expects a specific one
}

func newHTTPProber(c *task.HTTPCheck, p ProcessContext) (*httpProber, error) {
	t, err := newTarget(c.Host, c.Port, c.Socket, p)
	if err != nil {
		return nil, err
	}
	prober := &httpProber{target: t, check: c, tlsLoader: newTLSLoader(c.TLS, t.name, "http/1.1", p), minFailingStatus: 400}
	prober.request, err = buildRequest(c, t.hostPort())
	return prober, err
}

// NewPost returns a Prober that posts JSON to a URL. Only a status below 300 is OK.
func NewPost(rawURL string, body []byte, p ProcessContext) (healthcheck.Prober, error) {
	u, err := url.Parse(rawURL)
	if err != nil {
		return nil, errors.New("invalid URL") // err quotes the URL, which is a secret
	}
	c := &task.HTTPCheck{
		Host: u.Hostname(), Port: task.Port(u.Port()), Endpoint: u.RequestURI(), Method: http.MethodPost,
		Headers: map[string]string{"Host": u.Host, "Content-Type": "application/json", "Content-Length": strconv.Itoa(len(body))},
	}
	port := "80"
	if u.Scheme == "https" {
		port, c.TLS = "443", &task.TLS{}
	}
	c.Port = cmp.Or(c.Port, task.Port(port))
	if u.User != nil {
		password, _ := u.User.Password()
		c.Headers["Authorization"] = "Basic " + base64.StdEncoding.EncodeToString([]byte(u.User.Username()+":"+password))
	}
	prober, err := newHTTPProber(c, p)
	if err != nil {
		return nil, err
	}
	prober.request, prober.minFailingStatus = append(prober.request, body...), 300
	return prober, nil
}

// buildRequest returns the serialized request. It rejects values with line breaks, which would
// inject headers.
func buildRequest(c *task.HTTPCheck, host string) ([]byte, error) {
	method, endpoint := c.Method, c.Endpoint
	if method == "" {
		method = http.MethodGet
	}
	if !strings.HasPrefix(endpoint, "/") {
		endpoint = "/" + endpoint
	}
	headers := map[string]string{"Host": host, "User-Agent": "dewar", "Accept": "*/*", "Connection": "close"}
	for name, value := range c.Headers {
		headers[http.CanonicalHeaderKey(name)] = value
	}
	if headers["Content-Length"] == "" && method != http.MethodGet && method != http.MethodHead {
		headers["Content-Length"] = "0"
	}
	var b bytes.Buffer
	fmt.Fprintf(&b, "%s %s HTTP/1.1\r\n", method, endpoint)
	for _, name := range slices.Sorted(maps.Keys(headers)) {
		fmt.Fprintf(&b, "%s: %s\r\n", name, headers[name])
	}
	lines := bytes.Count(b.Bytes(), []byte("\n"))
	b.WriteString("\r\n")
	if lines != len(headers)+1 || strings.ContainsAny(method+endpoint, " \r\n") {
		return nil, errors.New("invalid HTTP check: method and endpoint must not contain spaces or line breaks, and headers must not contain line breaks")
	}
	return b.Bytes(), nil
}

// Probe sends the request and evaluates the response.
func (p *httpProber) Probe(deadline time.Time) healthcheck.Result {
	config, result, ok := p.tlsLoader.load()
	if !ok {
		return result
	}
	start := time.Now()
	result, next := p.exchange(p.check, p.request, deadline, config)
	if next != nil {
		result = p.followRedirects(next, deadline, config)
		result.Latency = time.Since(start)
	}
	return result
}

// exchange sends request, which was built from c, on a new connection. If the response is a redirect
// to follow, it is not evaluated, and next is the check that follows it.
func (p *httpProber) exchange(c *task.HTTPCheck, request []byte, deadline time.Time, config *tls.Config) (result healthcheck.Result, next *task.HTTPCheck) {
	result = p.probe(deadline, config, func(conn *probeConn) (result healthcheck.Result) {
		defer p.applyDeadline(conn.plain, deadline)()
		if _, err := conn.Write(request); err != nil {
			return errorResult(healthcheck.Headers, err)
		}
		result, next = p.readResponse(conn, c)
		return result
	})
	return result, next
}

// readResponse reads the response to c, to its end if the result may still be OK. See exchange for next.
func (p *httpProber) readResponse(conn net.Conn, c *task.HTTPCheck) (result healthcheck.Result, next *task.HTTPCheck) {
	limited := &io.LimitedReader{R: conn, N: maxHeader}
	response, err := p.readFinalHeader(bufio.NewReader(limited))
	switch {
	case errors.Is(err, io.EOF) && limited.N <= 0:
		err = fmt.Errorf("%w: headers exceed %d bytes", errMalformed, maxHeader)
	case errors.Is(err, io.EOF):
		err = errors.New("the server closed the connection without a response")
	}
	if err != nil {
		return errorResult(healthcheck.Headers, err), nil
	}
	limited.N += maxResponse - maxHeader
	defer func() { result.Code = response.StatusCode }()
	if next = p.redirectedCheck(c, response); next != nil {
		return healthcheck.Result{Phase: healthcheck.Headers}, next
	}
	mismatch := p.statusMismatch(response.StatusCode)
	body, err := io.ReadAll(io.LimitReader(response.Body, maxBody))
	// A body that stalls or is truncated fails the probe, even if any body is accepted.
	if err == nil && mismatch == "" && p.check.Expect == "" {
		_, err = io.Copy(io.Discard, response.Body)
	}
	// A body of unknown length ends with the connection, which the kernel resets if the server has
	// not read the whole request.
	unbounded := response.ContentLength < 0 && response.TransferEncoding == nil
	if err != nil && mismatch == "" && limited.N > 0 && !(unbounded && errors.Is(err, syscall.ECONNRESET)) {
		return errorResult(healthcheck.Body, err), nil
	}
	result = p.evaluate(mismatch, string(body))
	if mismatch != "" {
		result.RetryAfter = retryafter.Parse(response.Header, time.Now(), time.Second)
	}
	return result, nil
}

func (p *httpProber) statusMismatch(code int) string {
	switch want := p.check.Code; {
	case want != 0 && code != want:
		return fmt.Sprintf("HTTP status %d, expected %d", code, want)
	case want == 0 && code >= p.minFailingStatus:
		return fmt.Sprintf("HTTP status %d", code)
	}
	return ""
}

// evaluate compares the response with what the check expects.
func (p *httpProber) evaluate(mismatch, body string) healthcheck.Result {
	ignoresBody := p.check.Expect == "" || p.check.Method == http.MethodHead
	if mismatch == "" && (ignoresBody || strings.EqualFold(strings.TrimSpace(body), strings.TrimSpace(p.check.Expect))) {
		return healthcheck.Result{Outcome: judge.OK, Phase: healthcheck.Body, Excerpt: p.process.passingExcerpt(body)}
	}
	masked := p.process.maskSecrets(body)
	if mismatch != "" {
		return healthcheck.Result{Outcome: judge.Fail, Phase: healthcheck.Headers, Reason: mismatch, Excerpt: healthcheck.Clean(masked)}
	}
	got := task.Quote(abbreviate(masked))
	if text.IsHTML(masked) {
		got = "is an " + abbreviate(text.SummarizeHTML(masked))
	}
	reason := fmt.Sprintf("response body %s, expected %s", got, task.Quote(abbreviate(p.check.Expect)))
	if p.check.Expect == task.DefaultHTTP().Expect {
		reason += " (to accept any body, use path instead of endpoint)"
	}
	return healthcheck.Result{Outcome: judge.Fail, Phase: healthcheck.Body, Reason: healthcheck.Clean(reason), Excerpt: healthcheck.Clean(masked)}
}

// abbreviate shortens text that is quoted in a message.
func abbreviate(s string) string {
	return text.Abbreviate(strings.TrimSpace(s), 60)
}

var errMalformed = errors.New("invalid HTTP response")

// readFinalHeader reads up to the body of the final response, skipping informational ones.
func (p *httpProber) readFinalHeader(r *bufio.Reader) (*http.Response, error) {
	for {
		head, err := p.readHead(r)
		if err != nil {
			return nil, err
		}
		combined := bufio.NewReader(io.MultiReader(strings.NewReader(head), r))
		response, err := http.ReadResponse(combined, &http.Request{Method: p.check.Method})
		if err != nil {
			return nil, fmt.Errorf("%w: %s", errMalformed, p.process.maskSecrets(err.Error()))
		}
		if response.StatusCode < 200 && response.StatusCode != http.StatusSwitchingProtocols {
			continue
		}
		if response.TransferEncoding != nil && response.Body != http.NoBody {
			// Unlike the response's own reader, this one does not need the empty line after the last
			// chunk, which some servers leave out.
			response.Body = io.NopCloser(httputil.NewChunkedReader(combined))
		}
		return response, nil
	}
}

// readHead reads a status line and headers, and keeps only those that determine where the body
// ends, when to retry and where to go next. A server must not be considered unhealthy because http.ReadResponse
// rejects other headers, a repeated or unknown Transfer-Encoding, or chunks in HTTP/1.0.
func (p *httpProber) readHead(r *bufio.Reader) (string, error) {
	var status, length, chunked, others string
	for {
		line, err := r.ReadString('\n')
		if err != nil {
			return "", err
		}
		name, value, _ := strings.Cut(line, ":")
		version, rest, _ := strings.Cut(line, " ")
		switch {
		case status == "" && !strings.HasPrefix(version, "HTTP/1."):
			return "", fmt.Errorf("%w: %s", errMalformed, task.Quote(abbreviate(p.process.maskSecrets(line))))
		case status == "":
			status = "HTTP/1.1 " + rest
		case strings.TrimRight(line, "\r\n") == "":
			return status + length + chunked + others + "\r\n", nil
		case strings.EqualFold(name, "Content-Length"):
			length = line
		case strings.EqualFold(name, "Transfer-Encoding") && strings.EqualFold(strings.TrimSpace(value), "chunked"):
			chunked = line
		case strings.EqualFold(name, "Retry-After"), strings.EqualFold(name, "Date"), strings.EqualFold(name, "Location"):
			others += name + ": " + text.Printable(strings.TrimSpace(value)) + "\r\n"
		}
	}
}
