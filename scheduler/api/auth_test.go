package api

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/internal/mtls"
	"github.com/dewarhq/dewar/scheduler/service"
)

// The API listens on a non-loopback address only with tokens and TLS, or with Insecure.
func TestListenRejectsUnsafeConfig(t *testing.T) {
	tokens := filepath.Join(t.TempDir(), "tokens")
	if err := os.WriteFile(tokens, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		config          Config
		tokens, wantErr string
	}{
		{Config{Listen: "0.0.0.0:0"}, "", "without tokens"},
		{Config{Listen: ":0"}, "", "without tokens"},
		{Config{Listen: "0.0.0.0:0"}, tokens, "without TLS"},
		{Config{Listen: "8081"}, "", "HOST:PORT"},
		{Config{TLS: &mtls.Loader{Files: mtls.Files{Cert: "cert.pem"}}}, "", "its key"},
		{Config{TLS: &mtls.Loader{Files: mtls.Files{Cert: "missing.pem", Key: "missing.pem"}}, Listen: "127.0.0.1:0"}, "", "certificate"},
		{Config{Listen: "127.0.0.1:0"}, "missing", "missing"},
	} {
		svc, err := service.New(service.Config{Tokens: tc.tokens})
		if err == nil {
			_, err = Listen(svc, tc.config)
		}
		if err == nil || !strings.Contains(err.Error(), tc.wantErr) {
			t.Errorf("%+v: got error %v, want %q", tc.config, err, tc.wantErr)
		}
	}
}

// The name of the scheme is case-insensitive.
func TestBearerToken(t *testing.T) {
	for header, want := range map[string]string{
		"Bearer abc": "abc", "bearer abc": "abc", "BEARER  abc ": "abc", "": "", "Bearer": "", "abc": "", "Basic abc": "", "Bearerabc": "",
	} {
		if got := bearerToken(header); got != want {
			t.Errorf("%q: %q, want %q", header, got, want)
		}
	}
}

// Web pages in a browser can send requests to the loopback interface: from another site,
// or through a DNS name that points there. Both are rejected.
func TestRejectsCrossSiteRequests(t *testing.T) {
	f := newFixture(t, service.Config{})
	if code := f.do(http.MethodPost, "/v1/jobs", jobFileText("web", 1), nil, "Sec-Fetch-Site", "cross-site"); code != http.StatusForbidden {
		t.Errorf("cross-site request: got status %d, want 403", code)
	}
	r, err := http.NewRequest(http.MethodGet, f.url+"/v1/jobs", nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Host = "evil.example"
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	if resp.StatusCode != http.StatusMisdirectedRequest {
		t.Errorf("foreign Host header: got status %d, want 421", resp.StatusCode)
	}
}

// Without a token, a foreign Host header gets only the node's health and the OpenAPI document.
func TestForeignHostHeader(t *testing.T) {
	tokens := filepath.Join(t.TempDir(), "tokens")
	if err := os.WriteFile(tokens, []byte("others read none\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]service.Config{"without tokens": {}, "with tokens": {Tokens: tokens}} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, c)
			for _, route := range routes {
				r, err := http.NewRequest(route.method, f.url+route.path, nil)
				if err != nil {
					t.Fatal(err)
				}
				r.Host = "localhost.other.test"
				resp, err := http.DefaultClient.Do(r)
				if err != nil {
					t.Fatal(err)
				}
				resp.Body.Close()
				want := http.StatusMisdirectedRequest
				switch {
				case route.path == "/health" || route.path == "/leader" || route.path == "/v1/openapi.json":
					want = http.StatusOK
				case c.Tokens != "" && route.minRole > service.Read:
					want = http.StatusUnauthorized
				}
				if resp.StatusCode != want {
					t.Errorf("%s %s: got status %d, want %d", route.method, route.path, resp.StatusCode, want)
				}
			}
		})
	}
}
