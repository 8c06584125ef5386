package main

import (
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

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
      printf "<script>alert(1)</script> \033[31mred\033[0m\n" >&2
      exit 3
    max_failures: 0
    min_duration: 1h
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
	const script = "&lt;script&gt;alert(1)&lt;/script&gt;"
	for path, wants := range map[string][]string{
		"/":               {`<a href="/tasks/hostile-1">hostile-1</a>`, "web failed"},
		at.Path:           {script, "exit status 3", `/tasks/hostile-1/processes/web`},
		at.Path + "/logs": {script, `<span class="c1">red</span>`, "/tasks/hostile-1/logs/web/0/stderr"},

		at.Path + "/processes/web":                    {script, `/tasks/hostile-1/processes/web/0`},
		at.Path + "/processes/web/0":                  {script, "exit status 3", "/tasks/hostile-1/logs/web/0/stderr"},
		at.Path + "/logs/web/0/stderr":                {script, `<span class="c1">red</span>`},
		at.Path + "/logs/web/0/stderr?search=alert":   {script},
		at.Path + "/logs/web/0/stderr?search=nothing": {"No line has this text"},
		at.Path + "/files/":                           {`&lt;b&gt;`, "a link, which is not followed"},
		at.Path + "/files/%3Cb%3E":                    {script},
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
}
