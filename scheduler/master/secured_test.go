package master_test

import (
	"bytes"
	"encoding/pem"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/mesos/mesosapi"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/leader"
	"github.com/dewarhq/dewar/scheduler/master"
	"github.com/dewarhq/dewar/test/support/certs"
	"github.com/dewarhq/dewar/test/support/idleexecutor"
)

var discard = log.New(io.Discard, "", 0)

// With HTTPS and authentication, the scheduler sends the secret with every call. A wrong secret
// is rejected, and so is a master with an untrusted certificate.
func TestSecured(t *testing.T) {
	t.Parallel()
	notes := t.TempDir() // outlives the cluster
	cluster := newCluster(t)
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: cluster.Master()})
	// Closing any httptest server closes the idle connections of the default transport, which can
	// fail a request in progress.
	proxy.Transport = &http.Transport{DisableKeepAlives: true}
	proxy.FlushInterval = -1
	proxy.ErrorLog = discard
	endpoint := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user, secret, _ := r.BasicAuth(); user != "dewar" || secret != "hunter2" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		// The server closes the request body when the response starts, which would abort a proxy
		// that is still reading it.
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		proxy.ServeHTTP(w, r)
	}))
	endpoint.Config.ErrorLog = discard
	endpoint.TLS = certs.MesosDefaults()
	endpoint.StartTLS()
	t.Cleanup(endpoint.Close) // after the session has ended, because Close waits for it
	caFile := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(caFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: endpoint.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	c := master.Config{Secure: true, TLS: mesosapi.TLS{CAPath: caFile}, Principal: "dewar", Secret: "hunter2"}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	c.Masters = endpoint.Listener.Addr().String()
	c.Executor = master.Executor{Shim: self, Environment: idleexecutor.Environment(notes)}
	w := newFixture(t, c)
	id, agent := w.launch()
	w.waitForStatus(id, fsm.TaskRunning)
	w.Kill(leader.Kill{Task: id, Agent: agent}, new(fsm.State))
	w.waitForStatus(id, fsm.TaskKilled)

	inventory, err := w.ReadInventory(t.Context(), c.Masters)
	if err != nil || len(inventory.Agents) == 0 {
		t.Errorf("got the inventory %+v and the error %v", inventory, err)
	}

	for name, change := range map[string]func(*master.Config){
		"401":         func(c *master.Config) { c.Secret = "hunter3" },
		"certificate": func(c *master.Config) { c.TLS.CAPath = "" },
	} {
		invalid := c
		change(&invalid)
		conn := open(t, invalid)
		conn.Subscribe("")
		if n := <-conn.Events(); n.Failed == nil || !strings.Contains(n.Failed.Error(), name) || strings.Contains(n.Failed.Error(), "hunter") {
			t.Errorf("%s: got %+v, want a failure that omits the secret", name, n)
		}
	}
}
