//go:build linux

package pull

import (
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/v1/mutate"

	"github.com/dewarhq/dewar/test/support/needs"
)

// intercept returns middleware that lets handle respond first; handle reports whether it did.
func intercept(handle func(http.ResponseWriter, *http.Request) bool) func(http.Handler) http.Handler {
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if !handle(w, r) {
				next.ServeHTTP(w, r)
			}
		})
	}
}

func writeFile(t *testing.T, path, content string) string {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func useSettings(t *testing.T, content string) {
	t.Setenv("DEWAR_REGISTRIES", writeFile(t, t.TempDir()+"/registries.yaml", content))
}

func logIn(t *testing.T, entry string, hosts ...string) {
	var auths []string
	for _, host := range hosts {
		auths = append(auths, fmt.Sprintf("%q: {%s}", host, entry))
	}
	writeFile(t, os.Getenv("DOCKER_CONFIG")+"/config.json", `{"auths": {`+strings.Join(auths, ",")+`}}`)
}

const password = `"username": "me", "password": "secret"`

// requireToken rejects requests without a token from realm.
func requireToken(w http.ResponseWriter, r *http.Request, realm, token string) bool {
	if r.Header.Get("Authorization") == "Bearer "+token {
		return false
	}
	w.Header().Set("WWW-Authenticate", `Bearer realm="`+realm+`",service=test`)
	w.WriteHeader(http.StatusUnauthorized)
	return true
}

func TestPullRetriesEveryRequest(t *testing.T) {
	needs.Time(t)
	s := newStore(t)
	var seen sync.Map
	mustPull(t, s, newRegistry(t, exampleImage(), intercept(func(w http.ResponseWriter, r *http.Request) bool {
		if _, again := seen.LoadOrStore(r.URL.Path, true); again {
			return false
		}
		w.WriteHeader(http.StatusInsufficientStorage)
		return true
	})))
}

func TestBearerAmongOtherChallenges(t *testing.T) {
	for _, headers := range [][]string{
		{`Negotiate, Bearer realm="%s",service=test`},
		{`Negotiate YIIB/w+x==, NTLM, bearer service="test", realm="%s"`},
		{`Basic realm="no Bearer, here", service=other, Bearer realm="%s",service=test`},
		{`Bearer realm="%s",service=test, Basic realm="here"`},
		{`Basic realm="here"`, `Digest realm="there", qop="auth,auth-int", Bearer realm="%s",service=test`},
	} {
		name := newRegistry(t, exampleImage(), intercept(func(w http.ResponseWriter, r *http.Request) bool {
			switch {
			case r.Header.Get("Authorization") == "Bearer anonymous":
				return false
			case r.URL.Path == "/token" && r.FormValue("service") == "test":
				fmt.Fprint(w, `{"token": "anonymous"}`)
			default:
				for _, header := range headers {
					w.Header().Add("WWW-Authenticate", strings.ReplaceAll(header, "%s", "http://"+r.Host+"/token"))
				}
				w.WriteHeader(http.StatusUnauthorized)
			}
			return true
		}))
		if err := pull(t.Context(), newStore(t), name); err != nil {
			t.Errorf("%q: %v", headers, err)
		}
	}
}

// The token server and the blob store are on other ports. The blob store issues its own tokens.
func TestLoginStaysWithRegistry(t *testing.T) {
	s, i := newStore(t), exampleImage()
	blobs := path.Dir(newRegistry(t, i, intercept(func(w http.ResponseWriter, r *http.Request) bool {
		if got := r.Header.Get("Authorization"); got != "" && got != "Bearer anonymous" {
			t.Errorf("the blob store received %q", got)
		}
		if r.URL.Path == "/token" {
			fmt.Fprint(w, `{"token": "anonymous"}`)
			return true
		}
		return requireToken(w, r, "http://"+r.Host+"/token", "anonymous")
	})))
	tokens := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, secret, _ := r.BasicAuth()
		if secret+r.PostFormValue("refresh_token") == "secret" && r.FormValue("scope") == "repository:web:pull" && r.FormValue("service") == "test" {
			fmt.Fprint(w, `{"access_token": "mine"}`)
		}
	}))
	defer tokens.Close()
	imageName := newRegistry(t, i, intercept(func(w http.ResponseWriter, r *http.Request) bool {
		if requireToken(w, r, tokens.URL, "mine") {
			return true
		}
		isBlob := strings.Contains(r.URL.Path, "/blobs/")
		if isBlob {
			http.Redirect(w, r, "http://"+blobs+r.URL.Path, http.StatusTemporaryRedirect)
		}
		return isBlob
	}))
	for _, login := range []string{password, `"identitytoken": "secret"`, `"registrytoken": "mine"`} {
		logIn(t, login, path.Dir(imageName), blobs)
		mustPull(t, s, imageName)
	}
}

func TestLoginDoesNotFollowTokenRedirect(t *testing.T) {
	s := newStore(t)
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if got := r.Header.Get("Authorization") + r.FormValue("refresh_token"); got != "" {
			t.Errorf("the redirect target received %q", got)
		}
		fmt.Fprint(w, `{"token": "anonymous"}`)
	}))
	defer other.Close()
	imageName := newRegistry(t, exampleImage(), intercept(func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path == "/token" {
			http.Redirect(w, r, other.URL, http.StatusTemporaryRedirect)
			return true
		}
		return requireToken(w, r, "http://"+r.Host+"/token", "anonymous")
	}))
	logIn(t, password, path.Dir(imageName))
	mustPull(t, s, imageName)
	logIn(t, `"identitytoken": "secret"`, path.Dir(imageName))
	if err := pull(t.Context(), s, imageName); !strings.Contains(fmt.Sprint(err), "redirected a login") {
		t.Errorf("got %v, want a rejected redirect", err)
	}
}

// tokenServer responds to every request with a token, without using the network.
type tokenServer struct{}

func (tokenServer) RoundTrip(r *http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(`{"token": "t"}`)), Request: r}, nil
}

func TestLoginRequiresTLS(t *testing.T) {
	login := authn.AuthConfig{Username: "me", Password: "secret"}
	for _, c := range []struct {
		registry, realm string
		login           authn.AuthConfig
		wantOK          bool
	}{
		{"https://192.0.2.1", "https://192.0.2.2", login, true},
		{"http://localhost:5000", "http://127.0.0.1:5001", login, true},
		{"http://192.0.2.1", "http://192.0.2.1", authn.AuthConfig{}, true},
		{"http://192.0.2.1", "https://192.0.2.1", login, false},
		{"http://localhost:5000", "http://192.0.2.1", login, false},
		{"http://localhost:5000", "http://192.0.2.1", authn.AuthConfig{IdentityToken: "secret"}, false},
		{"https://192.0.2.1", "http://localhost", login, false},
	} {
		auth := &authTransport{next: tokenServer{}, registry: must(url.Parse(c.registry)), login: c.login, headers: map[string]string{}}
		err := auth.authorize(t.Context(), auth.registry, challenge{"bearer", map[string]string{"realm": c.realm}})
		if (err == nil) != c.wantOK {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestMirror(t *testing.T) {
	i := exampleImage()
	for fault, wantFromRegistry := range map[string]int32{"none": 0, "missing": 3, "corrupt": 3} {
		t.Run(fault, func(t *testing.T) {
			s := newStore(t)
			mirror := path.Dir(newRegistry(t, i, intercept(func(w http.ResponseWriter, r *http.Request) bool {
				if got := r.Header.Get("Authorization"); got != "" {
					t.Errorf("the mirror received %q", got)
				}
				r.URL.Path = strings.Replace(r.URL.Path, "/cache/", "/", 1)
				if fault == "none" || !strings.Contains(r.URL.Path, "/blobs/") {
					return false
				}
				if fault == "missing" {
					w.WriteHeader(http.StatusNotFound)
				}
				_, _ = w.Write(make([]byte, 2<<20))
				return true
			})))
			var fromRegistry atomic.Int32
			imageName := newRegistry(t, i, intercept(func(_ http.ResponseWriter, r *http.Request) bool {
				if r.URL.Path != "/v2/" {
					fromRegistry.Add(1)
				}
				return false
			}))
			logIn(t, password, path.Dir(imageName), mirror)
			useSettings(t, "mirror: "+path.Dir(imageName)+"=http://"+mirror+"/cache\n")
			mustPull(t, s, imageName)
			if got := fromRegistry.Load(); got != wantFromRegistry {
				t.Errorf("the registry served %d requests, want %d", got, wantFromRegistry)
			}
		})
	}
}

func TestCACertificateAppliesToOneRegistry(t *testing.T) {
	s := newStore(t)
	var server *httptest.Server
	newRegistry(t, exampleImage(), func(h http.Handler) http.Handler {
		server = httptest.NewUnstartedServer(h)
		return h
	})
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	host := server.Listener.Addr().String()
	ca := writeFile(t, t.TempDir()+"/ca.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	useSettings(t, "ca-file: registry.example="+ca+"\n")
	expectPullError(t, host+"/web:1", `add "ca-file: `+host+`=FILE"`)
	useSettings(t, "ca-file: "+host+"="+ca+"\n")
	mustPull(t, s, host+"/web:1")
}

func TestInvalidSettings(t *testing.T) {
	for content, want := range map[string]string{
		"mirrors: a=https://b":              "did you mean mirror?",
		"mirror: https://b":                 "expected a value such as",
		"mirror: docker.io=b":               "must be an http or https URL",
		"ca-file: docker.io=ca.pem":         "must be absolute",
		"allow-address: minio.example:9000": "without a port",
	} {
		useSettings(t, content)
		if _, err := loadSettings(); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", content, err, want)
		}
	}
}

func TestForeignLayer(t *testing.T) {
	layer := layerOf("foreign", nil)
	i := must(mutate.Append(exampleImage(), mutate.Addendum{Layer: layer, URLs: []string{"http://127.0.0.1:1/layer"}}))
	expectPullError(t, newRegistry(t, i, intercept(func(w http.ResponseWriter, r *http.Request) bool {
		isForeign := path.Base(r.URL.Path) == must(layer.Digest()).String()
		if isForeign {
			http.NotFound(w, r)
		}
		return isForeign
	})), "is a foreign layer")
}
