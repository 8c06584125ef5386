package daemon

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
)

// TestBrokenComesFirst checks that pages mark and sort what is broken, and show an HTML response
// by its title.
func TestBrokenComesFirst(t *testing.T) {
	needs.Time(t)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/status" {
			w.WriteHeader(http.StatusBadGateway)
		}
		fmt.Fprint(w, "<html><head><title>Bad Gateway</title></head><body>markup</body></html>")
	}))
	t.Cleanup(server.Close)
	h := newHost(t)
	h.run("failed", "processes: [{name: p, max_failures: 1, cmdline: exit 1}]")
	h.run("sick", `
processes:
  - {name: fine, argv: [sleep, '1000'], check: {name: live, shell: 'true', timeout: 10s, initial_interval: 0, action: none}}
  - name: proxy
    after: [{process: fine, when: started}]
    cmdline: 'sleep 1000 # {{thermos.ports[http]}}'
    checks:
      - {name: status, http: {port: http, endpoint: /status}, interval: 100ms, timeout: 10s, initial_interval: 0, action: none}
      - {name: body, http: {port: http, endpoint: /body, expected_response: ok}, interval: 100ms, timeout: 10s, initial_interval: 0, action: none}`,
		"--port", fmt.Sprint("http=", server.Listener.Addr().(*net.TCPAddr).Port))
	h.waitForPage("/", "1 active task needs attention", "1 task failed in the last hour", `<h2 class="is-failed">Needs attention`, `<tr class="broken"><td><a href="/tasks/sick">`, `<h2 class="is-failed">Failed on`)

	summaries := []string{"502 (output: HTML page &#34;Bad Gateway&#34;)", "body is an HTML page &#34;Bad Gateway&#34;"}
	page := h.waitForPage("/tasks/sick", append(summaries, ">fine/live<", `<g class="is-running"`, `<g class="is-unhealthy"`)...)
	order := regexp.MustCompile(`(?s)<h1>[^\n]*is-unhealthy.*<h2>Processes.*?<tbody>\s*<tr class="broken"><td><a[^>]*>proxy<.*>fine<.*LAST ANSWER.*?<tbody>\s*<tr class="broken"><td>proxy/.*>fine/live<`)
	if !order.MatchString(page) {
		t.Errorf("the unhealthy process and its checks are not marked and listed first:\n%s", page)
	}
	page += h.waitForPage("/tasks/sick/processes/proxy", append(summaries, ">RESULT<", "is-fail", "causes broken")...)
	if strings.Contains(page, "&lt;html") {
		t.Errorf("a page contains an HTML response:\n%s", page)
	}
}
