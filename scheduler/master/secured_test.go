package master_test

import (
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

	"github.com/dewarhq/dewar/internal/mesosapi"
	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/scheduler/master"
)

var discard = log.New(io.Discard, "", 0)

// With https and authentication, the scheduler sends the secret with every call. A wrong
// secret is refused, and the scheduler does not talk to a master with an unknown
// certificate.
func TestSecured(t *testing.T) {
	t.Parallel()
	cluster := newCluster(t)
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: cluster.Master()})
	proxy.FlushInterval = -1
	proxy.ErrorLog = discard
	endpoint := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if who, secret, _ := r.BasicAuth(); who != "dewar" || secret != "hunter2" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	endpoint.Config.ErrorLog = discard
	endpoint.StartTLS()
	t.Cleanup(endpoint.Close) // after the session has ended, because Close waits for it
	authority := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(authority, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: endpoint.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	c := master.Config{Secure: true, TLS: mesosapi.TLS{Verify: true, Authority: authority}, Principal: "dewar", Secret: "hunter2"}
	w := newWorld(t, endpoint.Listener.Addr().String(), func(mine *master.Config) {
		mine.Secure, mine.TLS, mine.Principal, mine.Secret = c.Secure, c.TLS, c.Principal, c.Secret
	})
	id, agent := w.launch()
	w.reported(id, core.TaskRunning)
	w.Kill(id, agent)
	w.reported(id, core.TaskKilled)

	c.Masters, c.Log = endpoint.Listener.Addr().String(), t.Logf
	for why, change := range map[string]func(*master.Config){
		"401":         func(c *master.Config) { c.Secret = "hunter3" },
		"certificate": func(c *master.Config) { c.TLS.Authority = "" },
	} {
		wrong := c
		change(&wrong)
		conn, err := master.Open(wrong)
		if err != nil {
			t.Fatal(err)
		}
		conn.Subscribe("")
		if n := <-conn.News(); n.Failed == nil || !strings.Contains(n.Failed.Error(), why) || strings.Contains(n.Failed.Error(), "hunter") {
			t.Errorf("%s: %+v", why, n)
		}
		conn.Close()
	}
}
