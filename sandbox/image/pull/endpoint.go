//go:build linux

package pull

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/remote/transport"

	"github.com/dewarhq/dewar/internal/retryafter"
)

// endpoint is a repository on one server: the registry or one of its mirrors.
type endpoint struct {
	host      string
	repo      string
	schemes   []string // to try, in order
	login     authn.AuthConfig
	transport http.RoundTripper

	fileServer bool // it serves an artifact, and is not a registry

	responded atomic.Bool // the server has sent a response, so it exists

	mu   sync.Mutex
	auth *authTransport // nil until connect succeeds
}

func newEndpoint(s *settings, host, repo string, schemes ...string) (*endpoint, error) {
	roots, err := s.rootCAs(host)
	if err != nil {
		return nil, err
	}
	return &endpoint{host: host, repo: repo, schemes: schemes, transport: newGuardedTransport(host, roots, s.allowed)}, nil
}

// newEndpoints returns the mirrors of a repository, which never get a login, followed by its
// registry.
func newEndpoints(ctx context.Context, s *settings, repo name.Repository) ([]*endpoint, error) {
	var endpoints []*endpoint
	for _, u := range s.mirrors[repo.RegistryStr()] {
		mirror, err := newEndpoint(s, u.Host, path.Join("/", u.Path, repo.RepositoryStr())[1:], u.Scheme)
		if err != nil {
			return nil, err
		}
		endpoints = append(endpoints, mirror)
	}
	registry, err := newEndpoint(s, repo.RegistryStr(), repo.RepositoryStr(), "https")
	if err != nil {
		return nil, err
	}
	if repo.Scheme() == "http" && s.caFiles[registry.host] == nil {
		registry.schemes = append(registry.schemes, "http")
	}
	authenticator, err := authn.Resolve(ctx, authn.DefaultKeychain, repo)
	if err != nil {
		return nil, err
	}
	login, err := authn.Authorization(ctx, authenticator)
	if err != nil {
		return nil, err
	}
	registry.login = *login
	return append(endpoints, registry), nil
}

// connect determines the server's scheme and authenticates, unless that has been done.
func (e *endpoint) connect(ctx context.Context) (*authTransport, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.auth != nil {
		return e.auth, nil
	}
	base, response, err := e.ping(ctx)
	if err != nil {
		return nil, err
	}
	response.Body.Close()
	auth := &authTransport{next: e.transport, registry: base, login: e.login, scope: "repository:" + e.repo + ":pull", headers: map[string]string{}}
	var c challenge
	if originOf(response.Request.URL) == originOf(base) { // a redirect target must not choose where the login goes
		c = parseChallenge(response.Header)
		delete(c.params, "scope") // not for this repository
	}
	if err := auth.authorize(ctx, base, c); err != nil {
		return nil, err
	}
	e.auth = auth
	return auth, nil
}

// ping requests /v2/ with each scheme until the server responds.
func (e *endpoint) ping(ctx context.Context) (base *url.URL, response *http.Response, err error) {
	client := &http.Client{Transport: e.transport, CheckRedirect: checkRedirect}
	var untrusted error
	for _, scheme := range e.schemes {
		base = &url.URL{Scheme: scheme, Host: e.host, Path: "/v2/"}
		var request *http.Request
		if request, err = http.NewRequestWithContext(ctx, http.MethodGet, base.String(), nil); err != nil {
			break
		}
		response, err = send(client, request, http.StatusOK, http.StatusUnauthorized)
		if err == nil || statusOf(err) != 0 {
			e.responded.Store(true)
			break
		}
		if failed, ok := errors.AsType[*url.Error](err); ok && isAborted(failed.Err) {
			break // the scheme is right, so its error decides about a retry
		}
		if errors.As(err, new(*tls.CertificateVerificationError)) {
			untrusted = fmt.Errorf("%w; to trust a private CA, add \"ca-file: %s=FILE\" to %s", err, e.host, settingsPath())
		}
	}
	if err != nil {
		return nil, nil, cmp.Or(untrusted, err)
	}
	return base, response, nil
}

// request requests a resource of the repository, such as "manifests/latest". Any status other than
// the expected ones is a *statusError.
func (e *endpoint) request(ctx context.Context, method, resource string, header http.Header, expected ...int) (*http.Response, error) {
	auth, err := e.connect(ctx)
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, method, auth.registry.JoinPath(e.repo, resource).String(), nil)
	if err != nil {
		return nil, err
	}
	request.Header = header
	return send(&http.Client{Transport: auth, CheckRedirect: checkRedirect}, request, expected...)
}

// statusError is a response with an unexpected status.
type statusError struct {
	error
	status     int
	retryAfter time.Duration // 0 if the server did not specify it
}

// statusOf returns the HTTP status that caused err, or 0.
func statusOf(err error) int {
	if e, ok := errors.AsType[*statusError](err); ok {
		return e.status
	}
	return 0
}

func send(client *http.Client, request *http.Request, expected ...int) (*http.Response, error) {
	response, err := client.Do(request)
	if failed, ok := errors.AsType[*url.Error](err); ok {
		failed.URL, _, _ = strings.Cut(failed.URL, "?") // the query may be a signature
	}
	if err != nil {
		return nil, err
	}
	if err := transport.CheckError(response, expected...); err != nil {
		response.Body.Close()
		return nil, &statusError{err, response.StatusCode, retryafter.Parse(response.Header, time.Now(), 0)}
	}
	return response, nil
}
