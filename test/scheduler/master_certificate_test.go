package scheduler

import (
	"crypto/tls"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/test/support/certs"
	"github.com/dewarhq/dewar/test/support/needs"
)

// The scheduler sends its credential only to a master that it has verified.
func TestMasterIsVerified(t *testing.T) {
	needs.AnyUser(t)
	t.Parallel()
	reverseNames, err := net.LookupAddr(certs.Host)
	if err != nil {
		t.Skipf("%s has no name: %v", certs.Host, err)
	}
	forAddress := certs.Options{For: time.Hour}
	forName := certs.Options{For: time.Hour, Nameless: true, DNSNames: []string{"localhost", strings.TrimSuffix(reverseNames[0], ".")}}
	for name, tt := range map[string]struct {
		host        string
		certificate certs.Options
		systemCA    bool
		caFile      bool
		wantError   string // empty: the master gets the credential
	}{
		"unknown CA":                   {host: certs.Host, certificate: forAddress, wantError: "set master-ca-file"},
		"system CA":                    {host: certs.Host, certificate: forAddress, systemCA: true},
		"system CA and name":           {host: "localhost", certificate: forName, systemCA: true},
		"system CA and reverse DNS":    {host: certs.Host, certificate: forName, systemCA: true, wantError: "issue one that includes " + certs.Host},
		"CA file and reverse DNS name": {host: certs.Host, certificate: forName, caFile: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newCluster(t, 0, true)
			ca := certs.NewCA(t, time.Hour)
			pair := ca.KeyPair(t, tt.certificate)
			var gotCredential atomic.Bool
			master := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if net.ParseIP(tt.host) == nil && r.TLS.ServerName != tt.host {
					t.Errorf("SNI = %q, want %q", r.TLS.ServerName, tt.host)
				}
				_, secret, _ := r.BasicAuth()
				gotCredential.Store(secret == "hunter2")
				w.WriteHeader(http.StatusServiceUnavailable)
			}))
			master.Config.ErrorLog = log.New(io.Discard, "", 0)
			master.TLS = &tls.Config{Certificates: []tls.Certificate{*pair}}
			master.StartTLS()
			t.Cleanup(master.Close)

			dir := t.TempDir()
			caFile := filepath.Join(dir, "ca.pem")
			certs.WriteCAs(t, caFile, ca)
			credential := filepath.Join(dir, "credential")
			f.must(os.WriteFile(credential, []byte("dewar hunter2"), 0o600))
			_, port, _ := net.SplitHostPort(master.Listener.Addr().String())
			n := f.newNode()
			n.options = append(n.options, "--master", net.JoinHostPort(tt.host, port), "--master-https", "--credential", credential)
			if tt.caFile {
				n.options = append(n.options, "--master-ca-file", caFile)
			}
			if tt.systemCA {
				n.wrapper = []string{"env", "SSL_CERT_FILE=" + caFile}
			}
			f.startNode(n)

			var status v1.Cluster
			f.waitFor("an attempt to connect", func() bool {
				f.mustDo(http.MethodGet, "/v1/cluster", nil, &status)
				return gotCredential.Load() || strings.Contains(status.Mesos, "certificate")
			})
			if got, want := gotCredential.Load(), tt.wantError == ""; got != want || !strings.Contains(status.Mesos, tt.wantError) {
				t.Errorf("credential sent: %v, error %q; want %v, %q", got, status.Mesos, want, tt.wantError)
			}
		})
	}
}
