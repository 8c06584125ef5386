package scheduler

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/user"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/internal/mtls"
	"github.com/dewarhq/dewar/test/support/browser"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
)

// graphJob has a step that succeeds, a server that fails once and whose check fails until a file exists,
// and a worker that waits for the server.
const graphJob = `
jobs:
  - role: %s
    environment: test
    name: shop
    cluster: here
    service: true
    task:
      resources: {cpu: 0.1, ram: 64MB, disk: 64MB}
      processes:
        - {name: migrate, cmdline: echo nothing to migrate}
        - name: web
          cmdline: test -e started || { touch started; exit 3; }; echo listening; exec sleep 1000
          after: [migrate]
          restart: always
          min_duration: 100ms
          checks:
            - {name: alive, shell: "true", interval: 1s, timeout: 1m}
            - {name: database, role: readiness, shell: "test -e %s || { echo db1:5432 refused the connection; exit 1; }",
               interval: 500ms, timeout: 1m, initial_interval: 0s}
        - {name: worker, cmdline: exec sleep 1000, after: [{process: web, when: healthy}]}
`

// The page of an instance shows its processes and checks once the observer of its host responds, and
// follows them without a reload.
func TestBrowserShowsProcessesAndChecks(t *testing.T) {
	needs.FullCheck(t)
	needs.AnyUser(t)
	needs.Time(t)
	b := browser.New(t)
	schedulerCerts, agentCerts := certificates(t)
	observer := ports.Address(t)
	f := newCluster(t, 1, false)
	f.startTLSNode(schedulerCerts, "--observers", observer)
	me, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	databaseIsUp := filepath.Join(t.TempDir(), "up")
	f.mustDo(http.MethodPost, "/v1/jobs", fmt.Appendf(nil, graphJob, me.Username, databaseIsUp), nil)

	site := serveWithoutTLS(t, f.url, f.CAFile, "")
	o := operator{f.newCLIUser(), b.Open(site + "/jobs/" + me.Username + "/test/shop/0"), site}
	o.waitForText("#log", "Cannot read the log: connect to the observer")
	o.waitForText("#instance", "db1:5432 refused the connection")
	o.tab.Until("!document.querySelector('#processes, #checks')")
	o.waitForText("[name=process]", "worker") // the form is not refreshed
	o.looks("instance-absent-observer")

	f.startObserver(f.WorkDir(0), "--logs-listen", observer, "--logs-cert", agentCerts.Cert, "--logs-key", agentCerts.Key, "--logs-ca-file", agentCerts.CAFile)
	o.waitForRow("#processes tr.broken", `^web\|RUNNING\|1\|exit status 3\|unhealthy: database`)
	o.waitForRow("#processes tr", `^migrate\|SUCCESS\|0\|exit status 0`)
	o.waitForRow("#processes tr", `^worker\|WAITING\|0\|\|.*web.*healthy`)
	o.waitForRow("#checks tr.broken", `^web/database\|unhealthy\|.*fail in .*see the cause`)
	o.waitForRow("#checks tr", `^web/alive\|healthy\|.*\|ok`)
	o.waitForText("#log", "web run 1 | listening")
	o.tab.Until("!document.querySelector('main').textContent.includes('connect to the observer')")
	o.looks("instance-failing-check")

	if err := os.WriteFile(databaseIsUp, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	o.waitForRow("#processes tr", `^worker\|RUNNING`)
	o.waitForRow("#checks tr", `^web/database\|healthy`)
	o.tab.Until("!document.querySelector('#instance tr.broken, #cause:is(.broken, .warning)')")
	o.tab.Click("#processes td a[href$=migrate]")
	o.tab.Until("document.querySelector('#log')?.textContent.trim().endsWith('nothing to migrate')")
}

// startTLSNode starts the first node with a certificate and further options.
func (f *fixture) startTLSNode(certs mtls.Files, options ...string) {
	f.Helper()
	f.node = f.newNode()
	f.url = strings.Replace(f.url, "http:", "https:", 1)
	f.CAFile = certs.CAFile
	f.options = append(f.options, "--cert", certs.Cert, "--key", certs.Key, "--ca-file", certs.CAFile)
	f.options = append(f.options, options...)
	f.startNode(f.node)
}

// waitForRow waits until the cells of one of the selected rows, joined by "|", match a pattern.
func (o operator) waitForRow(rows, pattern string) {
	o.Helper()
	o.tab.Until(fmt.Sprintf("[...document.querySelectorAll(%q)].some(row => new RegExp(%q).test([...row.cells].map(cell => cell.textContent.trim()).join('|')))", rows, pattern))
}

// serveWithoutTLS returns the URL of a proxy for a scheduler whose CA the browser does not trust. The proxy
// signs in with token, unless that is empty.
func serveWithoutTLS(t *testing.T, scheduler, caFile, token string) string {
	target, err := url.Parse(scheduler)
	if err != nil {
		t.Fatal(err)
	}
	ca, err := os.ReadFile(caFile)
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.Transport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}
	proxy.ErrorLog = log.New(t.Output(), "", 0)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if token != "" {
			r.SetBasicAuth("any", token)
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(func() {
		server.Listener.Close() // so that the browser cannot reopen its stream of events
		server.CloseClientConnections()
		server.Close()
	})
	return server.URL
}
