package pages

import (
	"fmt"
	"html"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/scheduler/api"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/scheduler/store"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/file"
)

const webJob = "/jobs/www/prod/web"

// world is a node with pages. The test proposes what Mesos would report.
type world struct {
	testing.TB
	*Site
	url    string
	tokens map[string]string // by role; the user of the role read is read-user
}

// newWorld starts a node with a token for each role; without roles there is no file of tokens.
func newWorld(t testing.TB, c Config, roles ...string) *world {
	t.Helper()
	w := &world{TB: t, tokens: map[string]string{}}
	var err error
	c.Store, err = store.Open(store.Config{Dir: t.TempDir()})
	w.must(err)
	t.Cleanup(func() { w.must(c.Store.Close()) })
	<-c.Store.Leading()
	w.Site, err = New(t.Context(), c)
	w.must(err)
	config, lines := api.Config{Store: c.Store, Listen: "127.0.0.1:0", Pages: w.Serve}, ""
	for _, role := range roles {
		token, line := client.NewToken(role+"-user", role)
		w.tokens[role], lines = token, lines+line+"\n"
	}
	if lines != "" {
		config.Tokens = filepath.Join(t.TempDir(), "tokens")
		w.must(os.WriteFile(config.Tokens, []byte(lines), 0o600))
	}
	server, err := api.Listen(config)
	w.must(err)
	ended := make(chan error)
	go func() { ended <- server.Serve(t.Context()) }()
	t.Cleanup(func() { w.must(<-ended) })
	w.url = server.URL()
	w.create("www/prod/web", "service: true, instances: 3")
	return w
}

func (w *world) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

func (w *world) propose(events ...core.Event) {
	w.Helper()
	for some := range slices.Chunk(events, 1000) {
		for i := range some {
			some[i].At = time.Now()
		}
		outcomes, err := w.Store.Propose(w.Context(), some...)
		w.must(err)
		for _, o := range outcomes {
			if o.Refusal != nil {
				w.Fatal(o.Refusal)
			}
		}
	}
}

func (w *world) jobOf(key core.Key, fields, secret string) task.Job {
	w.Helper()
	role, environment, name := key.Parts()
	f, err := file.Parse("job", fmt.Appendf(nil, "jobs: [{role: %s, environment: %s, name: %s, cluster: c, %s, "+
		"task: {resources: {cpu: 1, ram: 1GB, disk: 1GB}, processes: [{name: p, cmdline: serve, env: {KEY: %s}}]}}]", role, environment, name, fields, secret))
	w.must(err)
	found, err := f.Jobs(nil)
	w.must(err)
	return *found.Entries[0].Job
}

func (w *world) create(key core.Key, fields string) {
	w.Helper()
	w.propose(core.Event{Created: &core.Created{Job: w.jobOf(key, fields, "secret1")}})
}

func (w *world) update(secret string) {
	w.Helper()
	w.propose(core.Event{Updated: &core.Updated{Job: w.jobOf("www/prod/web", "service: true, instances: 3", secret)}})
}

// fill makes services in ten roles, and lets all tasks run on some agents.
func (w *world) fill(jobs, instances, agents int) {
	var events []core.Event
	j := w.jobOf("r/prod/n", fmt.Sprint("service: true, instances: ", instances), "x")
	for i := range jobs {
		j.Role, j.Name = fmt.Sprint("role", i%10), fmt.Sprint("job", i)
		events = append(events, core.Event{Created: &core.Created{Job: j}})
	}
	w.propose(events...)
	events = nil
	w.Store.View(func(s *core.State) {
		for id, t := range s.Tasks {
			host := fmt.Sprint("host", int(t.Number-1)%agents)
			events = append(events, core.Event{Assigned: &core.Assigned{Task: id, Agent: host, Host: host}}, core.Event{Reported: &core.Reported{Task: id, Status: core.TaskRunning}})
		}
	})
	w.propose(events...)
}

// report gives the task of an instance a status.
func (w *world) report(key core.Key, instance int, status core.Status) {
	r := &core.Reported{Status: status, Message: "out of luck"}
	w.Store.View(func(s *core.State) { r.Task = s.Instances[core.Slot{Job: key, Instance: instance}].Task })
	w.propose(core.Event{Reported: r})
}

// answer is a page that was fetched.
type answer struct {
	testing.TB
	*http.Response
	text string
}

// ask opens a page, or sends a form, with the token of a role. headers are pairs.
func (w *world) ask(role, path string, form url.Values, headers ...string) answer {
	w.Helper()
	r, err := http.NewRequest("GET", w.url+path, strings.NewReader(form.Encode()))
	w.must(err)
	if r.Header.Set("Accept", "text/html"); form != nil {
		r.Method = "POST"
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	if role != "" {
		r.SetBasicAuth("any", w.tokens[role])
	}
	for pair := range slices.Chunk(headers, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	r.Host = r.Header.Get("Host")
	got, err := http.DefaultTransport.RoundTrip(r)
	w.must(err)
	defer got.Body.Close()
	text, err := io.ReadAll(got.Body)
	w.must(err)
	return answer{w, got, string(text)}
}

// has checks the status, and that the texts are there in this order. Those after ! must be nowhere.
func (a answer) has(code int, texts ...string) answer {
	a.Helper()
	rest, ok := html.UnescapeString(a.text), a.StatusCode == code
	for _, text := range texts {
		if never, is := strings.CutPrefix(text, "!"); is {
			ok = ok && !strings.Contains(a.text, never)
		} else if ok {
			_, rest, ok = strings.Cut(rest, text)
		}
	}
	if !ok {
		a.Errorf("%s: want %d with %q, got %d:\n%.5000s", a.Request.URL, code, texts, a.StatusCode, a.text)
	}
	return a
}

// form returns the hidden fields of the page, and pairs of others.
func (a answer) form(pairs ...string) url.Values {
	form := url.Values{}
	for _, m := range regexp.MustCompile(`type="hidden" name="(\w+)" value="(.*?)"`).FindAllStringSubmatch(a.text, -1) {
		form.Set(m[1], m[2])
	}
	for pair := range slices.Chunk(pairs, 2) {
		form.Set(pair[0], pair[1])
	}
	return form
}
