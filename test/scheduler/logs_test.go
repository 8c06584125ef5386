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
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/test/needs"
	"github.com/dewarhq/dewar/test/programs"
)

// startObserver starts one for the work directory of an agent, and returns the address of its pages.
func (w *world) startObserver(work string, options ...string) string {
	w.Helper()
	address := free(w.T)
	c := exec.Command(programs.Path(w, "dewar-observer"), append(options, "--listen", address, "--root", w.TempDir(), "--mesos-root", work)...)
	c.Stderr, c.SysProcAttr = w.Output(), &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := c.Start(); err != nil {
		w.Fatal(err)
	}
	w.Cleanup(func() {
		_ = c.Process.Signal(syscall.SIGTERM) // Wait says if it had ended
		if err := c.Wait(); err != nil {
			w.Errorf("the observer ends with %v", err)
		}
	})
	w.await("the observer", func() bool { return fetch(nil, "http://"+address+"/health") == "ok\n" })
	return address
}

// fetch returns what is at an address, or the error.
func fetch(config *tls.Config, address string) string {
	c := http.Client{Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}}
	answer, err := c.Get(address)
	if err != nil {
		return err.Error()
	}
	defer answer.Body.Close()
	text, _ := io.ReadAll(answer.Body) // the caller misses the rest
	return string(text)
}

// certificates runs the commands of the manual, for localhost and with keys that are made faster.
func certificates(t *testing.T) (scheduler, agent mtls.Files) {
	t.Helper()
	needs.Program(t, "openssl")
	manual, err := os.ReadFile("../../docs/scheduler.md")
	if err != nil {
		t.Fatal(err)
	}
	script := strings.Join(regexp.MustCompile(`(?m)^ +openssl .*`).FindAllString(string(manual), -1), "\n")
	const here = "DNS:localhost,DNS:dewar.test,IP:127.0.0.1"
	c := exec.Command("sh", "-ec", strings.NewReplacer("DNS:s1", here, "DNS:a1", here, "rsa:3072", "ed25519").Replace(script))
	c.Dir = t.TempDir()
	if out, err := c.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	of := func(prefix string) mtls.Files {
		return mtls.Files{Cert: c.Dir + prefix + "cert.pem", Key: c.Dir + prefix + "key.pem", Authority: c.Dir + "/authority.pem"}
	}
	return of("/"), of("/logs-")
}

// The page of an instance has its log from the agent's observer, which gives it only to schedulers.
func TestLogsThroughObserver(t *testing.T) {
	needs.Time(t)
	ours, agents := certificates(t)
	w, logs := newCluster(t, 1, false), free(t)
	w.node = w.newNode()
	w.url, w.Authority = strings.Replace(w.url, "http:", "https:", 1), ours.Authority
	w.options = append(w.options, "--cert", ours.Cert, "--key", ours.Key, "--authority", ours.Authority, "--observers", logs, "--mesos-root", w.WorkDir(0))
	w.begin(w.node)
	job := w.create("web", 1, "seq 5000; echo the answer is $((6*7)); exec sleep 1000")
	w.await("the task", func() bool { return len(w.running(job)) == 1 })
	config, err := ours.Config()
	if err != nil {
		t.Fatal(err)
	}
	page := w.url + strings.TrimPrefix(job, "/v1") + "/0"
	if got := fetch(config, page); !strings.Contains(got, "has to run there with --logs-listen") {
		t.Errorf("without an observer the page is %s", got)
	}
	w.startObserver(w.WorkDir(0), "--logs-listen", logs, "--logs-cert", agents.Cert, "--logs-key", agents.Key, "--logs-authority", agents.Authority)
	w.await("the log", func() bool { return strings.Contains(fetch(config, page), "the answer is 42") })

	named, _ := http.NewRequest("GET", page, nil) // it was fetched above
	named.Host, named.Close = "dewar.test", true
	if answer, err := (&http.Transport{TLSClientConfig: config}).RoundTrip(named); err != nil || answer.Body.Close() != nil || answer.StatusCode != 200 {
		t.Errorf("by the name in its certificate the scheduler answers %v, %v", answer, err)
	}

	var cluster v1.Cluster
	w.do("GET", "/v1/cluster", nil, &cluster)
	running := w.running(job)[0]
	whole := w.url + "/logs/" + running.ID
	for query, want := range map[string]int{"": 5001, "?grep=ANSWER": 1, "?stream=stderr": 0} {
		if got := fetch(config, whole+query); strings.Count(got, "Z p/0 stdout ") != want || strings.Count(got, "\n") != want {
			t.Errorf("the download %q has not %d lines: %.500s", query, want, got)
		}
	}
	if got := fetch(config, whole+"?process=other"); !strings.Contains(got, "has no process") {
		t.Errorf("the download for another process is %s", got)
	}
	good := remote.Query{Agent: running.Agent, Framework: cluster.Framework, Executor: running.ID}
	refused := func(files mtls.Files, q remote.Query, want string) {
		t.Helper()
		client := remote.NewClient(strings.Replace(logs, "127.0.0.1", "{host}", 1), files)
		if log, err := client.Read(t.Context(), "127.0.0.1", q); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v with %+v gets %v, %v; want %q", files, q, log, err, want)
		}
	}
	strangers, _ := certificates(t)
	refused(agents, good, "ask the observer")
	refused(mtls.Files{Cert: strangers.Cert, Key: strangers.Key, Authority: ours.Authority}, good, "ask the observer")
	refused(mtls.Files{Cert: ours.Cert, Key: ours.Key, Authority: strangers.Authority}, good, "unknown authority")
	if _, err := remote.Listen("127.0.0.1:0", ours); err == nil {
		t.Error("an observer may have the certificate of a scheduler")
	}
	for want, change := range map[string]func(*remote.Query){
		"no id of Mesos":   func(q *remote.Query) { q.Executor = "../executors/" + q.Executor },
		"has no directory": func(q *remote.Query) { q.Executor = "other" },
		"has no process":   func(q *remote.Query) { q.Process = ".." },
		"invalid stream":   func(q *remote.Query) { q.Process, q.Stream, q.Around = "p", "../0/stdout", &remote.Place{} },
		"parsing regexp":   func(q *remote.Query) { q.Grep = "(" },
	} {
		q := good
		change(&q)
		refused(ours, q, want)
	}

	stdout := filepath.Join(running.Directory, ".logs/p/0/stdout")
	if err := errors.Join(os.Remove(stdout), os.Symlink(agents.Cert, stdout)); err != nil {
		t.Fatal(err)
	}
	if got := fetch(config, page) + fetch(config, whole) + fetch(config, page+"?process=p&stream=stdout&line=0-0-0"); strings.Contains(got, "CERTIFICATE") {
		t.Errorf("a link in place of a log is followed: %s", got)
	}
}
