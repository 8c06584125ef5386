package socket

import (
	"crypto/tls"
	"crypto/x509"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/healthcheck"
	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/certs"
)

const unknownCA = "untrusted server certificate: x509: certificate signed by unknown authority"

// useTestTrustStore moves the default bundles and directory into a new working directory. Only the
// bundle second.pem exists.
func useTestTrustStore(t *testing.T) {
	t.Helper()
	_, _ = x509.SystemCertPool() // crypto/x509 must not find the test's files by itself
	t.Chdir(t.TempDir())
	t.Setenv("SSL_CERT_FILE", "")
	t.Setenv("SSL_CERT_DIR", "")
	bundles, dirs := defaultCABundles, defaultCADirs
	t.Cleanup(func() { defaultCABundles, defaultCADirs = bundles, dirs })
	defaultCABundles = []string{"first.pem", "second.pem", "third.pem"}
	defaultCADirs = []string{"default"}
	systemCAs = systemCAStore{roots: x509.NewCertPool()}
	for _, dir := range []string{"default", "custom"} {
		if err := os.Mkdir(dir, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	certs.WriteCAs(t, "second.pem", certs.NewCA(t, time.Hour))
}

// privateServer is an HTTPS server with its own CA.
type privateServer struct {
	url      string
	ca       *certs.CA
	requests atomic.Int32
}

func startPrivateServer(t *testing.T) *privateServer {
	t.Helper()
	s := &privateServer{ca: certs.NewCA(t, time.Hour)}
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { s.requests.Add(1) }))
	server.Config.ErrorLog = log.New(io.Discard, "", 0) // it logs failed handshakes
	pair := s.ca.NewIntermediate(t, time.Hour).KeyPair(t, certs.Options{For: time.Hour})
	server.TLS = &tls.Config{Certificates: []tls.Certificate{*pair}}
	server.StartTLS()
	t.Cleanup(server.Close)
	s.url = server.URL
	return s
}

// install writes a bundle with the server's CA and another one.
func (s *privateServer) install(t *testing.T, file string) {
	t.Helper()
	certs.WriteCAs(t, file, certs.NewCA(t, time.Hour), s.ca)
}

func (s *privateServer) newCheck(t *testing.T, config task.TLS) healthcheck.Prober {
	t.Helper()
	port := strings.TrimPrefix(s.url, "https://"+certs.Host+":")
	prober, err := New(&task.Check{HTTP: &task.HTTPCheck{Host: certs.Host, Port: task.Port(port), TLS: &config}}, ProcessContext{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { prober.Close() })
	return prober
}

// wantProbe probes once. It expects a failure whose reason contains reason, or a success if that is empty.
func wantProbe(t *testing.T, prober healthcheck.Prober, reason string) {
	t.Helper()
	want := judge.Fail
	if reason == "" {
		want = judge.OK
	}
	result := prober.Probe(time.Now().Add(time.Minute))
	if result.Outcome != want {
		t.Fatalf("got %+v, want outcome %s", result, want)
	}
	if !strings.Contains(result.Reason, reason) {
		t.Errorf("got reason %q, want %q", result.Reason, reason)
	}
}

func TestAddedCAIsTrustedAsInNewProcess(t *testing.T) {
	for name, c := range map[string]struct{ certFile, certDir, addTo, wantReason string }{
		"changed bundle":                       {addTo: "second.pem"},
		"earlier bundle":                       {addTo: "first.pem"},
		"later bundle":                         {addTo: "third.pem", wantReason: unknownCA},
		"directory":                            {addTo: "default/ca"},
		"SSL_CERT_FILE":                        {certFile: "custom.pem", addTo: "custom.pem"},
		"SSL_CERT_FILE excludes the bundles":   {certFile: "custom.pem", addTo: "second.pem", wantReason: unknownCA},
		"SSL_CERT_FILE keeps the directory":    {certFile: "custom.pem", addTo: "default/ca"},
		"SSL_CERT_DIR":                         {certDir: "missing:custom", addTo: "custom/ca"},
		"SSL_CERT_DIR excludes the directory":  {certDir: "custom", addTo: "default/ca", wantReason: unknownCA},
		"SSL_CERT_DIR excludes subdirectories": {certDir: ".", addTo: "custom/ca", wantReason: unknownCA},
		"SSL_CERT_DIR keeps the bundles":       {certDir: "custom", addTo: "second.pem"},
	} {
		t.Run(name, func(t *testing.T) {
			useTestTrustStore(t)
			t.Setenv("SSL_CERT_FILE", c.certFile)
			t.Setenv("SSL_CERT_DIR", c.certDir)
			server := startPrivateServer(t)
			check := server.newCheck(t, task.TLS{})
			wantProbe(t, check, unknownCA)
			server.install(t, c.addTo)
			wantProbe(t, check, c.wantReason)
		})
	}
}

func TestAddedCADoesNotOverrideTLSSettings(t *testing.T) {
	useTestTrustStore(t)
	server := startPrivateServer(t)
	server.install(t, "default/ca")
	otherCA, err := filepath.Abs("second.pem")
	if err != nil {
		t.Fatal(err)
	}
	wantProbe(t, server.newCheck(t, task.TLS{ServerName: "wrong.test"}), "wrong.test")
	wantProbe(t, server.newCheck(t, task.TLS{}), "")
	wantProbe(t, server.newCheck(t, task.TLS{CA: otherCA}), unknownCA)
}

func TestTruncatedBundleKeepsCAs(t *testing.T) {
	useTestTrustStore(t)
	server := startPrivateServer(t)
	server.install(t, "second.pem")
	check := server.newCheck(t, task.TLS{})
	wantProbe(t, check, "")
	certs.WriteCAs(t, "second.pem")
	wantProbe(t, startPrivateServer(t).newCheck(t, task.TLS{}), unknownCA) // causes a refresh
	wantProbe(t, check, "")
}

func TestWebhookWithAddedCAIsDeliveredOnce(t *testing.T) {
	useTestTrustStore(t)
	server := startPrivateServer(t)
	webhook, err := NewPost(server.url, []byte("{}"), ProcessContext{})
	if err != nil {
		t.Fatal(err)
	}
	defer webhook.Close()
	wantProbe(t, webhook, unknownCA)
	server.install(t, "second.pem")
	wantProbe(t, webhook, "")
	if got := server.requests.Load(); got != 1 {
		t.Errorf("got %d requests, want 1", got)
	}
}

func TestUntrustedServerCausesNoReload(t *testing.T) {
	useTestTrustStore(t)
	certs.WriteCAs(t, "default/ca", certs.NewCA(t, time.Hour))
	server := startPrivateServer(t)
	wantProbe(t, server.newCheck(t, task.TLS{}), unknownCA)

	watcher, err := unix.InotifyInit1(unix.IN_NONBLOCK | unix.IN_CLOEXEC)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(watcher)
	for _, file := range []string{"second.pem", "default/ca"} {
		if _, err := unix.InotifyAddWatch(watcher, file, unix.IN_OPEN); err != nil {
			t.Fatal(err)
		}
	}
	for range 3 {
		wantProbe(t, server.newCheck(t, task.TLS{}), unknownCA)
	}
	if _, err := unix.Read(watcher, make([]byte, 4096)); err != unix.EAGAIN {
		t.Errorf("an unchanged file was opened: reading its events returned %v, want EAGAIN", err)
	}
}
