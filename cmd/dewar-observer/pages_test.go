package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/observer"
	"github.com/dewarhq/dewar/observer/access"
	"github.com/dewarhq/dewar/observer/pages"
	"github.com/dewarhq/dewar/test/needs"
	"github.com/dewarhq/dewar/test/programs"
)

// hostile writes what a page must show as text.
const hostile = `
name: hostile
processes:
  - name: web
    cmdline: |
      echo "<script>alert(1)</script>" >"<b>"
      ln -s /etc outside
      mkfifo pipe
      touch "$(printf 'a\342\200\256gpj.exe')" $(printf %0200d 7)
      printf "<script>alert(1)</script> \033[31mred\033[0m\n" >&2
      exit 3
    max_failures: 0
    min_duration: 1h
  - {name: worker, argv: [echo, a b], after: [{process: web}]}
`

// get asks for a page of the observer.
func (h *host) get(at string, token *url.Userinfo) (code int, text string) {
	h.Helper()
	r, err := http.NewRequest("GET", h.address(at), nil)
	if err != nil {
		h.Fatal(err)
	}
	if token != nil {
		password, _ := token.Password()
		r.SetBasicAuth(token.Username(), password)
	}
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		h.Fatal(err)
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if err != nil {
		h.Fatal(err)
	}
	return answer.StatusCode, string(body)
}

// address returns the whole address of a page.
func (h *host) address(path string) string { return strings.TrimSuffix(h.url, "/metrics") + path }

func (h *host) must(err error) {
	h.Helper()
	if err != nil {
		h.Fatal(err)
	}
}

// await returns a page as soon as it has all of these texts.
func (h *host) await(path string, wants ...string) string {
	h.Helper()
	token := h.signIn().User
	for deadline := time.Now().Add(patience); ; time.Sleep(50 * time.Millisecond) {
		code, text := h.get(path, token)
		if code == http.StatusOK && !slices.ContainsFunc(wants, func(want string) bool { return !strings.Contains(text, want) }) {
			return text
		}
		if time.Now().After(deadline) {
			h.Fatalf("%s answers %d, without one of %q:\n%s", path, code, wants, text)
		}
	}
}

// signIn returns what dewar open --print prints.
func (h *host) signIn(args ...string) *url.URL {
	h.Helper()
	own, err := url.Parse(h.url)
	if err != nil {
		h.Fatal(err)
	}
	cmd := exec.Command(programs.Path(h, "dewar"), append([]string{"--root", h.root, "open", "--print"}, args...)...)
	cmd.Env = append(os.Environ(), "DEWAR_OBSERVER="+own.Host)
	out, err := cmd.Output()
	if err != nil {
		h.Fatalf("dewar open: %v", err)
	}
	at, err := url.Parse(strings.TrimSpace(string(out)))
	if err != nil || at.Host != own.Host {
		h.Fatalf("dewar open printed %s (%v)", out, err)
	}
	return at
}

func TestPages(t *testing.T) {
	h := newHost(t)
	h.run("hostile-1", hostile)
	at := h.signIn("hostile-1")
	if at.Path != "/tasks/hostile-1" {
		t.Errorf("the task's page is at %s", at.Path)
	}
	for _, path := range []string{"/", at.Path, at.Path + "/logs", "/events?page=/"} {
		if code, text := h.get(path, nil); code != http.StatusUnauthorized || strings.Contains(text, "hostile") {
			t.Errorf("without a token %s answers %d:\n%s", path, code, text)
		}
	}
	if code, _ := h.get("/health", nil); code != http.StatusOK {
		t.Errorf("/health: %d", code)
	}
	name, _ := os.Hostname()
	zone, _ := time.Now().Zone()
	h.await(at.Path, " "+name+"</b>", "times in "+strings.ReplaceAll(zone, "+", "&#43;"))
	const script = "&lt;script&gt;alert(1)&lt;/script&gt;"
	for path, wants := range map[string][]string{
		"/":               {`<a href="/tasks/hostile-1">hostile-1</a>`, "web failed"},
		at.Path:           {script, `<span class="c1">red</span>`, " red&#34;", "exit status 3", `/tasks/hostile-1/processes/web`},
		at.Path + "/logs": {script, `<span class="c1">red</span>`, "/tasks/hostile-1/logs/web/0/stderr", "/logs?download=yes"},

		at.Path + "/processes/web":                    {script, `/tasks/hostile-1/processes/web/0`, "<div>mkfifo pipe</div>"},
		at.Path + "/processes/worker":                 {"echo &#39;a b&#39;<", "web</a> (success)"},
		at.Path + "/processes/web/0":                  {script, "exit status 3", "/tasks/hostile-1/logs/web/0/stderr"},
		at.Path + "/logs/web/0/stderr":                {script, `<span class="c1">red</span>`},
		at.Path + "/logs/web/0/stderr?search=alert":   {script},
		at.Path + "/logs/web/0/stderr?search=nothing": {"No line has this text"},
		at.Path + "/files/":                           {`&lt;b&gt;`, ">a·gpj.exe<", "0…0", "a link, which is not followed"},
		at.Path + "/files/%3Cb%3E":                    {script},
		at.Path + "/files/a%E2%80%AEgpj.exe":          {"<h1>a·gpj.exe"},
		"/?search=nothing":                            {"No task of yours matches"},
		"/tasks/hostile":                              {script}, // by its name
		"/assets/style.css":                           {"color-scheme"},
	} {
		if strings.Contains(h.await(path, wants...), "<script>alert") {
			t.Errorf("%s has a script of the task", path)
		}
	}
	for _, path := range []string{
		"/tasks/nothing", "/tasks/..%2f..", at.Path + "/logs/web/7/stderr", at.Path + "/logs/..%2fweb/0/stderr", at.Path + "/logs/web/0/brain.log",
		at.Path + "/processes/nothing", at.Path + "/processes/web/7", at.Path + "/processes/web/0/evidence/..%2f..%2f..%2f../task.json",
		at.Path + "/files/nothing", at.Path + "/files/..%2ftask.json", at.Path + "/files/outside", at.Path + "/files/outside/hostname", at.Path + "/files/pipe",
	} {
		if code, text := h.get(path, at.User); code != http.StatusNotFound {
			t.Errorf("%s answers %d:\n%s", path, code, text)
		}
	}
	if code, text := h.get(at.Path+"/logs/web/0/stderr?download=yes", at.User); code != http.StatusOK || text != "<script>alert(1)</script> \x1b[31mred\x1b[0m\n" {
		t.Errorf("the log is %q (%d)", text, code)
	}
	for grep, want := range map[string]string{"RED": "Z web/0 stderr <script>alert(1)</script> \x1b[31mred\x1b[0m\n", "blue": ""} {
		if code, text := h.get(at.Path+"/logs?download=yes&grep="+grep, at.User); code != http.StatusOK || !strings.HasSuffix(text, want) || want == "" && text != "" {
			t.Errorf("the lines with %s are %q (%d)", grep, text, code)
		}
	}
}

// TestChanges: the list follows verdicts, and the timeline keeps them, with what was asked for.
func TestChanges(t *testing.T) {
	needs.Time(t)
	h := newHost(t)
	h.run("one", `
processes:
  - name: p
    cmdline: printf 'a\0b\n'; sleep 1000
    check: {name: live, shell: test ! -e ill, interval: 100ms, timeout: 10s, initial_interval: 0, action: none}`)
	h.await("/", "is-healthy", "kernel.pid_max", "<meter")
	h.must(os.WriteFile(filepath.Join(h.root, "one/sandbox/ill"), nil, 0o644))
	h.await("/", "is-unhealthy", "Broken")
	h.await("/tasks/one/logs/p/0/stdout", "a·b", "download=yes&amp;file=")
	h.dewar("evidence", "one", "p")
	h.await("/tasks/one", `gathered in <a href="/tasks/one/processes/p/0#evidence-asked">`)
	h.await("/tasks/one/processes/p", `<a href="/tasks/one/processes/p/0#evidence-asked">`)
	h.await("/tasks/one/processes/p/0", `id="evidence-asked"`)
	h.dewar("kill", "--now", "one")
	h.await("/tasks/one", `<rect class="is-healthy"`, `<rect class="is-unhealthy"`, `<rect class="is-asked"`)
	h.await("/", "Ended on")
	if strings.Contains(h.await("/?skip=1"), "/tasks/one") {
		t.Error("the second page has the task of the first")
	}
}

// TestOtherUsers: a user sees no task of others, and of its own not what only root may read.
func TestOtherUsers(t *testing.T) {
	needs.Root(t)
	h := newHost(t)
	h.run("one", `processes: [{name: p, max_failures: 1, cmdline: "mkdir -m 700 closed; echo PRIVATE | tr A-Z a-z | tee closed/file; exit 1"}]`)
	h.await("/tasks/one", "private", "the task is FAILED")
	const owner, other = 4001, 4002
	dir := filepath.Join(h.root, "one")
	h.must(exec.Command("chown", "-R", fmt.Sprint(owner), dir).Run())
	h.must(os.Chown(dir+"/sandbox/closed", 0, 0))
	h.must(os.Chown(dir+"/sandbox/.logs/p/0/stdout", 0, 0))
	h.must(os.Chmod(dir+"/sandbox/.logs/p/0/stdout", 0o600))
	key := access.Key("of this test")
	site, err := pages.New(t.Context(), observer.Places{Root: h.root}, key)
	h.must(err)
	server := httptest.NewServer(site)
	defer server.Close()
	h.url = server.URL
	as := func(uid int, path string) (int, string) { return h.get(path, url.UserPassword("", key.Token(uid))) }
	for uid, want := range map[int]bool{owner: true, other: false} {
		if _, text := as(uid, "/"); strings.Contains(text, "/tasks/one") != want {
			t.Errorf("user %d sees:\n%s", uid, text)
		}
		for path, word := range map[string]string{"/j/task_ids": "one", "/j/task/one": "FAILED", "/j/process/one/p": "FAILED"} {
			if _, text := as(uid, path); strings.Contains(text, word) != want {
				t.Errorf("at %s user %d sees %s", path, uid, text)
			}
		}
	}
	for _, path := range []string{"", "/logs", "/logs?download=yes", "/logs/p/0/stdout", "/processes/p", "/processes/p/0", "/files/closed/file"} {
		path = "/tasks/one" + path
		for uid, want := range map[int]bool{0: true, owner: false, other: false} {
			if code, text := as(uid, path); strings.Contains(text, "private") != want || uid == other && code != http.StatusNotFound {
				t.Errorf("at %s user %d sees:\n%s", path, uid, text)
			}
		}
	}
}
