package scheduler

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/user"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
)

// The job has more instances than "job why" inspects.
func TestJobWhyNamesOutdatedSecrets(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	const job = `jobs: [{role: www, environment: test, name: shop, service: true, instances: 11, update_config: {watch: 0s},
  task: {resources: {cpu: 0.01, ram: 32MB, disk: 16MB}, processes: [{name: web, cmdline: exec sleep 1000, secrets: {A: broker, B: db}}]}}]`
	secrets := t.TempDir()
	file := filepath.Join(t.TempDir(), "job.yaml")
	setSecret := func(name, value string) error {
		return os.WriteFile(filepath.Join(secrets, "www", name), []byte(value), 0o600)
	}
	err := errors.Join(os.Mkdir(filepath.Join(secrets, "www"), 0o700), setSecret("broker", "kettle"), setSecret("db", "plum"), os.WriteFile(file, []byte(job), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("DEWAR_SECRETS", secrets)
	groups := localCgroups(t)
	f := startLocal(t, "--agents", "2")
	f.waitFor("the scheduler", func() bool { _, err := f.ListJobs(t.Context(), ""); return err == nil })
	c := f.newCLIUser()
	requireCurrent := func(key string) {
		t.Helper()
		if output := c.dewar(0, "job", "why", key); strings.Contains(output, "secret") {
			t.Errorf("got\n%swant no outdated secret in %s", output, key)
		}
	}
	c.dewar(0, "job", "run", file)
	requireCurrent("www/test/shop")

	if err := setSecret("broker", "teapot"); err != nil {
		t.Fatal(err)
	}
	c.dewar(0, "job", "restart", "--wait", "www/test/shop/1")
	c.waitForOutput(`outdated secret \(broker\) in instances 0,2-10; run "dewar job restart www/test/shop/0,2-10"`, "job", "why", "www/test/shop")
	requireCurrent("www/test/shop/1")
	if err := f.cluster.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	f.checkExited(0, groups)
}

// A secret that has become a pipe is not read, because that would take its value from the next run.
func TestOutdatedSecretThroughObserver(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	t.Parallel()
	me, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	secrets := t.TempDir()
	dir := filepath.Join(secrets, me.Username)
	broker, db := filepath.Join(dir, "broker"), filepath.Join(dir, "db")
	if err := errors.Join(os.Mkdir(dir, 0o700), os.WriteFile(broker, []byte("kettle"), 0o600), os.WriteFile(db, []byte("plum"), 0o600)); err != nil {
		t.Fatal(err)
	}
	schedulerCerts, agentCerts := certificates(t)
	observer := ports.Address(t)
	f := newCluster(t, 1, false)
	f.node = f.newNode()
	f.url = strings.Replace(f.url, "http:", "https:", 1)
	f.CAFile = schedulerCerts.CAFile
	f.options = append(f.options, "--cert", schedulerCerts.Cert, "--key", schedulerCerts.Key, "--ca-file", f.CAFile, "--observers", observer, "--executor-option=--secrets="+secrets)
	f.startNode(f.node)
	f.mustDo(http.MethodPost, "/v1/jobs", fmt.Appendf(nil, `jobs: [{role: %q, environment: test, name: web, service: true,
  task: {resources: {cpu: 0.1, ram: 64MB}, processes: [{name: p, cmdline: exec sleep 1000, secrets: {A: broker}, secret_files: {B: db}}]}}]`, me.Username), nil)
	c := f.newCLIUser()
	c.env = append(c.env, "DEWAR_CA_FILE="+f.CAFile)
	c.dewar(0, "job", "wait", "--ready", "web")

	if err := errors.Join(os.WriteFile(db, []byte("pear"), 0o600), os.Remove(broker), syscall.Mkfifo(broker, 0o600)); err != nil {
		t.Fatal(err)
	}
	c.waitForOutput("cannot check the secrets of instance 0 .*connect to the observer", "job", "why", "web")
	f.startObserver(f.WorkDir(0), "--logs-listen", observer, "--logs-cert", agentCerts.Cert, "--logs-key", agentCerts.Key, "--logs-ca-file", agentCerts.CAFile)
	c.waitForOutput(`outdated secret \(db\) in instance 0;`, "job", "why", "web")
}
