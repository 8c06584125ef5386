package scheduler

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/test/support/browser"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/transcript"
)

const (
	pagesJobs = "testdata/pages.yaml"
	fatalLine = "FATAL: too many connections"
)

// operator is a user with a browser and a terminal.
type operator struct {
	cliUser
	tab  *browser.Tab
	site string
}

// waitForText waits until a part of the page has some texts.
func (o operator) waitForText(part string, texts ...string) {
	o.Helper()
	for _, text := range texts {
		o.tab.Until(fmt.Sprintf("document.readyState === 'complete' && document.querySelector(%q).textContent.includes(%q)", part, text))
	}
}

func (o operator) looks(name string) {
	o.Helper()
	o.tab.CheckLayout("scheduler-" + name)
	o.tab.CheckAccessibility()
}

// screenshot writes a picture for the docs, with -rewrite.
func (o operator) screenshot(name string, height int) {
	if *transcript.Rewrite {
		o.tab.Screenshot("../../docs/images/"+name+".png", height)
	}
}

// confirm reads the confirmation page of a change, and submits it with the keyboard.
func (o operator) confirm(change, does, reason string) {
	o.Helper()
	o.tab.Click(fmt.Sprintf("a[href*='do=%s&']", change))
	o.waitForText(".question", does)
	o.tab.Type("[name=reason]", reason)
	o.tab.Press("\t\r")
	o.tab.Until("location.pathname !== '/change'")
}

func (o operator) signIn(what string) {
	o.Helper()
	o.tab.Navigate(strings.TrimSpace(o.dewar(0, "open", "--print", what)))
	o.tab.Until("!document.URL.includes('@') && document.readyState === 'complete'")
}

// An operator uses a browser to diagnose and change a `dewar local` cluster.
func TestBrowserOnCluster(t *testing.T) {
	needs.FullCheck(t)
	needs.AnyUser(t)
	needs.Time(t)
	b := browser.New(t)
	f := startLocal(t, "--agents", "3", pagesJobs)
	t.Cleanup(func() {
		_ = f.cluster.Process.Signal(syscall.SIGINT) // Wait says if it had ended
		if err := f.cluster.Wait(); err != nil {
			t.Error(err)
		}
	})
	f.mustDo(http.MethodGet, "/leader", nil, &v1.Health{})
	o := operator{f.newCLIUser(), b.Open(f.URLs[0]), f.URLs[0]}
	o.waitForText("#jobs", "6 running", "3 running", "2 running", "SCHEDULED", "shop / staging")
	o.waitForText("#jobs li", "shop/prod/payments", "1 throttled", fatalLine)
	o.waitForText("main", "dewar open --cluster")

	o.tab.Navigate(o.site + "/jobs/shop/prod/payments/0")
	o.waitForText("main", "dewar open shop/prod/payments/0")
	o.tab.Until("!document.querySelector('#log, .action')")
	o.signIn("--cluster")
	o.waitForText(".menu", "(admin)")
	o.looks("jobs")
	o.tab.Type("[name=search]", "pending")
	o.tab.Until("document.querySelectorAll('#jobs li').length === 1")
	o.tab.Press("\t\r")
	o.waitForText(".reasons", "data/prod/train/0-1", "the closest fit is agent")
	o.looks("pending")

	o.followAlert()
	o.controlUpdate()
	o.drainHost()
	o.viewVolumes()
	o.checkHostileTask()
	if *transcript.Rewrite {
		o.screenshotObserver()
	}
	o.followLog(b)

	o.tab.DisableScripts()
	o.tab.Navigate(o.site + "/")
	o.tab.Type("[name=search]", "cache\r")
	o.tab.Until("document.querySelector('noscript button') && document.querySelectorAll('#jobs li').length === 1")
	o.tab.Click("#jobs a")
	o.confirm("kill", "This stops all instances", "no scripts")
	o.waitForText("#changes", "no scripts")
}

// followAlert needs one click from the link in an alert to the log, and one more for a link to the line.
func (o operator) followAlert() {
	o.tab.Navigate(o.site + "/jobs/shop/prod/payments")
	o.tab.Click("#failures a")
	o.waitForText("#log", fatalLine, "nothing to migrate")
	o.waitForText("#log .c2", "INFO")
	o.waitForText(".causes", "INFO connecting to db1") // without the remains of its color codes
	o.waitForRow("#processes tr.broken", `^serve\|FAILED\|0\|exit status 1`)
	o.looks("instance")
	o.screenshot("instance", 860)
	o.tab.Type("[name=grep]", "fatal")
	o.tab.Until("document.querySelectorAll('#log div').length === 1")
	// One download at a time, so that they do not pile up and none is left for the next click to abort.
	o.tab.Until(`!window.downloading && (/^.* stderr .*FATAL.*\n$/.test(window.saved) || void (window.downloading =
		fetch(document.querySelector('#places a').href).then(r => r.text()).then(t => { window.saved = t; window.downloading = null })))`)
	o.tab.Click("#log a")
	o.waitForText(".marked", fatalLine)
	o.tab.Click(".unwrap")
	o.tab.Until("location.hash === '#line' && getComputedStyle(document.querySelector('.marked')).whiteSpace === 'pre'")
}

func (o operator) controlUpdate() {
	o.tab.Navigate(strings.TrimSpace(o.dewar(0, "job", "open", "shop/prod/web")))
	text, err := os.ReadFile(pagesJobs)
	if err != nil {
		o.Fatal(err)
	}
	web, _, _ := strings.Cut(string(text), "  - {role: shop, environment: prod, name: payments")
	o.mustDo(http.MethodPost, "/v1/jobs/shop/prod/web/update", []byte(strings.Replace(web, "1.4", "1.5", 1)), nil)
	o.waitForText("#job", "UPDATE PAUSED", "2 canaries", "Promote canaries", "2 of 6 updated", `+ "1.5"`, "Uptime")
	o.looks("job")
	o.screenshot("job", 880)
	o.confirm("rollback", "returns to its previous revision", "slow checkout")
	o.waitForText(".update", "ROLLED BACK", "slow checkout")
	o.tab.Click("a[href$=versions]")
	o.waitForText("main", "Revision 1", "compared with revision 1", `− "1.4"`, "contact: ")
	o.looks("versions")

	o.tab.Navigate(o.site + "/jobs/data/prod/report")
	o.confirm("run", "runs now", "for the audit")
	o.waitForText("#job", "Next runs", "FINISHED", "1 finished")
	o.looks("schedule")
}

// followLog follows a log in one of ten tabs, and continues into the next task.
func (o operator) followLog(b *browser.Browser) {
	for i := range 9 {
		b.Open(fmt.Sprint(o.site, "/history?search=tab", i))
	}
	o.tab.BringToFront()
	o.signIn("shop/prod/web/5")
	o.waitForText("#log", "version 1.4 listens")
	o.dewar(0, "task", "run", "shop/prod/web/5", "seq -f 'GET /%g' 300 >>requests")
	o.waitForText("#log", "GET /300")
	o.tab.Until("Math.abs(document.querySelector('#log').getBoundingClientRect().bottom - document.querySelector('.window').getBoundingClientRect().bottom) < 3")
	o.confirm("restart", "restarts instance 5", "it leaks")
	o.waitForText("#log", "version 1.4 listens")
	o.waitForText("#tasks", "KILLED", "it leaks")
}

func (o operator) drainHost() {
	o.tab.Navigate(o.site + "/change?do=drain&host=agent1")
	o.looks("change")
	o.tab.Navigate(o.site + "/cluster")
	o.confirm("drain", "No new tasks are placed", "new disks")
	o.tab.Click(".menu [href='/cluster']")
	o.tab.Until("location.search === ''") // no longer the page of the host
	o.waitForText("main", "LEADER", "DRAINED", "new disks", "rack=r2")
	o.tab.Until("document.querySelectorAll('.agents .gauge rect').length === 9")
	o.looks("cluster")
	o.tab.Navigate(o.site + "/")
	o.waitForText(".notice", "agent1", "DRAINED", "new disks")
	o.waitForText("#sum", "11 instances running")
	o.looks("notice")
	o.screenshot("jobs", 760)
	o.tab.Navigate(o.site + "/history?job=shop/prod/payments")
	o.looks("history")
}

// viewVolumes follows the volumes of a job to a host, and to the dialog that drains it.
func (o operator) viewVolumes() {
	o.mustDo(http.MethodPost, "/v1/jobs", []byte(`jobs: [{role: shop, environment: prod, name: db, cluster: local, service: true, instances: 2, constraints: {host: agent2},
  task: {resources: {cpu: 0.1, ram: 64MB}, storage: [{name: data, size: 100MB}], processes: [{name: db, cmdline: "head -c 3M /dev/zero >data/table; exec sleep 1000"}]}}]`), nil)
	o.tab.Navigate(o.site + "/jobs/shop/prod/db")
	o.waitForText("#volumes", "attached", "3.0 MB", "97.0 MB", "have their volumes on agent2")
	o.looks("volumes-job")
	o.tab.Navigate(o.site + "/jobs/shop/prod/db/0")
	o.waitForText("#instance", "attached", "97.0 MB")
	o.looks("volumes-instance")
	o.tab.Click("#instance a[href$=agent2]")
	o.waitForText("#rest", "Volumes", "shop-prod-db-1-data-")
	o.looks("volumes-host")
	o.tab.Click("a[href*='do=drain&']")
	o.waitForText("main", "stay down", "shop/prod/db/0, shop/prod/db/1")
	o.looks("volumes-drain")
}

// checkHostileTask checks that a job's output is shown as text, and that a page on another port
// can neither make changes nor read the token.
func (o operator) checkHostileTask() {
	const markup = `</div><img src=x onerror=alert(1)><script>alert(1)</script>`
	hostile := markup + "\u202e" + strings.Repeat("w", 150)
	o.mustDo(http.MethodPost, "/v1/jobs", fmt.Appendf(nil, `{"jobs": [{"role": "x", "environment": "test", "name": %q, "cluster": "local", "contact": %q,
		"task": {"processes": [{"name": "p", "cmdline": %q}], "resources": {"cpu": 0.1, "ram": "64MB", "disk": "64MB"}}}]}`,
		strings.Repeat("w", 60), hostile, `printf '`+hostile+`\e]8;;javascript:alert(1)\a\n' >&2; exit 1`), nil)
	o.mustDo(http.MethodPost, "/v1/cluster/drain", v1.Maintenance{Hosts: []string{`"><script>alert(1)</script>`}, Reason: hostile}, nil)
	job := "/jobs/x/test/" + strings.Repeat("w", 60)
	for i, path := range []string{job + "/0", job, job + "/versions", "/", "/cluster", "/history?search=script"} {
		o.tab.Navigate(o.site + path)
		o.waitForText("main", markup)
		o.tab.Until(`!document.querySelector("main :is(script, img, [href^=javascript])") && !document.body.innerText.includes("\u202e")`)
		o.tab.CheckLayout(fmt.Sprint("scheduler-hostile", i))
	}
	o.tab.Navigate(o.site + "/change?do=kill&job=shop/prod/cache")
	seen := o.tab.Eval("document.querySelector('[name=seen]').value")
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if got := r.Header.Get("Authorization") + r.Header.Get("Cookie"); got != "" {
			o.Errorf("credentials were sent to another port: %q", got)
		}
		fmt.Fprintf(w, `<html><form method=post target=_blank action="%s/change?do=kill&job=shop/prod/cache"><input name=seen value=%s></form>`, o.site, seen)
	}))
	defer other.Close()
	o.tab.Navigate(other.URL)
	o.tab.Type("input", "\r")
	o.tab.BringToFront()
	o.tab.Navigate(o.site + "/history?kind=people")
	o.waitForText("#events", "drain: new disks")
	o.tab.Until("!document.querySelector('#events').textContent.includes('kill')")
}

// screenshotObserver takes a screenshot of a task's page on the observer.
func (o operator) screenshotObserver() {
	var failed v1.Tasks
	o.mustDo(http.MethodGet, "/v1/tasks?job=shop/prod/payments&status=FAILED", nil, &failed)
	workDir, _, _ := strings.Cut(failed.Tasks[0].Directory, "/slaves/")
	o.env = append(o.env, "DEWAR_OBSERVER="+o.startObserver(workDir), "DEWAR_MESOS_ROOT="+workDir)
	o.signIn(failed.Tasks[0].ID)
	o.waitForText("main", fatalLine)
	o.screenshot("task", 720)
	o.tab.Navigate("about:blank")
}

// A follower serves the web UI too, and refers to the leader for changes.
func TestFollowerWebUI(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	c := newHACluster(t)
	c.addLocalNode(c.newNode())
	page := strings.TrimPrefix(c.create("web", 1, "sleep 1000"), "/v1")
	c.addLocalNode(c.newNode())
	c.waitFor("the page with a link to the leader", func() bool {
		both := fetch(nil, c.nodes[0].url+page) + fetch(nil, c.nodes[1].url+page)
		return strings.Count(both, "1 running") == 2 && strings.Count(both, ">the leader, ") == 1
	})
	c.waitFor("both nodes", func() bool {
		nodes := fetch(nil, c.nodes[1].url+"/cluster")
		return strings.Contains(nodes, "LEADER") && strings.Contains(nodes, "FOLLOWER")
	})
}
