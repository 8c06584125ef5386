package web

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
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/scheduler/store"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/file"
)

const webJob = "/jobs/www/prod/web"

// fixture is a node with pages. The test proposes what Mesos would report.
type fixture struct {
	testing.TB
	*Site
	Store     *store.Store
	url       string
	tokens    map[string]string // by role; the user with the read role is named read-user
	tokenFile string
}

// newFixture starts a node with a token for each role; without roles there is no token file.
// The role deploy:www is limited to the job role www.
func newFixture(t testing.TB, loop service.Loop, roles ...string) *fixture {
	t.Helper()
	f := &fixture{TB: t, tokens: map[string]string{}}
	var err error
	f.Store, err = store.Open(store.Config{Dir: t.TempDir()})
	f.must(err)
	t.Cleanup(func() { f.must(f.Store.Close()) })
	<-f.Store.Leading()
	config := service.Config{Store: f.Store, Loop: loop, DNSName: func(key fsm.Key) string {
		role, environment, name := key.Parts()
		return name + "." + environment + "." + role + ".test"
	}}
	lines := ""
	for _, role := range roles {
		token, line := client.NewToken(role+"-user", role)
		if jobRole, limited := strings.CutPrefix(role, "deploy:"); limited {
			token, line, err = client.NewLimitedToken("ci", []string{jobRole})
			f.must(err)
		}
		f.tokens[role] = token
		lines += line + "\n"
	}
	if lines != "" {
		config.Tokens = filepath.Join(t.TempDir(), "tokens")
		f.tokenFile = config.Tokens
		f.must(os.WriteFile(config.Tokens, []byte(lines), 0o600))
	}
	svc, err := service.New(config)
	f.must(err)
	f.Site, err = New(t.Context(), svc, Config{URL: "http://s1.test:8081"})
	f.must(err)
	server, err := api.Listen(svc, api.Config{Listen: "127.0.0.1:0", Fallback: f.Serve})
	f.must(err)
	done := make(chan error)
	go func() { done <- server.Serve(t.Context()) }()
	t.Cleanup(func() { f.must(<-done) })
	f.url = server.URL()
	f.create("www/prod/web", "service: true, instances: 3")
	return f
}

func (f *fixture) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f *fixture) propose(events ...fsm.Event) {
	f.Helper()
	for batch := range slices.Chunk(events, 1000) {
		for i := range batch {
			batch[i].At = time.Now()
		}
		outcomes, err := f.Store.Propose(f.Context(), batch...)
		f.must(err)
		for _, o := range outcomes {
			if o.Rejection != nil {
				f.Fatal(o.Rejection)
			}
		}
	}
}

func (f *fixture) newJob(key fsm.Key, fields, secret string) task.Job {
	f.Helper()
	role, environment, name := key.Parts()
	return f.parseJob(fmt.Sprintf("jobs: [{role: %s, environment: %s, name: %s, cluster: c, %s, "+
		"task: {resources: {cpu: 1, ram: 1GB, disk: 1GB}, processes: [{name: p, cmdline: serve, env: {KEY: %s}}]}}]", role, environment, name, fields, secret))
}

func (f *fixture) parseJob(yaml string) task.Job {
	f.Helper()
	parsed, err := file.Parse("job", []byte(yaml))
	f.must(err)
	found, err := parsed.Jobs(nil)
	f.must(err)
	return *found.Entries[0].Job
}

func (f *fixture) create(key fsm.Key, fields string) {
	f.Helper()
	f.propose(fsm.Event{Created: &fsm.Created{Job: f.newJob(key, fields, "secret1")}})
}

func (f *fixture) update(secret string) {
	f.Helper()
	f.propose(fsm.Event{Updated: &fsm.Updated{Job: f.newJob("www/prod/web", "service: true, instances: 3", secret)}})
}

// populate creates services in ten roles, and marks all tasks as running on the given number of agents.
func (f *fixture) populate(jobs, instances, agents int) {
	var events []fsm.Event
	j := f.newJob("r/prod/n", fmt.Sprint("service: true, instances: ", instances), "x")
	for i := range jobs {
		j.Role, j.Name = fmt.Sprint("role", i%10), fmt.Sprint("job", i)
		events = append(events, fsm.Event{Created: &fsm.Created{Job: j}})
	}
	f.propose(events...)
	events = nil
	f.Store.View(func(s *fsm.State) {
		for id, t := range s.Tasks {
			host := fmt.Sprint("host", int(t.Number-1)%agents)
			events = append(events, fsm.Event{Assigned: &fsm.Assigned{Task: id, Agent: host, Host: host}}, fsm.Event{Reported: &fsm.Reported{Task: id, Status: fsm.TaskRunning}})
		}
	})
	f.propose(events...)
}

// report reports a status for the task of an instance.
func (f *fixture) report(key fsm.Key, instance int, status fsm.Status) {
	r := &fsm.Reported{Status: status, Message: "out of luck"}
	f.Store.View(func(s *fsm.State) { r.Task = s.Instances[fsm.Slot{Job: key, Instance: instance}].Task })
	f.propose(fsm.Event{Reported: r})
}

// response is a page that was fetched.
type response struct {
	testing.TB
	*http.Response
	text string
}

// do opens a page, or sends a form, with the token of a role. headers are pairs.
func (f *fixture) do(role, path string, form url.Values, headers ...string) response {
	f.Helper()
	r, err := http.NewRequest(http.MethodGet, f.url+path, strings.NewReader(form.Encode()))
	f.must(err)
	r.Header.Set("Accept", "text/html")
	if form != nil {
		r.Method = http.MethodPost
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	if role != "" {
		r.SetBasicAuth("any", f.tokens[role])
	}
	for pair := range slices.Chunk(headers, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	r.Host = r.Header.Get("Host")
	got, err := http.DefaultTransport.RoundTrip(r)
	f.must(err)
	defer got.Body.Close()
	text, err := io.ReadAll(got.Body)
	f.must(err)
	return response{f, got, string(text)}
}

// expect checks the status, and that the texts appear in this order.
func (r response) expect(code int, texts ...string) response {
	r.Helper()
	rest, ok := html.UnescapeString(r.text), r.StatusCode == code
	for _, text := range texts {
		if ok {
			_, rest, ok = strings.Cut(rest, text)
		}
	}
	if !ok {
		r.Errorf("%s: want %d with %q, got %d:\n%.5000s", r.Request.URL, code, texts, r.StatusCode, r.text)
	}
	return r
}

// expectAbsent checks that none of the texts appears in the HTML.
func (r response) expectAbsent(texts ...string) response {
	r.Helper()
	for _, text := range texts {
		if strings.Contains(r.text, text) {
			r.Errorf("%s: want no %q, got:\n%.5000s", r.Request.URL, text, r.text)
		}
	}
	return r
}

// form returns the hidden fields of the page, plus the given name-value pairs.
func (r response) form(pairs ...string) url.Values {
	form := url.Values{}
	for _, m := range regexp.MustCompile(`type="hidden" name="(\w+)" value="(.*?)"`).FindAllStringSubmatch(r.text, -1) {
		form.Set(m[1], m[2])
	}
	for pair := range slices.Chunk(pairs, 2) {
		form.Set(pair[0], pair[1])
	}
	return form
}
