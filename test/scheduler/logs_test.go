package scheduler

import (
	"crypto/tls"
	"errors"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/internal/mtls"
	"github.com/dewarhq/dewar/observer/remote"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
	"github.com/dewarhq/dewar/test/support/programs"
)

// startObserver starts one for the work directory of an agent, and returns the address of its pages.
func (f *fixture) startObserver(workDir string, options ...string) string {
	f.Helper()
	return f.startObserverProgram(programs.Path(f, "dewar-observer"), workDir, options...)
}

func (f *fixture) startObserverProgram(program, workDir string, options ...string) string {
	f.Helper()
	address := ports.Address(f.T)
	c := exec.Command(program, append(options, "--listen", address, "--root", f.TempDir(), "--mesos-root", workDir)...)
	c.Stderr, c.SysProcAttr = f.Output(), &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := c.Start(); err != nil {
		f.Fatal(err)
	}
	f.Cleanup(func() {
		_ = c.Process.Signal(syscall.SIGTERM) // Wait says if it had ended
		if err := c.Wait(); err != nil {
			f.Errorf("the observer exited with %v", err)
		}
	})
	f.waitFor("the observer", func() bool { return fetch(nil, "http://"+address+"/health") == "ok\n" })
	return address
}

// fetch returns the body of a URL, or the text of the error.
func fetch(config *tls.Config, address string) string {
	c := http.Client{Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}}
	resp, err := c.Get(address)
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body) // the caller misses the rest
	return string(text)
}

// certificates runs the commands of the manual, for localhost and with keys that are made faster.
func certificates(t *testing.T) (scheduler, agent mtls.Files) {
	t.Helper()
	return certificatesWithKeys(t, "ed25519")
}

// certificatesWithKeys is like certificates, with an argument for openssl's -newkey.
func certificatesWithKeys(t *testing.T, algorithm string) (scheduler, agent mtls.Files) {
	t.Helper()
	needs.Program(t, "openssl")
	manual, err := os.ReadFile("../../docs/operations/set-up-a-cluster.md")
	if err != nil {
		t.Fatal(err)
	}
	script := strings.Join(regexp.MustCompile(`(?m)^ *openssl .*`).FindAllString(string(manual), -1), "\n")
	const here = "DNS:localhost,DNS:dewar.test,IP:127.0.0.1,IP:127.0.0.2,IP:127.0.0.3"
	c := exec.Command("sh", "-ec", strings.NewReplacer("DNS:s1", here, "DNS:a1", here, "rsa:3072", algorithm).Replace(script))
	c.Dir = t.TempDir()
	if out, err := c.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	of := func(prefix string) mtls.Files {
		return mtls.Files{Cert: c.Dir + prefix + "cert.pem", Key: c.Dir + prefix + "key.pem", CAFile: c.Dir + "/ca.pem"}
	}
	return of("/"), of("/logs-")
}

// The page of an instance gets its log from the agent's observer, which serves it only to
// schedulers.
func TestLogsThroughObserver(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	t.Parallel()
	schedulerCerts, agents := certificates(t)
	f, logs := newCluster(t, 1, false), ports.Address(t)
	f.node = f.newNode()
	f.url, f.CAFile = strings.Replace(f.url, "http:", "https:", 1), schedulerCerts.CAFile
	f.options = append(f.options, "--cert", schedulerCerts.Cert, "--key", schedulerCerts.Key, "--ca-file", schedulerCerts.CAFile, "--observers", logs, "--mesos-root", f.WorkDir(0))
	f.startNode(f.node)
	job := f.create("web", 1, "seq 5000; echo the answer is $((6*7)); exec sleep 1000")
	f.waitFor("the task", func() bool { return len(f.running(job)) == 1 })
	config, err := (&mtls.Loader{Files: schedulerCerts}).Config()
	if err != nil {
		t.Fatal(err)
	}
	page := f.url + strings.TrimPrefix(job, "/v1") + "/0"
	if got := fetch(config, page); !strings.Contains(got, "on that host with --logs-listen") {
		t.Errorf("the page without an observer does not mention --logs-listen: %s", got)
	}
	f.startObserver(f.WorkDir(0), "--logs-listen", logs, "--logs-cert", agents.Cert, "--logs-key", agents.Key, "--logs-ca-file", agents.CAFile)
	f.waitFor("the log", func() bool { return strings.Contains(fetch(config, page), "the answer is 42") })

	named, _ := http.NewRequest(http.MethodGet, page, nil) // it was fetched above
	named.Host, named.Close = "dewar.test", true
	if resp, err := (&http.Transport{TLSClientConfig: config}).RoundTrip(named); err != nil || resp.Body.Close() != nil || resp.StatusCode != http.StatusOK {
		t.Errorf("request with the certificate's host name = %v, %v, want status 200", resp, err)
	}

	var cluster v1.Cluster
	f.mustDo(http.MethodGet, "/v1/cluster", nil, &cluster)
	running := f.running(job)[0]
	downloadURL := f.url + "/logs/" + running.ID
	for query, want := range map[string]int{"": 5001, "?grep=ANSWER": 1, "?stream=stderr": 0} {
		if got := fetch(config, downloadURL+query); strings.Count(got, "Z p/0 stdout ") != want || strings.Count(got, "\n") != want {
			t.Errorf("the download %q does not have %d lines: %.500s", query, want, got)
		}
	}
	if got := fetch(config, downloadURL+"?process=other"); !strings.Contains(got, "has no process") {
		t.Errorf("download for an unknown process: got %s, want an error", got)
	}
	validQuery := remote.Query{Agent: running.Agent, Framework: cluster.Framework, Executor: running.ID}
	refused := func(files mtls.Files, q remote.Query, want string) {
		t.Helper()
		client := remote.NewClient(strings.Replace(logs, "127.0.0.1", "{host}", 1), &mtls.Loader{Files: files})
		if log, err := client.Read(t.Context(), "127.0.0.1", q); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v with %+v gets %v, %v; want %q", files, q, log, err, want)
		}
	}
	untrustedCerts, _ := certificates(t)
	refused(agents, validQuery, "connect to the observer")
	refused(mtls.Files{Cert: untrustedCerts.Cert, Key: untrustedCerts.Key, CAFile: schedulerCerts.CAFile}, validQuery, "connect to the observer")
	refused(mtls.Files{Cert: schedulerCerts.Cert, Key: schedulerCerts.Key, CAFile: untrustedCerts.CAFile}, validQuery, "unknown authority")
	if _, err := remote.Listen("127.0.0.1:0", remote.NewLoader(schedulerCerts, nil)); err == nil {
		t.Error("Listen with a scheduler's certificate succeeded, want an error")
	}
	for want, change := range map[string]func(*remote.Query){
		"invalid Mesos ID":         func(q *remote.Query) { q.Executor = "../executors/" + q.Executor },
		"task directory not found": func(q *remote.Query) { q.Executor = "other" },
		"has no process":           func(q *remote.Query) { q.Process = ".." },
		"invalid stream":           func(q *remote.Query) { q.Process, q.Stream, q.Around = "p", "../0/stdout", &remote.Place{} },
		"parsing regexp":           func(q *remote.Query) { q.Grep = "(" },
	} {
		q := validQuery
		change(&q)
		refused(schedulerCerts, q, want)
	}

	stdout := filepath.Join(running.Directory, ".logs/p/0/stdout")
	if err := errors.Join(os.Remove(stdout), os.Symlink(agents.Cert, stdout)); err != nil {
		t.Fatal(err)
	}
	if got := fetch(config, page) + fetch(config, downloadURL) + fetch(config, page+"?process=p&stream=stdout&line=0-0-0"); strings.Contains(got, "CERTIFICATE") {
		t.Errorf("a symlink in place of a log was followed: %s", got)
	}
}
