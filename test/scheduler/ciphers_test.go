package scheduler

import (
	"crypto/tls"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/internal/mtls"
	"github.com/dewarhq/dewar/test/support/certs"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
)

// The ciphers that Dewar offers to Mesos work on none of its own ports, even with the RSA keys that
// they require.
func TestServersRejectMesosCiphers(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	t.Parallel()
	schedulers, agents := certificatesWithKeys(t, "rsa:2048")
	peers := ports.Address(t)
	logs := ports.Address(t)
	f := newCluster(t, 1, false)
	f.CAFile = schedulers.CAFile
	f.node = f.newNode()
	api := strings.TrimPrefix(f.url, "http://")
	f.url = "https://" + api
	f.options = append(f.options, "--peers", peers, "--cert", schedulers.Cert, "--key", schedulers.Key, "--ca-file", schedulers.CAFile)
	f.startNode(f.node)
	f.startObserver(f.WorkDir(0), "--logs-listen", logs, "--logs-cert", agents.Cert, "--logs-key", agents.Key, "--logs-ca-file", agents.CAFile)

	current, err := (&mtls.Loader{Files: schedulers}).Config()
	if err != nil {
		t.Fatal(err)
	}
	old := certs.MesosDefaults()
	old.RootCAs = current.RootCAs
	old.Certificates = current.Certificates
	for name, address := range map[string]string{"API": api, "peers": peers, "logs": logs} {
		connects := func(config *tls.Config) bool {
			conn, err := tls.Dial("tcp", address, config)
			if err == nil {
				conn.Close()
			}
			return err == nil
		}
		f.waitFor("the "+name+" port", func() bool { return connects(current) })
		if connects(old) {
			t.Errorf("the %s port accepts the ciphers of Mesos", name)
		}
	}
}
