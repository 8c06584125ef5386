//go:build linux

package pull

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync"

	"github.com/google/go-containerregistry/pkg/authn"
)

// authTransport responds to authentication challenges. It keeps an Authorization header for
// each origin and adds it below http.Client, so a redirect never copies it. Only challenges from
// the registry itself are met with the login; other origins get anonymous tokens.
type authTransport struct {
	next     http.RoundTripper
	registry *url.URL
	login    authn.AuthConfig // zero: anonymous
	scope    string

	mu      sync.Mutex
	headers map[string]string // by origin
}

func (t *authTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := t.send(r)
	if err != nil || response.StatusCode != http.StatusUnauthorized {
		return response, err
	}
	c := parseChallenge(response.Header)
	if c.scheme == "" {
		return response, nil
	}
	response.Body.Close()
	if err := t.authorize(r.Context(), r.URL, c); err != nil {
		return nil, err
	}
	return t.send(r)
}

func (t *authTransport) send(r *http.Request) (*http.Response, error) {
	t.mu.Lock()
	header := t.headers[originOf(r.URL)]
	t.mu.Unlock()
	if header != "" {
		r = r.Clone(r.Context())
		r.Header.Set("Authorization", header)
	}
	return t.next.RoundTrip(r)
}

// authorize sets the Authorization header for a server that sent the challenge.
func (t *authTransport) authorize(ctx context.Context, server *url.URL, c challenge) error {
	var login authn.AuthConfig
	if originOf(server) == originOf(t.registry) {
		login = t.login
	}
	if err := requireTLS(server, login); err != nil {
		return err
	}
	header := basicHeader(login)
	if login.RegistryToken != "" {
		header = "Bearer " + login.RegistryToken
	} else if c.scheme == "bearer" {
		token, err := t.fetchToken(ctx, server, c, login)
		if err != nil {
			return fmt.Errorf("get a token: %w", err)
		}
		header = "Bearer " + token
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.headers[originOf(server)] = header
	return nil
}

// requireTLS returns an error if a login would leave this host unencrypted. Private addresses
// are also tried without TLS, which a man in the middle can force.
func requireTLS(server *url.URL, login authn.AuthConfig) error {
	host := server.Hostname()
	if login == (authn.AuthConfig{}) || server.Scheme == "https" || host == "localhost" || net.ParseIP(host).IsLoopback() {
		return nil
	}
	return fmt.Errorf("%s requires credentials but does not use TLS; enable TLS on the registry (only localhost may use plain HTTP)", server.Host)
}

func basicHeader(login authn.AuthConfig) string {
	if login.Username != "" && login.Password != "" {
		return "Basic " + base64.StdEncoding.EncodeToString([]byte(login.Username+":"+login.Password))
	}
	if login.Auth != "" {
		return "Basic " + login.Auth
	}
	return ""
}

// fetchToken implements the token authentication of the distribution specification.
func (t *authTransport) fetchToken(ctx context.Context, server *url.URL, c challenge, login authn.AuthConfig) (string, error) {
	realm, err := url.Parse(c.params["realm"])
	if err != nil || realm.Host == "" || realm.Scheme != "https" && realm.Scheme != server.Scheme {
		return "", fmt.Errorf("invalid token server %q: expected an https URL", c.params["realm"])
	}
	if err := requireTLS(realm, login); err != nil {
		return "", err
	}
	scopes := strings.Fields(cmp.Or(c.params["scope"], t.scope))
	if login.IdentityToken != "" {
		form := url.Values{
			"grant_type": {"refresh_token"}, "refresh_token": {login.IdentityToken}, "client_id": {"dewar"},
			"service": {c.params["service"]}, "scope": {strings.Join(scopes, " ")},
		}
		header := http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}
		token, err := t.requestToken(ctx, http.MethodPost, realm, header, form.Encode())
		if statusOf(err) != http.StatusNotFound { // not every server supports OAuth 2
			return token, err
		}
	}
	query := realm.Query()
	query["scope"] = scopes
	query.Set("service", c.params["service"])
	realm.RawQuery = query.Encode()
	header := http.Header{}
	if basic := basicHeader(login); basic != "" {
		header.Set("Authorization", basic)
	}
	return t.requestToken(ctx, http.MethodGet, realm, header, "")
}

func (t *authTransport) requestToken(ctx context.Context, method string, realm *url.URL, header http.Header, body string) (string, error) {
	const maxTokenSize = 64 << 10
	request, err := http.NewRequestWithContext(ctx, method, realm.String(), strings.NewReader(body))
	if err != nil {
		return "", err
	}
	request.Header = header
	response, err := send(&http.Client{Transport: t.next, CheckRedirect: checkRedirect}, request, http.StatusOK)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	var result struct {
		Token       string `json:"token"`
		AccessToken string `json:"access_token"`
	}
	if err := json.NewDecoder(io.LimitReader(response.Body, maxTokenSize)).Decode(&result); err != nil {
		return "", fmt.Errorf("read the response of %s: %w", realm.Host, err)
	}
	if result.Token == "" && result.AccessToken == "" {
		return "", fmt.Errorf("the response of %s contains no token", realm.Host)
	}
	return cmp.Or(result.AccessToken, result.Token), nil
}

// checkRedirect keeps credentials at their origin. By default, http.Client forwards them to
// subdomains and other ports, and repeats a POST anywhere.
func checkRedirect(r *http.Request, via []*http.Request) error {
	const maxRedirects = 10
	if len(via) >= maxRedirects {
		return errors.New("too many redirects")
	}
	r.Header.Del("Referer") // may be a signed URL
	if originOf(r.URL) == originOf(via[0].URL) {
		return nil
	}
	r.Header.Del("Authorization")
	if r.Method == http.MethodPost {
		return errors.New("the token server redirected a login to another host")
	}
	return nil
}

// challenge is one challenge of a WWW-Authenticate header. The scheme and the parameter names are in lower case.
type challenge struct {
	scheme string // "basic", "bearer", or empty if the server offers neither
	params map[string]string
}

// challengeItem matches a scheme, or a parameter with its quoted or bare value.
var challengeItem = regexp.MustCompile(`([\w-]+)(\s*=\s*(?:"((?:[^"\\]|\\.)*)"|([^\s,]*)))?`)

// parseChallenge returns the first Bearer challenge, or else a Basic one, which is of no use without a login.
// A header may list several challenges (RFC 9110, section 11.6.1).
func parseChallenge(h http.Header) challenge {
	var chosen challenge
	for _, value := range h.Values("WWW-Authenticate") {
		var params map[string]string // of the current challenge; nil unless that is chosen
		for _, m := range challengeItem.FindAllStringSubmatch(value, -1) {
			name := strings.ToLower(m[1])
			isParam := m[2] != ""
			switch {
			case isParam && params != nil:
				params[name] = cmp.Or(params[name], strings.ReplaceAll(m[3], `\`, ""), m[4])
			case isParam, name != "basic" && name != "bearer":
			case chosen.scheme == "bearer":
				params = nil
			default:
				params = map[string]string{}
				chosen = challenge{scheme: name, params: params}
			}
		}
	}
	return chosen
}
