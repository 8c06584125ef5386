package daemon

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/test/support/browser"
	"github.com/dewarhq/dewar/test/support/needs"
)

// shop has a process that fails until a file exists, and then writes lines periodically.
const shop = `
name: shop
processes:
  - name: fetch
    cmdline: |
      echo fetched
      echo "<script>document.title = 1</script>" >"<img src=x onerror=alert(1)>"
      ln -s /etc outside
  - name: api
    after: [{process: fetch}]
    max_failures: 0
    min_duration: 1h
    check: {name: live, shell: test -e fixed, interval: 100ms, timeout: 10s, initial_interval: 0, action: none}
    cmdline: |
      echo starting
      test -e fixed || { printf '\033[31mno database\033[0m\n' >&2; exit 2; }
      while :; do date +tick-%N; sleep 0.2; done
`

// signedIn is true once a page has reloaded itself without the token in its address.
const signedIn = `!document.URL.includes("@")`

// TestBrowser follows a user who investigates a broken task in a browser.
func TestBrowser(t *testing.T) {
	needs.AnyUser(t)
	h := newHost(t)
	h.run("shop-1", shop)
	h.run("idle-1", "processes: [{name: p, argv: [sleep, '1000']}]")
	b := browser.New(t)
	tab := b.Open(h.signIn().String())
	tab.Until(signedIn)
	tab.Until(`document.querySelector("h2")?.textContent === "Needs attention"`)
	tab.Until(`document.title.startsWith("(1)")`)
	tab.CheckLayout("list")
	tab.CheckAccessibility()
	tab.Type("[type=search]", "idle")
	tab.Until(`!document.body.textContent.includes("shop-1") && document.body.textContent.includes("idle-1")`)

	// The task's page shows the log line that explains the failure.
	tab.Navigate(h.signIn("shop-1").String())
	tab.Until(signedIn)
	tab.Until(`[...document.querySelectorAll(".log")].some(log => log.textContent.includes("no database"))`)
	tab.Until(`document.querySelector(".graph, .timeline rect")`)
	tab.CheckLayout("task")
	tab.CheckAccessibility()
	tab.Click(`td a[href$="/processes/api"]`)
	tab.Until(`document.querySelector("h1").textContent.includes("api")`)
	tab.CheckLayout("process")
	tab.CheckAccessibility()
	tab.Click(`td a[href*="/processes/api/"]`)
	tab.Until(`location.pathname.endsWith("/api/0") && document.body.textContent.includes("exit status 2")`)
	tab.CheckLayout("run")
	tab.CheckAccessibility()

	// Colors are shown, and the URL of a line leads back to it.
	tab.Click(`a[href$="/stderr"]`)
	tab.Until(`location.pathname.endsWith("/stderr") && document.querySelector(".log .c1")?.textContent === "no database"`)
	tab.Click(".log a.from")
	tab.Until(`document.querySelector(".marked:target")`)
	tab.CheckLayout("log")
	tab.CheckAccessibility()

	// Sandbox files are shown as text, and symbolic links are not followed.
	tab.Navigate(strings.TrimSuffix(h.url, "/metrics") + "/tasks/shop-1/files/")
	tab.Until(`document.body.textContent.includes("onerror") && document.body.textContent.includes("symbolic link (not followed)")`)
	tab.CheckLayout("files")
	tab.CheckAccessibility()
	tab.Click(`td a[href*="onerror"]`)
	tab.Until(`document.querySelector(".log").textContent.includes("<script>")`)

	// A followed log continues with the next run, and the task's page updates itself.
	second := b.Open(h.signIn("shop-1").String())
	tab.Navigate(strings.TrimSuffix(h.url, "/metrics") + "/tasks/shop-1/logs?process=api")
	if err := os.WriteFile(filepath.Join(h.root, "shop-1/sandbox/fixed"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	h.dewar("restart", "shop-1", "api")
	tab.Until(`document.body.textContent.includes("tick-")`)
	last := tab.Eval(`document.querySelector(".log").lastElementChild.textContent`)
	tab.Until(fmt.Sprintf(`document.querySelector(".log").lastElementChild.textContent !== %q`, last))
	tab.Until(`getComputedStyle(document.querySelector(".stderr .from")).color === getComputedStyle(document.querySelector(".stdout .from")).color`)
	tab.CheckLayout("logs")
	tab.CheckAccessibility()
	second.Until(`[...document.querySelectorAll(".is-healthy")].length > 0`)

	// Evidence is a part of its run's page.
	h.dewar("evidence", "shop-1", "api")
	tab.Navigate(h.pageURL("/tasks/shop-1/processes/api/1"))
	tab.Until(`document.querySelector("pre[aria-label^=Processes]")?.textContent.includes("bash")`)
	tab.CheckLayout("evidence")
	tab.CheckAccessibility()

	// A single log also continues with the next run.
	tab.Navigate(h.pageURL("/tasks/shop-1/logs/api/1/stdout"))
	h.dewar("restart", "shop-1", "api")
	tab.Until(`document.querySelector(".log").textContent.includes("api/2")`)
}

// TestAlertLink goes from the link in a notification to the line that explains it, with one click.
func TestAlertLink(t *testing.T) {
	needs.FullCheck(t)
	needs.AnyUser(t)
	h := newHost(t)
	h.run("job-1", `
notify: {command: printenv DEWAR_TEXT >text && mv text alert}
processes: [{name: p, max_failures: 1, cmdline: "seq 2000 >&2; echo no database >&2; exit 2"}]`)
	alert := strings.Fields(h.waitForPage("/tasks/job-1/files/alert?download=yes"))
	link := alert[len(alert)-1]
	rules, err := os.ReadFile("../../docs/alerts.yaml")
	h.must(err)
	links := strings.Count(string(rules), "page: "+strings.NewReplacer("job-1", "{{ $labels.task }}", "127.0.0.1:1338", "{{ $labels.instance }}").Replace(link))
	if all := strings.Count(string(rules), "{{ $labels.subject }}"); links != all {
		t.Fatalf("%d of %d alerts about tasks have a link like %s", links, all, link)
	}
	tab := browser.New(t).Open(h.signIn().String(), "net::ERR_")
	tab.Until(signedIn + ` && document.querySelector("td")`)
	tab.Navigate(h.pageURL(strings.TrimPrefix(link, "http://127.0.0.1:1338")))
	tab.Click(".log div:last-child a")
	tab.Until(`document.querySelector(".marked:target")?.textContent.endsWith("no database")`)

	// The logs of a task that has ended can be searched.
	tab.Navigate(h.pageURL("/tasks/job-1/logs"))
	tab.Type("[type=search]", "DATAB")
	tab.Until(`document.querySelectorAll(".log div").length === 1`)

	// A page shows a notice when it is no longer updated.
	h.must(syscall.Kill(h.pid, syscall.SIGTERM))
	tab.Until(`document.querySelector(".stale")`)
}

// TestHostileServer follows the link to a task's port. Its page tries to use the user's token.
func TestHostileServer(t *testing.T) {
	needs.FullCheck(t)
	needs.AnyUser(t)
	h := newHost(t)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if credentials := r.Header.Get("Authorization") + r.Header.Get("Cookie"); credentials != "" || strings.Contains(r.Referer(), h.pageURL("")) {
			t.Errorf("the task's server gets %v", r.Header)
		}
		fmt.Fprintf(w, `<!DOCTYPE html><script>
			fetch(%q, {credentials: "include", mode: "no-cors"}).then(() => "sent", () => "refused").then(is => document.title = is);
			</script>`, h.pageURL("/tasks/one"))
	}))
	t.Cleanup(server.Close)
	h.run("one", "processes: [{name: p, cmdline: 'sleep 1000 # {{thermos.ports[http]}}'}]",
		"--port", fmt.Sprint("http=", server.Listener.Addr().(*net.TCPAddr).Port))
	tab := browser.New(t).Open(h.signIn("one").String(), "ERR_BLOCKED")
	tab.Until(signedIn)
	tab.Click(`.buttons a[href^="http:"]`)
	tab.Until(`document.title === "refused"`)
}

// TestManyTabs: a browser has six connections to a server, and each of these tabs watches a page.
func TestManyTabs(t *testing.T) {
	needs.FullCheck(t)
	needs.AnyUser(t)
	h := newHost(t)
	h.run("one", "processes: [{name: p, argv: [sleep, '1000']}]")
	b := browser.New(t)
	var tabs []*browser.Tab
	for range 10 {
		tab := b.Open(h.signIn().String())
		tab.Until(signedIn)
		tabs = append(tabs, tab)
	}
	h.run("two", "processes: [{name: p, argv: [sleep, '1000']}]")
	seen := 0
	for _, tab := range tabs {
		if tab.Eval("document.hidden") == "false" {
			seen++
			tab.Until(`document.body.textContent.includes("two")`)
		}
	}
	if seen == 0 {
		t.Error("all tabs are hidden")
	}
}

// TestKeyboard goes to a task without a mouse, and searches without scripts.
func TestKeyboard(t *testing.T) {
	needs.FullCheck(t)
	needs.AnyUser(t)
	h := newHost(t)
	h.run("one", "processes: [{name: p, argv: [sleep, '1000']}]")
	tab := browser.New(t).Open(h.signIn().String())
	tab.Until(signedIn + ` && document.querySelector("td a")`)
	for range 10 {
		tab.Press("\t")
		if tab.Eval(`document.activeElement.matches("td a")`) == "true" {
			break
		}
	}
	tab.Press("\r")
	tab.Until(`location.pathname === "/tasks/one"`)

	// Without scripts a search has a button.
	tab.DisableScripts()
	tab.Navigate(h.pageURL("/tasks/one/logs"))
	tab.Type("[type=search]", "nothing")
	tab.Click("noscript button")
	tab.Until(`document.body.textContent.includes("No matching lines")`)
}
