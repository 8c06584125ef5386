package why

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

const webTask = "processes: [{name: web, cmdline: x}]"

func TestPeerOfAnotherUserIsOnlyNamed(t *testing.T) {
	x := &explainer{view: writeTask(t, webTask, task.Launch{User: "www"}, nil)}
	x.explainPeer(writeTask(t, webTask, task.Launch{User: "db"}, nil), 80)
	x.insertPeers()
	if len(x.Report().Details) != 1 || x.Report().Details[0].Text != `port 80 of task shop; run "dewar why shop"` {
		t.Errorf("got %v", x.Report().Details)
	}
}

func TestPrivateNetworkIgnoresHostPorts(t *testing.T) {
	v := writeTask(t, webTask+"\nisolation: {network: private}", task.Launch{}, nil)
	got := diagnoseResource(v, "web", fmt.Sprintf("bind :%d: address already in use", listenOnAnyPort(t)))
	if !strings.Contains(got, "private network") {
		t.Errorf("got %q", got)
	}
}

func TestExpiredCertificates(t *testing.T) {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	encode := func(c x509.Certificate) string {
		c.BasicConstraintsValid = true
		der, err := x509.CreateCertificate(rand.Reader, &c, &c, key.Public(), key)
		if err != nil {
			t.Fatal(err)
		}
		return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	}
	past := time.Now().Add(-time.Hour)
	expired := encode(x509.Certificate{NotAfter: past})
	expiredCA := encode(x509.Certificate{NotAfter: past, IsCA: true})
	validCA := encode(x509.Certificate{NotAfter: past.AddDate(1, 0, 0), IsCA: true})
	const tlsError = "SSL handshake failure"
	for _, c := range []struct {
		name, content, line string
		want                bool
	}{
		{"expired leaf", expired + validCA, tlsError, true},
		{"expired CA", expiredCA, tlsError, true},
		{"bundle with a valid CA", expiredCA + validCA, tlsError, false},
		{"unrelated error", expired, "login rejected", false},
		{"no certificate", "text", tlsError, false},
	} {
		v := finishedTask(t, webTask, machine.Failed, run("web", machine.Ended{State: machine.RunFailed, Exit: new(1), Tail: c.line}))
		v.State.Processes[0].History[0].Ended = taskdir.Now()
		v.Launch.Task.Files = []task.File{{Path: "site.pem", Content: c.content}}
		if got := Explain(v, AllProcesses, TaskAndHost).String(); strings.Contains(got, "certificate site.pem") != c.want {
			t.Errorf("%s: got\n%s", c.name, got)
		}

		// The same certificate on disk, named by a configuration file that the command names.
		dir := v.Dir.Sandbox()
		v.Launch.Task.Files = nil
		v.Launch.Task.Processes[0].Cmdline = "serve web.conf"
		err := errors.Join(os.Mkdir(dir, 0o700),
			os.WriteFile(dir+"/web.conf", []byte("cert site.pem;"), 0o600),
			os.WriteFile(dir+"/site.pem", []byte(c.content), 0o600))
		if got := Explain(v, AllProcesses, TaskAndHost).String(); err != nil || strings.Contains(got, "/site.pem") != c.want {
			t.Errorf("%s on disk: %v, got\n%s", c.name, err, got)
		}
	}
}
