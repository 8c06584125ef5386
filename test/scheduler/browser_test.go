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
	"github.com/dewarhq/dewar/test/browser"
	"github.com/dewarhq/dewar/test/needs"
	"github.com/dewarhq/dewar/test/transcript"
)

const (
	pagesJobs = "testdata/pages.yaml"
	fatalLine = "FATAL: too many connections"
)

// operator is a user with a browser and a terminal.
type operator struct {
	commands
	tab  *browser.Tab
	site string
}

// sees waits until a part of the page has some texts.
func (o operator) sees(part string, texts ...string) {
	o.Helper()
	for _, text := range texts {
		o.tab.Until(fmt.Sprintf("document.readyState === 'complete' && document.querySelector(%q).textContent.includes(%q)", part, text))
	}
}

func (o operator) looks(name string) {
	o.Helper()
	o.tab.Look("scheduler-" + name)
	o.tab.Accessible()
}

// picture writes a picture for the documents, with -rewrite.
func (o operator) picture(name string, height int) {
	if *transcript.Rewrite {
		o.tab.Picture("../../docs/"+name+".png", height)
	}
}

// confirms makes a change after reading what it does, with the keyboard from the question on.
func (o operator) confirms(change, does, reason string) {
	o.Helper()
	o.tab.Click(fmt.Sprintf("a[href*='do=%s&']", change))
	o.sees(".question", does)
	o.tab.Type("[name=reason]", reason)
	o.tab.Press("\t\r")
	o.tab.Until("location.pathname !== '/change'")
}

func (o operator) signsIn(what string) {
	o.Helper()
	o.tab.Go(strings.TrimSpace(o.dewar(0, "open", "--print", what)))
	o.tab.Until("!document.URL.includes('@') && document.readyState === 'complete'")
}

// An operator finds out in a browser what is wrong with a cluster of `dewar local`, and changes it.
func TestBrowserOnCluster(t *testing.T) {
	needs.Time(t)
	b := browser.New(t)
	w := startLocal(t, "--agents", "3", pagesJobs)
	t.Cleanup(func() {
		_ = w.cluster.Process.Signal(syscall.SIGINT) // Wait says if it had ended
		if err := w.cluster.Wait(); err != nil {
			t.Error(err)
		}
	})
	w.do("GET", "/leader", nil, &v1.Health{})
	o := operator{w.person(), b.Open(w.URLs[0]), w.URLs[0]}
	o.sees("#jobs", "6 running", "3 running", "2 running", "SCHEDULED", "shop / staging")
	o.sees("#jobs li", "shop/prod/payments", "1 throttled", fatalLine)
	o.sees("main", "dewar open --cluster")

	o.tab.Go(o.site + "/jobs/shop/prod/payments/0")
	o.sees("main", "dewar open shop/prod/payments/0")
	o.tab.Until("!document.querySelector('#log, .action')")
	o.signsIn("--cluster")
	o.sees(".menu", "(admin)")
	o.looks("jobs")
	o.picture("jobs", 700)
	o.tab.Type("[name=search]", "pending")
	o.tab.Until("document.querySelectorAll('#jobs li').length === 1")
	o.tab.Press("\t\r")
	o.sees(".reasons", "data/prod/train/0-1", "the nearest is agent")
	o.looks("pending")

	o.followsAlert()
	o.controlsUpdate()
	o.drains()
	o.meetsHostileTask()
	if *transcript.Rewrite {
		o.picturesObserver()
	}
	o.followsLog(b)

	o.tab.WithoutScripts()
	o.tab.Go(o.site + "/")
	o.tab.Type("[name=search]", "cache\r")
	o.tab.Until("document.querySelector('noscript button') && document.querySelectorAll('#jobs li').length === 1")
	o.tab.Click("#jobs a")
	o.confirms("kill", "This ends all instances", "no scripts")
	o.sees("#changes", "no scripts")
}

// followsAlert needs one click from the link in an alert to the log, and one more for a link to the line.
func (o operator) followsAlert() {
	o.tab.Go(o.site + "/jobs/shop/prod/payments")
	o.tab.Click("#failures a")
	o.sees("#log", fatalLine, "nothing to migrate")
	o.sees("#log .c2", "INFO")
	o.looks("instance")
	o.picture("instance", 720)
	o.tab.Type("[name=grep]", "fatal")
	o.tab.Until("document.querySelectorAll('#log div').length === 1")
	o.tab.Until("fetch(document.querySelector('#places a').href).then(r => r.text()).then(t => window.saved = t) && /^.* stderr .*FATAL.*\\n$/.test(window.saved)")
	o.tab.Click("#log a")
	o.sees(".marked", fatalLine)
	o.tab.Click(".unwrap")
	o.tab.Until("location.hash === '#line' && getComputedStyle(document.querySelector('.marked')).whiteSpace === 'pre'")
}

func (o operator) controlsUpdate() {
	o.tab.Go(strings.TrimSpace(o.dewar(0, "job", "open", "shop/prod/web")))
	text, err := os.ReadFile(pagesJobs)
	if err != nil {
		o.Fatal(err)
	}
	web, _, _ := strings.Cut(string(text), "  - {role: shop, environment: prod, name: payments")
	o.do("POST", "/v1/jobs/shop/prod/web/update", []byte(strings.Replace(web, "1.4", "1.5", 1)), nil)
	o.sees("#job", "ROLL_FORWARD_PAUSED", "2 of 6 good", `+ "1.5"`, "Uptime")
	o.looks("job")
	o.picture("job", 880)
	o.confirms("rollback", "brought back to what it was", "slow checkout")
	o.sees(".update", "ROLLED_BACK", "slow checkout")
	o.tab.Click("a[href$=versions]")
	o.sees("main", "Revision 1", "compared with revision 1", `− "1.4"`, "contact: ")
	o.looks("versions")

	o.tab.Go(o.site + "/jobs/data/prod/report")
	o.confirms("run", "runs now", "for the audit")
	o.sees("#job", "Next runs", "ENDED", "1 finished")
	o.looks("schedule")
}

// followsLog does so in one of ten tabs, and on into the next task.
func (o operator) followsLog(b *browser.Browser) {
	for i := range 9 {
		b.Open(fmt.Sprint(o.site, "/history?search=tab", i))
	}
	o.tab.Front()
	o.signsIn("shop/prod/web/5")
	o.sees("#log", "version 1.4 listens")
	o.dewar(0, "task", "run", "shop/prod/web/5", "seq -f 'GET /%g' 300 >>requests")
	o.sees("#log", "GET /300")
	o.tab.Until("Math.abs(document.querySelector('#log').getBoundingClientRect().bottom - document.querySelector('.window').getBoundingClientRect().bottom) < 3")
	o.confirms("restart", "gives instance 5 a new task", "it leaks")
	o.sees("#log", "version 1.4 listens")
	o.sees("#tasks", "KILLED", "it leaks")
}

func (o operator) drains() {
	o.tab.Go(o.site + "/change?do=drain&host=agent1")
	o.looks("change")
	o.tab.Go(o.site + "/cluster")
	o.confirms("drain", "Nothing new is placed", "new disks")
	o.tab.Click(".menu [href='/cluster']")
	o.sees("main", "LEADS", "DRAINED", "new disks", "rack=r2")
	o.tab.Until("document.querySelectorAll('.agents .gauge rect').length === 9")
	o.looks("cluster")
	o.tab.Go(o.site + "/history?job=shop/prod/payments")
	o.looks("history")
}

// meetsHostileTask sees what a job has written as text. A page on another port changes nothing, and gets
// no token.
func (o operator) meetsHostileTask() {
	const markup = `</div><img src=x onerror=alert(1)><script>alert(1)</script>`
	hostile := markup + "\u202e" + strings.Repeat("w", 150)
	o.do("POST", "/v1/jobs", fmt.Appendf(nil, `{"jobs": [{"role": "x", "environment": "test", "name": %q, "cluster": "local", "contact": %q,
		"task": {"processes": [{"name": "p", "cmdline": %q}], "resources": {"cpu": 0.1, "ram": "64MB", "disk": "64MB"}}}]}`,
		strings.Repeat("w", 60), hostile, `printf '`+hostile+`\e]8;;javascript:alert(1)\a\n' >&2; exit 1`), nil)
	o.do("POST", "/v1/cluster/drain", v1.Maintenance{Hosts: []string{`"><script>alert(1)</script>`}, Reason: hostile}, nil)
	job := "/jobs/x/test/" + strings.Repeat("w", 60)
	for i, path := range []string{job + "/0", job, job + "/versions", "/", "/cluster", "/history?search=script"} {
		o.tab.Go(o.site + path)
		o.sees("main", markup)
		o.tab.Until(`!document.querySelector("main :is(script, img, [href^=javascript])") && !document.body.innerText.includes("\u202e")`)
		o.tab.Look(fmt.Sprint("scheduler-hostile", i))
	}
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if got := r.Header.Get("Authorization") + r.Header.Get("Cookie"); got != "" {
			o.Errorf("another port has got %q", got)
		}
		fmt.Fprintf(w, `<html><form method=post target=_blank action="%s/change?do=kill&job=shop/prod/cache"><input name=seen value=1-3></form>`, o.site)
	}))
	defer other.Close()
	o.tab.Go(other.URL)
	o.tab.Type("input", "\r")
	o.tab.Front()
	o.tab.Go(o.site + "/history?kind=people")
	o.sees("#events", "drain: new disks")
	o.tab.Until("!document.querySelector('#events').textContent.includes('kill')")
}

// picturesObserver takes a picture of the observer's page of a task of the cluster.
func (o operator) picturesObserver() {
	var failed v1.Tasks
	o.do("GET", "/v1/tasks?job=shop/prod/payments&status=FAILED", nil, &failed)
	work, _, _ := strings.Cut(failed.Tasks[0].Directory, "/slaves/")
	o.env = append(o.env, "DEWAR_OBSERVER="+o.startObserver(work), "DEWAR_MESOS_ROOT="+work)
	o.signsIn(failed.Tasks[0].ID)
	o.sees("main", fatalLine)
	o.picture("task", 720)
	o.tab.Go("about:blank")
}

// A node that follows has pages, too, and says where changes are made.
func TestPagesOfFollower(t *testing.T) {
	needs.Time(t)
	c := newTrio(t)
	c.addHere(c.newNode())
	page := strings.TrimPrefix(c.create("web", 1, "sleep 1000"), "/v1")
	c.addHere(c.newNode())
	c.await("the page with a link to the leader", func() bool {
		both := fetch(nil, c.nodes[0].url+page) + fetch(nil, c.nodes[1].url+page)
		return strings.Count(both, "1 running") == 2 && strings.Count(both, ", which leads</a>") == 1
	})
	c.await("both nodes", func() bool {
		nodes := fetch(nil, c.nodes[1].url+"/cluster")
		return strings.Contains(nodes, "LEADS") && strings.Contains(nodes, "FOLLOWS")
	})
}
