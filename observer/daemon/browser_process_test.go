package daemon

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/dewarhq/dewar/test/support/browser"
	"github.com/dewarhq/dewar/test/support/needs"
)

func TestBrowserFollowsCRLF(t *testing.T) {
	needs.FullCheck(t)
	needs.AnyUser(t)
	h := newHost(t)
	h.run("one", `processes: [{name: p, cmdline: 'printf "first\r\n"; touch input; exec tail -f input'}]`)
	h.waitForPage("/tasks/one/files/", "input")
	tab := browser.New(t).Open(h.signIn().String())
	tab.Until(signedIn)
	tab.Navigate(h.pageURL("/tasks/one/logs/p/0/stdout"))
	h.must(os.WriteFile(filepath.Join(h.root, "one/sandbox/input"), []byte("second\r\n"), 0o644))
	tab.Until(`document.querySelector(".log").textContent.includes("second")`)
}

func TestBrowserShowsOneVerdictAfterRecovery(t *testing.T) {
	needs.AnyUser(t)
	h := newHost(t)
	h.run("one", `
processes:
  - name: web
    cmdline: rm -f hung; touch started; exec sleep 1000
    restart: always
    min_duration: 10ms
    check: {initial_interval: 0, interval: 200ms, timeout: 1m, shell: "test ! -e hung"}`)
	h.waitForPage("/tasks/one/files/", "started")
	tab := browser.New(t).Open(h.signIn().String())
	tab.Until(signedIn)
	tab.Navigate(h.pageURL("/tasks/one/processes/web"))
	h.must(os.WriteFile(filepath.Join(h.root, "one/sandbox/hung"), nil, 0o644))
	const heading = `document.body.textContent.includes("is healthy again") && (window.heading = document.querySelector("h1").textContent)`
	tab.Until(heading)
	if got := tab.Eval("window.heading"); got != "web RUNNING" {
		t.Errorf("got the heading %q above a recovery, want only the state", got)
	}
}
