package scheduler

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/user"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/internal/mtls"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/test/support/browser"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
	"github.com/dewarhq/dewar/test/support/programs"
)

const (
	hangCause     = "timed out waiting for a response"
	downloadCause = "shop-1.5.tar.gz failed: the server responded with 404"
	databaseCause = "db1:5432 refused the connection"
)

// troubledCluster runs the jobs of testdata/troubles.yaml.
type troubledCluster struct {
	*fixture
	role            string
	observerAddress string
	observerCerts   mtls.Files
	sites           map[string]string // by the role of the token with which each signs in
}

// The page of an instance has the cause of its trouble, its host, ports and revision on the first screen, and
// each of them once, with and without an observer.
func TestBrowserShowsCause(t *testing.T) {
	needs.FullCheck(t)
	needs.AnyUser(t)
	needs.Time(t)
	needs.Program(t, "python3")
	b := browser.New(t)
	c := startTroubledCluster(t)
	tab := b.Open("about:blank")

	c.checkCauses(tab)
	tab.Until("!document.querySelector('#processes, .graph')")

	observer := c.startLogObserver(programs.Path(t, "dewar-observer"))
	c.checkWithObserver(tab)
	c.checkGraphEqualsObservers(tab, observer)
	for _, job := range []string{"download", "graph"} {
		c.open(tab, "deploy", job).looks("instance-" + job)
	}
}

func startTroubledCluster(t *testing.T) troubledCluster {
	t.Helper()
	schedulerCerts, agentCerts := certificates(t)
	deployToken, deployLine := client.NewToken("ada", "deploy")
	readToken, readLine := client.NewToken("monitoring", "read")
	tokens := filepath.Join(t.TempDir(), "tokens")
	if err := os.WriteFile(tokens, []byte(deployLine+"\n"+readLine+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	c := troubledCluster{fixture: newCluster(t, 1, false), observerAddress: ports.Address(t), observerCerts: agentCerts}
	c.Token = deployToken
	c.startTLSNode(schedulerCerts, "--observers", c.observerAddress, "--tokens", tokens)
	c.sites = map[string]string{"deploy": serveWithoutTLS(t, c.url, c.CAFile, deployToken), "read": serveWithoutTLS(t, c.url, c.CAFile, readToken)}

	me, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	c.role = me.Username
	server, err := filepath.Abs("../../examples/server.py")
	if err != nil {
		t.Fatal(err)
	}
	jobs, err := os.ReadFile("testdata/troubles.yaml")
	if err != nil {
		t.Fatal(err)
	}
	repository := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(repository.Close)
	jobs = []byte(strings.NewReplacer("ROLE", c.role, "SERVER", server, "REPOSITORY", repository.URL).Replace(string(jobs)))
	file := filepath.Join(t.TempDir(), "jobs.yaml")
	if err := os.WriteFile(file, jobs, 0o644); err != nil {
		t.Fatal(err)
	}
	u := c.newCLIUser()
	u.env = append(u.env, "DEWAR_TOKEN="+deployToken, "DEWAR_CA_FILE="+c.CAFile)
	u.dewar(0, "job", "create", file)

	c.waitFor("the server to be ready", func() bool { return c.lastPlacedTask("hung").Ready != nil && *c.lastPlacedTask("hung").Ready })
	fetch(nil, fmt.Sprintf("http://127.0.0.1:%d/hang", c.lastPlacedTask("hung").Ports["http"]))
	return c
}

// lastPlacedTask returns the newest task of a job that has a host, or the zero value.
func (c troubledCluster) lastPlacedTask(job string) (last v1.Task) {
	c.Helper()
	var all v1.Tasks
	c.mustDo(http.MethodGet, "/v1/tasks?job="+c.role+"/test/"+job, nil, &all)
	for _, t := range all.Tasks {
		if t.Host != "" && t.Since.After(last.Since) {
			last = t
		}
	}
	return last
}

// startLogObserver starts an observer that serves the scheduler, and returns the address of its pages.
func (c troubledCluster) startLogObserver(program string) string {
	c.Helper()
	return c.startObserverProgram(program, c.WorkDir(0), "--logs-listen", c.observerAddress,
		"--logs-cert", c.observerCerts.Cert, "--logs-key", c.observerCerts.Key, "--logs-ca-file", c.observerCerts.CAFile)
}

func (c troubledCluster) open(tab *browser.Tab, tokenRole, job string) operator {
	c.Helper()
	tab.Navigate(c.sites[tokenRole] + "/jobs/" + c.role + "/test/" + job + "/0")
	return operator{cliUser{fixture: c.fixture}, tab, c.sites[tokenRole]}
}

// checkCauses checks what does not depend on an observer or on the token's role.
func (c troubledCluster) checkCauses(tab *browser.Tab) {
	c.Helper()
	for _, tokenRole := range []string{"read", "deploy"} {
		o := c.open(tab, tokenRole, "hung")
		o.waitForText("#cause p", "check web/liveness is failing", hangCause)
		o.waitForText("#cause", "web is being stopped")
		c.checkFacts(tab, "hung", hangCause)

		o = c.open(tab, tokenRole, "download")
		o.waitForText("#cause p", downloadCause)
		o.waitForText("#cause", "crash loop")
		tab.CheckFirstScreen(downloadCause, c.lastPlacedTask("hung").Host, "Ports http=", "Revision 1") // its task keeps changing
		c.checkCount(tab, 1, downloadCause)
		c.checkCount(tab, 0, "task.json")

		o = c.open(tab, tokenRole, "graph")
		o.waitForText("#cause p", databaseCause)
		c.checkFacts(tab, "graph", databaseCause)
	}
}

// checkFacts checks that the first screen has the cause and the place of a job's only task, and that nothing repeats them.
func (c troubledCluster) checkFacts(tab *browser.Tab, job, cause string) {
	c.Helper()
	t := c.lastPlacedTask(job)
	port := fmt.Sprint("http=", t.Ports["http"])
	tab.CheckFirstScreen(cause, "Host "+t.Host, port, "Revision 1")
	c.checkCount(tab, 1, cause, port, t.ID, "Revision")
}

// checkCount checks how often a user can read each text on the whole page.
func (c troubledCluster) checkCount(tab *browser.Tab, want int, texts ...string) {
	c.Helper()
	page := tab.Eval("document.querySelector('main').innerText")
	for _, text := range texts {
		if got := strings.Count(strings.ToLower(page), strings.ToLower(text)); got != want {
			c.Errorf("%q appears %d times, want %d:\n%s", text, got, want, page)
		}
	}
}

func (c troubledCluster) checkWithObserver(tab *browser.Tab) {
	c.Helper()
	c.open(tab, "deploy", "hung").waitForRow("#checks tr.broken", `^web/liveness\|unhealthy`)
	c.open(tab, "deploy", "download").waitForText("#log", "No process has started")
	o := c.open(tab, "deploy", "graph")
	o.waitForText("main", "secret of the log", "secret of a check")
	o.waitForText(".graph .broken", "web", "unhealthy")
	tab.OnEachScreen(func(width int64) {
		const visibleBoxes = "[...document.querySelectorAll('.graph rect')].map(r => r.getBoundingClientRect()).filter(r => r.width > 70 && r.right <= innerWidth).length"
		if got := tab.Eval(visibleBoxes); got != "10" {
			c.Errorf("at %d pixels, %s processes of the graph are visible without scrolling sideways, want 10", width, got)
		}
	})

	c.open(tab, "read", "graph").waitForText(".graph .broken", "web", "unhealthy")
	if page := tab.Eval("document.documentElement.outerHTML"); strings.Contains(page, "secret of") {
		c.Errorf("the read role sees output:\n%s", page)
	}
	c.checkCauses(tab)
}

// checkGraphEqualsObservers checks that the scheduler and the observer draw the same graph, apart from its links.
func (c troubledCluster) checkGraphEqualsObservers(tab *browser.Tab, observer string) {
	c.Helper()
	const drawing = `[...document.querySelectorAll(".graph")].map(g => g.outerHTML.replace(/ href="[^"]*"/g, "")).join("\n")`
	c.open(tab, "deploy", "graph").waitForText(".graph", "nginx")
	want := tab.Eval(drawing)
	u := c.newCLIUser()
	u.env = append(u.env, "DEWAR_OBSERVER="+observer, "DEWAR_MESOS_ROOT="+c.WorkDir(0))
	o := operator{cliUser: u, tab: tab}
	o.signIn(c.lastPlacedTask("graph").ID)
	o.waitForText(".graph", "nginx")
	if got := tab.Eval(drawing); got != want {
		c.Errorf("the observer draws\n%s\nand the scheduler\n%s", got, want)
	}
}
