package socket_test

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"io"
	"log"
	"math/big"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/healthcheck"
	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/healthcheck/socket"
	"github.com/dewarhq/dewar/task"
)

func tlsCheck(address string, config *task.TLS) *task.Check {
	c := httpCheck(address)
	c.HTTP.TLS = config
	return c
}

// serveTLS starts a server with a certificate for example.com, 127.0.0.1 and ::1, and returns a file
// with the issuer's certificate.
func serveTLS(t testing.TB, h http.Handler, http2 bool) (address, ca string) {
	t.Helper()
	server := httptest.NewUnstartedServer(h)
	server.EnableHTTP2 = http2
	server.Config.ErrorLog = log.New(io.Discard, "", 0) // it logs failed handshakes
	server.StartTLS()
	t.Cleanup(server.Close)
	ca = filepath.Join(t.TempDir(), "ca.pem")
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	if err := os.WriteFile(ca, append(certificate, 0), 0o600); err != nil { // programs in C may write a final NUL
		t.Fatal(err)
	}
	return server.Listener.Addr().String(), ca
}

func TestTLS(t *testing.T) {
	address, ca := serveTLS(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "ok") }), false)
	for _, c := range []struct {
		name    string
		tls     task.TLS
		outcome judge.Outcome
	}{
		{"by address", task.TLS{CA: ca}, judge.OK},
		{"by name", task.TLS{CA: ca, ServerName: "example.com"}, judge.OK},
		{"wrong name", task.TLS{CA: ca, ServerName: "wrong.test"}, judge.Fail},
		{"unknown CA", task.TLS{}, judge.Fail},
		{"wrong name, verification skipped", task.TLS{ServerName: "wrong.test", SkipVerify: true}, judge.OK},
	} {
		t.Run(c.name, func(t *testing.T) {
			phase := healthcheck.TLS
			if c.outcome == judge.OK {
				phase = healthcheck.Body
			}
			expect(t, probeOnce(t, tlsCheck(address, &c.tls), 10*time.Second), c.outcome, phase, "")
		})
	}
	plain := listen(t, "tcp4", "127.0.0.1:0")
	go http.Serve(plain, http.NotFoundHandler())
	expect(t, probeOnce(t, tlsCheck(plain.Addr().String(), &task.TLS{CA: ca}), 10*time.Second), judge.Fail, healthcheck.TLS, "first record")
	silent := listen(t, "tcp4", "127.0.0.1:0").Addr().String()
	expectTimeout(t, tlsCheck(silent, &task.TLS{CA: ca}), healthcheck.TLS)
}

// The CA certificates are read in each attempt, without blocking. A missing file is not the
// target's fault.
func TestUnreadableCA(t *testing.T) {
	address, trusted := serveTLS(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "ok") }), false)
	dir := t.TempDir()
	at := func(name string) string { return filepath.Join(dir, name) }
	if err := unix.Mkfifo(at("fifo"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{"empty": "", "prose": "no certificate", "huge": "x"} {
		if err := os.WriteFile(at(name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Truncate(at("huge"), 1<<40); err != nil {
		t.Fatal(err)
	}
	for ca, reason := range map[string]string{
		at("fifo"):   "not a regular file",
		at("none"):   "no such file",
		at("empty"):  "file is empty",
		at("huge"):   "1099511627776 bytes",
		at("prose"):  "no PEM certificate found",
		dir:          "not a regular file",
		"/dev/zero":  "not a regular file",
		"/proc/stat": "file is empty",
	} {
		for kind, check := range map[string]*task.Check{"http": tlsCheck(address, &task.TLS{CA: ca}), "grpc": grpcCheck(address)} {
			if check.GRPC != nil {
				check.GRPC.TLS = &task.TLS{CA: ca}
			}
			results := make(chan healthcheck.Result, 1)
			go func() {
				prober, err := socket.New(check, socket.ProcessContext{})
				if err != nil {
					results <- healthcheck.Result{Reason: err.Error()}
					return
				}
				results <- prober.Probe(time.Now().Add(time.Minute))
			}()
			select {
			case result := <-results:
				if result.Outcome != judge.Inconclusive || result.Phase != healthcheck.TLS || !strings.Contains(result.Reason, reason) {
					t.Errorf("%s with %s: got %+v, want a reason containing %q", kind, ca, result, reason)
				}
			case <-time.After(10 * time.Second):
				t.Errorf("%s with %s: Probe did not return within 10 s", kind, ca)
			}
		}
	}
	text, err := os.ReadFile(trusted)
	if err != nil {
		t.Fatal(err)
	}
	prober, err := socket.New(tlsCheck(address, &task.TLS{CA: at("ca")}), socket.ProcessContext{})
	if err != nil {
		t.Fatal(err)
	}
	defer prober.Close()
	once := func() healthcheck.Result { return prober.Probe(time.Now().Add(10 * time.Second)) }
	replace := func(text []byte) {
		t.Helper()
		if err := errors.Join(os.WriteFile(at("next"), text, 0o600), os.Rename(at("next"), at("ca"))); err != nil {
			t.Fatal(err)
		}
	}
	expect(t, once(), judge.Inconclusive, healthcheck.TLS, "no such file")
	replace(text)
	expect(t, once(), judge.OK, healthcheck.Body, "")
	if err := os.Remove(at("ca")); err != nil {
		t.Fatal(err)
	}
	expect(t, once(), judge.OK, healthcheck.Body, "")
	replace(otherCertificate(t))
	expect(t, once(), judge.Fail, healthcheck.TLS, "untrusted")
	replace(text)
	expect(t, once(), judge.OK, healthcheck.Body, "")
}

// otherCertificate returns an unrelated certificate.
func otherCertificate(t *testing.T) []byte {
	t.Helper()
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	of := &x509.Certificate{SerialNumber: big.NewInt(1), IsCA: true, BasicConstraintsValid: true}
	der, err := x509.CreateCertificate(rand.Reader, of, of, public, private)
	if err != nil {
		t.Fatal(err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}
