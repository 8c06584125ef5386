package hosts

import (
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/test/support/certs"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// The host gets a new CA, and a checked server then gets a certificate from it. No probe may fail.
func TestCheckTrustsNewSystemCA(t *testing.T) {
	needs.Root(t)
	for name, c := range map[string]struct{ bundle, link string }{
		"Debian": {bundle: "/etc/ssl/certs/ca-certificates.crt"},
		"RHEL":   {bundle: "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", link: "/etc/pki/tls/certs/ca-bundle.crt"},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t)
			h.must(os.MkdirAll(h.dir+filepath.Dir(c.bundle), 0o755))
			if c.link != "" {
				h.must(os.MkdirAll(h.dir+filepath.Dir(c.link), 0o755))
				h.must(os.Symlink(c.bundle, h.dir+c.link))
			}
			h.write("etc/passwd", "root:x:0:0::/root:/bin/sh\n")
			h.write("etc/group", "root:x:0:\n")
			h.write("etc/nsswitch.conf", "hosts: files\n")
			h.privateMounts()
			h.mount(h.dir+"/etc", "/etc", "", unix.MS_BIND)

			oldCA := certs.NewCA(t, time.Hour)
			certs.WriteCAs(t, h.dir+c.bundle, oldCA)
			server := h.startRenewableServer(oldCA)
			file := h.write("svc.yaml", fmt.Sprintf(`processes:
  - name: main
    cmdline: exec sleep 300
    check: {interval: 100ms, timeout: 1m, http: {host: %s, port: %d, path: /, tls: {}}}
`, certs.Host, server.port))
			t.Cleanup(func() { h.try("kill", "--now", "svc") })
			run := h.command("run", "--detach", "--isolation", "none", "--task-id", "svc", file)
			run.Env = append(run.Env, "SSL_CERT_FILE=", "SSL_CERT_DIR=")
			if out, err := run.CombinedOutput(); err != nil {
				t.Fatalf("dewar run: %v\n%s", err, out)
			}
			wait.Until(t, "the first probe", func() bool { return server.requests.Load() > 0 })

			newCA := certs.NewCA(t, time.Hour)
			certs.WriteCAs(t, h.dir+c.bundle, oldCA, newCA)
			server.renew(t, newCA)
			before := server.handshakes.Load()
			wait.Until(t, "two more probes", func() bool { return server.handshakes.Load() >= before+2 })
			completed := server.handshakes.Load() - 1 // the last probe may still be running
			if got := server.requests.Load(); got < completed {
				t.Errorf("got %d requests, want one for each of %d probes", got, completed)
			}
		})
	}
}

// renewableServer is an HTTPS server whose certificate can be replaced.
type renewableServer struct {
	port        int
	certificate atomic.Pointer[tls.Certificate]
	handshakes  atomic.Int32 // including failed ones
	requests    atomic.Int32
}

func (h *host) startRenewableServer(ca *certs.CA) *renewableServer {
	s := new(renewableServer)
	s.renew(h.t, ca)
	getCertificate := func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		s.handshakes.Add(1)
		return s.certificate.Load(), nil
	}
	listener, err := tls.Listen("tcp", certs.Host+":0", &tls.Config{GetCertificate: getCertificate})
	h.must(err)
	h.t.Cleanup(func() { listener.Close() })
	s.port = listener.Addr().(*net.TCPAddr).Port
	go http.Serve(listener, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { s.requests.Add(1) }))
	return s
}

func (s *renewableServer) renew(t *testing.T, ca *certs.CA) {
	s.certificate.Store(ca.KeyPair(t, certs.Options{For: time.Hour}))
}
