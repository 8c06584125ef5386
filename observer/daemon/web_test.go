package daemon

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

	"github.com/dewarhq/dewar/observer/access"
	"github.com/dewarhq/dewar/observer/web"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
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

// get requests a page from the observer.
func (h *host) get(path string, token *url.Userinfo) (code int, text string) {
	h.Helper()
	r, err := http.NewRequest(http.MethodGet, h.pageURL(path), nil)
	if err != nil {
		h.Fatal(err)
	}
	if token != nil {
		password, _ := token.Password()
		r.SetBasicAuth(token.Username(), password)
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		h.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		h.Fatal(err)
	}
	return resp.StatusCode, string(body)
}

// pageURL returns the absolute URL of a page.
func (h *host) pageURL(path string) string { return strings.TrimSuffix(h.url, "/metrics") + path }

func (h *host) must(err error) {
	h.Helper()
	if err != nil {
		h.Fatal(err)
	}
}

// waitForPage returns a page as soon as it has all of these texts.
func (h *host) waitForPage(path string, wants ...string) string {
	h.Helper()
	token := h.signIn().User
	for deadline := time.Now().Add(waitTimeout); ; time.Sleep(50 * time.Millisecond) {
		code, text := h.get(path, token)
		if code == http.StatusOK && !slices.ContainsFunc(wants, func(want string) bool { return !strings.Contains(text, want) }) {
			return text
		}
		if time.Now().After(deadline) {
			h.Fatalf("%s: got status %d, without one of %q:\n%s", path, code, wants, text)
		}
	}
}

// signIn returns what dewar open --print prints.
func (h *host) signIn(args ...string) *url.URL {
	h.Helper()
	base, err := url.Parse(h.url)
	if err != nil {
		h.Fatal(err)
	}
	cmd := exec.Command(programs.Path(h, "dewar"), append([]string{"--root", h.root, "open", "--print"}, args...)...)
	cmd.Env = append(os.Environ(), "DEWAR_OBSERVER="+base.Host)
	out, err := cmd.Output()
	if err != nil {
		h.Fatalf("dewar open: %v", err)
	}
	link, err := url.Parse(strings.TrimSpace(string(out)))
	if err != nil || link.Host != base.Host {
		h.Fatalf("dewar open printed %s (%v)", out, err)
	}
	return link
}

func TestPages(t *testing.T) {
	h := newHost(t)
	h.run("hostile-1", hostile)
	taskURL := h.signIn("hostile-1")
	if taskURL.Path != "/tasks/hostile-1" {
		t.Errorf("the task's page is at %s", taskURL.Path)
	}
	for _, path := range []string{"/", taskURL.Path, taskURL.Path + "/logs", "/events?page=/"} {
		if code, text := h.get(path, nil); code != http.StatusUnauthorized || strings.Contains(text, "hostile") {
			t.Errorf("%s without a token: got status %d:\n%s", path, code, text)
		}
	}
	if code, _ := h.get("/health", nil); code != http.StatusOK {
		t.Errorf("/health: %d", code)
	}
	name, _ := os.Hostname()
	zone, _ := time.Now().Zone()
	h.waitForPage(taskURL.Path, " "+name+"</b>", "times in "+strings.ReplaceAll(zone, "+", "&#43;"))
	const script = "&lt;script&gt;alert(1)&lt;/script&gt;"
	for path, wants := range map[string][]string{
		"/":                    {`<a href="/tasks/hostile-1">hostile-1</a>`, "web failed"},
		taskURL.Path:           {script, `<span class="c1">red</span>`, " red</td>", "exited with status 3", `/tasks/hostile-1/processes/web`},
		taskURL.Path + "/logs": {script, `<span class="c1">red</span>`, "/tasks/hostile-1/logs/web/0/stderr", "/logs?download=yes"},

		taskURL.Path + "/processes/web":                    {script, `/tasks/hostile-1/processes/web/0`, "<div>mkfifo pipe</div>"},
		taskURL.Path + "/processes/worker":                 {"echo &#39;a b&#39;<", "web</a> (success)"},
		taskURL.Path + "/processes/web/0":                  {script, "exit status 3", "/tasks/hostile-1/logs/web/0/stderr"},
		taskURL.Path + "/logs/web/0/stderr":                {script, `<span class="c1">red</span>`},
		taskURL.Path + "/logs/web/0/stderr?search=alert":   {script},
		taskURL.Path + "/logs/web/0/stderr?search=nothing": {"No matching lines"},
		taskURL.Path + "/files/":                           {`&lt;b&gt;`, ">a·gpj.exe<", "0…0", "symbolic link (not followed)"},
		taskURL.Path + "/files/%3Cb%3E":                    {script},
		taskURL.Path + "/files/a%E2%80%AEgpj.exe":          {"<h1>a·gpj.exe"},
		"/?search=nothing":                                 {"No matching tasks"},
		"/tasks/hostile":                                   {script}, // by its name
		"/assets/style.css":                                {"color-scheme"},
	} {
		if strings.Contains(h.waitForPage(path, wants...), "<script>alert") {
			t.Errorf("%s contains the task's script unescaped", path)
		}
	}
	for _, path := range []string{
		"/tasks/nothing", "/tasks/..%2f..", taskURL.Path + "/logs/web/7/stderr", taskURL.Path + "/logs/..%2fweb/0/stderr", taskURL.Path + "/logs/web/0/brain.log",
		taskURL.Path + "/processes/nothing", taskURL.Path + "/processes/web/7", taskURL.Path + "/processes/web/0/evidence/..%2f..%2f..%2f../task.json",
		taskURL.Path + "/files/nothing", taskURL.Path + "/files/..%2ftask.json", taskURL.Path + "/files/outside", taskURL.Path + "/files/outside/hostname", taskURL.Path + "/files/pipe",
	} {
		if code, text := h.get(path, taskURL.User); code != http.StatusNotFound {
			t.Errorf("%s: got status %d:\n%s", path, code, text)
		}
	}
	if code, text := h.get(taskURL.Path+"/logs/web/0/stderr?download=yes", taskURL.User); code != http.StatusOK || text != "<script>alert(1)</script> \x1b[31mred\x1b[0m\n" {
		t.Errorf("the log is %q (%d)", text, code)
	}
	for grep, want := range map[string]string{"RED": "Z web/0 stderr <script>alert(1)</script> \x1b[31mred\x1b[0m\n", "blue": ""} {
		if code, text := h.get(taskURL.Path+"/logs?download=yes&grep="+grep, taskURL.User); code != http.StatusOK || !strings.HasSuffix(text, want) || want == "" && text != "" {
			t.Errorf("the lines with %s are %q (%d)", grep, text, code)
		}
	}
}

// TestChanges checks that the list follows health changes, and that the timeline records them
// along with user requests.
func TestChanges(t *testing.T) {
	needs.Time(t)
	h := newHost(t)
	h.run("one", `
processes:
  - name: p
    cmdline: printf 'a\0b\n'; sleep 1000
    check: {name: live, shell: test ! -e ill, interval: 100ms, timeout: 10s, initial_interval: 0, action: none}`)
	h.waitForPage("/", "is-healthy", "kernel.pid_max", "<meter")
	h.must(os.WriteFile(filepath.Join(h.root, "one/sandbox/ill"), nil, 0o644))
	h.waitForPage("/", "is-unhealthy", "Needs attention", "check p/live is unhealthy: exit status 1")
	h.waitForPage("/tasks/one/logs/p/0/stdout", "a·b", "download=yes&amp;file=")
	h.dewar("evidence", "one", "p")
	h.waitForPage("/tasks/one", `saved in <a href="/tasks/one/processes/p/0#evidence-asked">`)
	h.waitForPage("/tasks/one/processes/p", `<a href="/tasks/one/processes/p/0#evidence-asked">`)
	h.waitForPage("/tasks/one/processes/p/0", `id="evidence-asked"`)
	h.dewar("kill", "--now", "one")
	h.waitForPage("/tasks/one", `<rect class="is-healthy"`, `<rect class="is-unhealthy"`, `<rect class="is-asked"`)
	h.waitForPage("/", "Finished on")
	if strings.Contains(h.waitForPage("/?skip=1"), "/tasks/one") {
		t.Error("the second page has the task of the first")
	}
}

// TestOtherUsers checks that users see neither the tasks of others nor files that only root may
// read.
func TestOtherUsers(t *testing.T) {
	needs.Root(t)
	h := newHost(t)
	h.run("one", `processes: [{name: p, max_failures: 1, cmdline: "mkdir -m 700 closed; echo PRIVATE | tr A-Z a-z >closed/file; exit 1"}]`)
	_ = exec.Command(programs.Path(t, "dewar"), "--root", h.root, "wait", "one").Run() // the exit status is the task's result
	h.waitForPage("/tasks/one", "p exited with status 1")
	// Written only now, because the journal, which the owner may read, has a failed run's last lines.
	h.must(os.WriteFile(filepath.Join(h.root, "one/sandbox/.logs/p/0/stdout"), []byte("private\n"), 0o644))
	const owner, other = 4001, 4002
	dir := filepath.Join(h.root, "one")
	h.must(exec.Command("chown", "-R", fmt.Sprint(owner), dir).Run())
	h.must(os.Chown(dir+"/sandbox/closed", 0, 0))
	h.must(os.Chown(dir+"/sandbox/.logs/p/0/stdout", 0, 0))
	h.must(os.Chmod(dir+"/sandbox/.logs/p/0/stdout", 0o600))
	key := access.Key("of this test")
	site, err := web.New(t.Context(), taskdir.Locations{Root: h.root}, key)
	h.must(err)
	server := httptest.NewServer(site)
	defer server.Close()
	h.url = server.URL
	getAs := func(uid int, path string) (int, string) { return h.get(path, url.UserPassword("", key.Token(uid))) }
	for uid, want := range map[int]bool{owner: true, other: false} {
		if _, text := getAs(uid, "/"); strings.Contains(text, "/tasks/one") != want {
			t.Errorf("user %d sees:\n%s", uid, text)
		}
		for path, word := range map[string]string{"/j/task_ids": "one", "/j/task/one": "FAILED", "/j/process/one/p": "FAILED"} {
			if _, text := getAs(uid, path); strings.Contains(text, word) != want {
				t.Errorf("at %s user %d sees %s", path, uid, text)
			}
		}
	}
	for _, path := range []string{"", "/logs", "/logs?download=yes", "/logs/p/0/stdout", "/processes/p", "/processes/p/0", "/files/closed/file"} {
		path = "/tasks/one" + path
		for uid, want := range map[int]bool{0: true, owner: false, other: false} {
			if code, text := getAs(uid, path); strings.Contains(text, "private") != want || uid == other && code != http.StatusNotFound {
				t.Errorf("at %s user %d sees:\n%s", path, uid, text)
			}
		}
	}
}
