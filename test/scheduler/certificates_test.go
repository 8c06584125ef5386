package scheduler

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/internal/mtls"
	"github.com/dewarhq/dewar/test/support/certs"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
)

const day = 24 * time.Hour

var serverOnly = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}

// issueFiles returns new files with a certificate of ca.
func issueFiles(t *testing.T, ca *certs.CA, o certs.Options) mtls.Files {
	dir := t.TempDir()
	files := mtls.Files{Cert: filepath.Join(dir, "cert"), Key: filepath.Join(dir, "key"), CAFile: filepath.Join(dir, "ca")}
	certs.WriteCAs(t, files.CAFile, ca)
	ca.Issue(t, files.Cert, files.Key, o)
	return files
}

// checkCertificateMetrics checks the days that remain of the certificate and the CA, and the error metric.
func checkCertificateMetrics(t *testing.T, metrics string, node, ca, invalid int) {
	t.Helper()
	for certificate, want := range map[string]int{"node": node, "ca": ca} {
		m := regexp.MustCompile(`certificate_expiry_timestamp_seconds\{certificate="` + certificate + `"\} (.*)`).FindStringSubmatch(metrics)
		if m == nil {
			t.Fatalf("no expiry of the %s in:\n%s", certificate, metrics)
		}
		seconds, err := strconv.ParseFloat(m[1], 64)
		if got := time.Until(time.Unix(int64(seconds), 0)).Round(day); err != nil || got != time.Duration(want)*day {
			t.Errorf("%s: got %v from now, want %d days", m[0], got, want)
		}
	}
	if !strings.Contains(metrics, fmt.Sprintf("certificate_error %d\n", invalid)) {
		t.Errorf("certificate_error is not %d", invalid)
	}
}

// A renewal that is half written, and then one that is only for servers, leave three nodes able
// to serve and to elect a leader. The status names each node that needs attention.
func TestBadRenewalOfSchedulerCertificates(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	t.Parallel()
	ca := certs.NewCA(t, 20*day)
	files := issueFiles(t, ca, certs.Options{For: 10 * day})
	c := newHACluster(t)
	c.CAFile = files.CAFile
	for i := range 3 {
		n := c.newNode()
		n.url = strings.Replace(n.url, "http:", "https:", 1)
		n.options = append(n.options, "--cert", files.Cert, "--key", files.Key, "--ca-file", files.CAFile)
		c.addLocalNode(n)
		c.waitFor("a voter", func() bool { return c.leader(nil) != nil && c.voters() == i+1 })
	}
	user := c.newCLIUser()
	user.env = append(user.env, "DEWAR_CA_FILE="+files.CAFile, "DEWAR_SCHEDULER="+strings.Join(c.URLs, ","))
	checkWarning := func(warning string) {
		t.Helper()
		c.waitFor(warning+" for each node", func() bool { // the status omits a node that responds late
			return strings.Count(user.dewar(0, "cluster", "status"), warning) == 3
		})
	}
	checkWarning("the certificate expires at")
	checkWarning("the CA certificate expires at")
	config, err := (&mtls.Loader{Files: files}).Config()
	if err != nil {
		t.Fatal(err)
	}
	checkCertificateMetrics(t, fetch(config, c.url+"/metrics"), 10, 20, 0)

	ca.Issue(t, files.Cert, files.Key+".new", certs.Options{For: 90 * day})
	checkWarning("private key does not match")

	ca.Issue(t, files.Cert, files.Key, certs.Options{For: 90 * day, Usages: serverOnly})
	checkWarning("lacks extendedKeyUsage=clientAuth")
	checkCertificateMetrics(t, fetch(config, c.url+"/metrics"), 10, 20, 1)
	var leader *node
	c.waitFor("a leader", func() bool {
		leader = c.leader(nil)
		return leader != nil
	})
	leader.kill()
	leader.start()
	c.waitFor("another leader", func() bool { return c.leader(leader) != nil })
	job := c.create("web", 1, "exec sleep 1000")
	c.mustDo(http.MethodGet, job, nil, nil)

	longer := certs.NewCA(t, 365*day)
	certs.WriteCAs(t, files.CAFile, ca, longer)
	longer.Issue(t, files.Cert, files.Key, certs.Options{For: 90 * day})
	if status := user.dewar(0, "cluster", "status"); strings.Contains(status, "certificate") {
		t.Errorf("warnings remain after a good renewal:\n%s", status)
	}
}

func TestBadRenewalOfObserverCertificate(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	t.Parallel()
	ca := certs.NewCA(t, 20*day)
	files := issueFiles(t, ca, certs.Options{For: 10 * day, Usages: serverOnly})
	logs := ports.Address(t)
	address := (&fixture{T: t}).startObserver(t.TempDir(), "--logs-listen", logs, "--logs-cert", files.Cert, "--logs-key", files.Key, "--logs-ca-file", files.CAFile)
	config, err := (&mtls.Loader{Files: issueFiles(t, ca, certs.Options{For: day})}).Config()
	if err != nil {
		t.Fatal(err)
	}
	check := func(days, invalid int) {
		t.Helper()
		conn, err := tls.Dial("tcp", logs, config)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if got := time.Until(conn.ConnectionState().PeerCertificates[0].NotAfter).Round(day); got != time.Duration(days)*day {
			t.Errorf("the observer presents a certificate for %v, want %d days", got, days)
		}
		checkCertificateMetrics(t, fetch(nil, "http://"+address+"/metrics"), days, 20, invalid)
	}
	check(10, 0)
	ca.Issue(t, files.Cert, files.Key, certs.Options{For: 15 * day}) // also valid for clients
	check(10, 1)
	ca.Issue(t, files.Cert, files.Key, certs.Options{For: 15 * day, Usages: serverOnly})
	check(15, 0)
}
