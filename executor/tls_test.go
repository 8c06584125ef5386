package executor

import (
	"crypto/tls"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/certs"
	"github.com/dewarhq/dewar/test/support/needs"
)

// An agent that requires client certificates is verified, except for a task of an earlier release.
func TestRequiredCertificatesImplyVerification(t *testing.T) {
	needs.Time(t)
	for _, name := range []string{"LIBPROCESS_SSL_REQUIRE_CERT", "LIBPROCESS_SSL_REQUIRE_CLIENT_CERT"} {
		t.Run(name, func(t *testing.T) {
			ca := certs.NewCA(t, time.Hour)
			caFile := filepath.Join(t.TempDir(), "ca.pem")
			certs.WriteCAs(t, caFile, ca)
			f := newFixture(t, "LIBPROCESS_SSL_ENABLED=true", name+"=true", "LIBPROCESS_SSL_CA_FILE="+caFile)
			f.useTLS(ca.KeyPair(t, certs.Options{For: time.Hour}))
			f.start()
			f.waitForSubscriptions(1)
			f.launch("t1", "exec sleep 100")
			f.waitForState("t1", mesos.TASK_RUNNING)

			certs.WriteCAs(t, caFile, certs.NewCA(t, time.Hour))
			f.killSupervisor()
			f.eventually("the agent is rejected", func() bool {
				return strings.Contains(f.readFile("brain.log"), "set LIBPROCESS_SSL_CA_FILE")
			})

			launch, err := task.ReadLaunch([]byte(f.readFile("task.json")))
			if err != nil {
				t.Fatal(err)
			}
			launch.VerifyAgent = false
			data, err := launch.Encode()
			if err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(f.dir.TaskJSON(), data, 0o640); err != nil {
				t.Fatal(err)
			}
			f.killSupervisor()
			f.waitForSubscriptions(2)
		})
	}
}

// useTLS replaces the agent with one that has this certificate. It must precede start.
func (f *fixture) useTLS(certificate *tls.Certificate) {
	f.server.Close()
	f.server = httptest.NewUnstartedServer(http.HandlerFunc(f.serveHTTP))
	f.server.Config.ErrorLog = log.New(io.Discard, "", 0)
	f.server.TLS = &tls.Config{Certificates: []tls.Certificate{*certificate}}
	f.server.StartTLS()
	f.env = append(f.env, "MESOS_AGENT_ENDPOINT="+f.server.Listener.Addr().String())
}
