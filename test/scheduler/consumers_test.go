package scheduler

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"html"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/go-zookeeper/zk"
	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/view/taskview"
)

// consumers are the places that report the health of an instance. Each returns an error if it
// disagrees with c.want.
var consumers = []struct {
	name  string
	check func(r *round, c *healthCase) error
}{
	{"status update", checkLabel},
	{"ServerSet", checkServerSet},
	{"/v1/endpoints", checkEndpoints},
	{"job status", checkJobStatus},
	{"job why", checkJobWhy},
	{"scheduler metrics", checkSchedulerMetrics},
	{"dewar status", checkAgentStatus},
	{"agent metrics", checkAgentMetrics},
	{"update", checkUpdate},
	{"uptime", checkUptime},
	{"scheduler pages", checkSchedulerPages},
	{"observer page", checkObserverPage},
}

// round is one snapshot of the consumers that report on all jobs at once.
type round struct {
	*healthCluster
	last bool // the time for agreement is up

	mesosTasks       []mesos.Task
	endpoints        v1.Endpoints
	jobStatus        string
	jobWhy           string
	schedulerMetrics string
	agentTasks       map[string]taskview.Status // by ID
	agentMetrics     string
}

func (h *healthCluster) newRound() *round {
	h.Helper()
	r := &round{healthCluster: h, mesosTasks: h.mesosTasks(), agentTasks: map[string]taskview.Status{}}
	h.mustDo(http.MethodGet, "/v1/endpoints", nil, &r.endpoints)
	r.schedulerMetrics = fetch(nil, h.url+"/metrics")
	r.jobStatus = h.cli.dewar(0, "job", "status", "*/test/case*")
	r.jobWhy = h.cli.dewar(0, "job", "why", "*/test/case*")
	for line := range strings.Lines(h.cli.dewar(0, h.onAgent("status", "--json")...)) {
		var status taskview.Status
		if err := json.Unmarshal([]byte(line), &status); err != nil {
			h.Fatalf("dewar status --json: %v: %s", err, line)
		}
		r.agentTasks[status.ID] = status
	}
	r.agentMetrics = fetch(nil, h.observer+"/metrics")
	return r
}

// mesosTasks returns the tasks that the Mesos master knows, with their status updates.
func (h *healthCluster) mesosTasks() []mesos.Task {
	h.Helper()
	got := h.queryMaster("GET_TASKS")
	return slices.Concat(got.GetTasks.Tasks, got.GetTasks.CompletedTasks)
}

// expect returns an error if a consumer's value differs from the wanted one.
func expect[T comparable](what string, got, want T) error {
	if got != want {
		return fmt.Errorf("%s is %v, want %v", what, got, want)
	}
	return nil
}

// expectText returns an error if a text lacks one of the parts.
func expectText(text string, parts ...string) error {
	for _, part := range parts {
		if !strings.Contains(text, part) {
			return fmt.Errorf("no %q in %q", part, text)
		}
	}
	return nil
}

// expectCrashLoop compares a consumer's view with the wanted one. A process whose check keeps
// failing enters a crash loop only after minutes, so either view is right then.
func (c *healthCase) expectCrashLoop(got bool) error {
	if c.want.failed && !c.want.crashLoop {
		return nil
	}
	return expect("crash loop", got, c.want.crashLoop)
}

// expectSummary compares the summary of one task. A task that has failed knows nothing of the
// crash loop of its instance.
func (c *healthCase) expectSummary(s health.Summary) error {
	err := errors.Join(expect("ready", s.Ready, c.want.ready), expect("listed", s.Listed, c.want.listed),
		expect("stopping", s.Stopping && !c.want.failed, c.want == stopping),
		expect("a failure", s.LastFailure.Value().Process == c.victim, c.want.failed),
		expectText(fmt.Sprint(s.LastFailure.Value()), c.cause()...))
	if c.failsTask {
		return err
	}
	return errors.Join(err, c.expectCrashLoop(s.CrashLoop == c.victim))
}

func checkLabel(r *round, c *healthCase) error {
	i := slices.IndexFunc(r.mesosTasks, func(t mesos.Task) bool { return t.TaskID.Value == c.task })
	if i < 0 || len(r.mesosTasks[i].Statuses) == 0 {
		return fmt.Errorf("the master has no status of task %q", c.task)
	}
	status := r.mesosTasks[i].Statuses[len(r.mesosTasks[i].Statuses)-1]
	for _, label := range status.GetLabels().GetLabels() {
		if label.Key == health.Label {
			summary, err := health.Decode(label.GetValue())
			return errors.Join(err, c.expectSummary(summary))
		}
	}
	return fmt.Errorf("%s has no label %s", status.GetState(), health.Label)
}

func checkServerSet(r *round, c *healthCase) error {
	members, _, err := r.zk.Children(serverSetRoot + "/" + c.key)
	if err != nil && !errors.Is(err, zk.ErrNoNode) {
		return err
	}
	return expect("listed", len(members) > 0, c.want.listed)
}

func checkEndpoints(r *round, c *healthCase) error {
	return expect("listed", slices.ContainsFunc(r.endpoints.Endpoints, func(e v1.Endpoint) bool { return e.Job == c.key }), c.want.listed)
}

// section returns the lines of a command's output from the first that contains key up to the
// first that names another job.
func section(output, key string) string {
	var b strings.Builder
	for line := range strings.Lines(output) {
		if strings.Contains(line, key) || b.Len() > 0 && !strings.Contains(line, "/test/case") {
			b.WriteString(line)
		} else if b.Len() > 0 {
			break
		}
	}
	return b.String()
}

var instanceRow = regexp.MustCompile(`(?m)^0 .*?  (yes|no|degraded) +(\d+)(.*)$`)

func checkJobStatus(r *round, c *healthCase) error {
	status := section(r.jobStatus, c.key)
	row := instanceRow.FindStringSubmatch(status)
	if row == nil {
		return fmt.Errorf("no instance in %q", status)
	}
	cause := row[3]
	if _, rest, ok := strings.Cut(status, "\nfailing "); ok { // the cause of a crash loop is above the table
		cause, _, _ = strings.Cut(rest, "\n")
	}
	err := errors.Join(expect("READY", row[1], c.want.pick("yes", "degraded", "no")),
		expectText(status, c.want.pick("1 of 1 ready", "0 of 1 ready, 1 serving", "0 of 1 ready")),
		c.expectCrashLoop(strings.Contains(row[3], "crash loop")), expectText(cause, c.cause()...))
	if c.want.crashLoop || !c.want.failed {
		err = errors.Join(err, expect("restarted", row[2] != "0", c.want.crashLoop))
	}
	return err
}

func checkJobWhy(r *round, c *healthCase) error {
	why := section(r.jobWhy, c.key)
	first, _, _ := strings.Cut(why, "\n")
	return errors.Join(expect(fmt.Sprintf("all run, in %q,", why), strings.Contains(why, "all instances are ready"), c.want.ready),
		c.expectCrashLoop(strings.Contains(why, "crash loop")), expectText(first, c.cause()...))
}

// sample returns the value of the series with a name and labels, or "0" if there is none.
func sample(metrics, series string) string {
	for line := range strings.Lines(metrics) {
		if value, ok := strings.CutPrefix(line, series+" "); ok {
			return strings.TrimSpace(value)
		}
	}
	return "0"
}

func checkSchedulerMetrics(r *round, c *healthCase) error {
	is := func(name string) bool {
		return sample(r.schedulerMetrics, fmt.Sprintf("dewar_scheduler_job_%s{key=%q}", name, c.key)) == "1"
	}
	return errors.Join(expect("wanted", is("wanted_instances"), true), expect("ready", is("ready_instances"), c.want.ready),
		expect("listed", is("ready_instances") || is("degraded_instances"), c.want.listed), c.expectCrashLoop(is("crash_looping_instances")))
}

var healthWords = []string{"healthy", "degraded", "unhealthy", "starting", "stopping"}

// expectHealthWord compares the HEALTH column on the agent. It is empty for a task that has
// exited, and for a task without checks whose processes are all running.
func (c *healthCase) expectHealthWord(word string) error {
	want := c.want.pick("healthy", "degraded", "unhealthy")
	if c.want == stopping {
		want = "stopping"
	}
	if word == "" && (c.failsTask || !c.want.failed) || word == "starting" && want == "unhealthy" && !c.want.crashLoop {
		return nil
	}
	return expect("HEALTH", word, want)
}

func checkAgentStatus(r *round, c *healthCase) error {
	status := r.agentTasks[c.task]
	return errors.Join(c.expectSummary(status.Summary), c.expectHealthWord(status.Health))
}

func checkAgentMetrics(r *round, c *healthCase) error {
	task := filepath.Base(r.agentTasks[c.task].Directory)
	is := func(series string, labels ...any) bool {
		return sample(r.agentMetrics, fmt.Sprintf(series, labels...)) == "1"
	}
	err := errors.Join(expect("ready", is("dewar_task_ready{task=%q}", task), c.want.ready),
		expect("listed", is("dewar_task_listed{task=%q}", task), c.want.listed))
	if c.failsTask {
		return err
	}
	return errors.Join(err, c.expectCrashLoop(is("dewar_process_crash_loop{process=%q,task=%q}", c.victim, task)))
}

// checkUpdate checks the update that created the job, whose watch period outlasts the test.
func checkUpdate(r *round, c *healthCase) error {
	var all v1.Updates
	r.mustDo(http.MethodGet, "/v1/jobs/"+c.key+"/updates", nil, &all)
	want := "ROLLING_FORWARD"
	if c.want.failed {
		want = "FAILED"
	}
	return expect(fmt.Sprintf("the status, after the failures %v,", all.Updates[0].Failures), all.Updates[0].Status, want)
}

// checkUptime tests whether the time between two requests counts as up.
func checkUptime(r *round, c *healthCase) error {
	var first, second v1.JobStatus
	r.mustDo(http.MethodGet, "/v1/jobs/"+c.key, nil, &first)
	r.mustDo(http.MethodGet, "/v1/jobs/"+c.key, nil, &second)
	if first.SLA == nil || second.SLA == nil {
		return errors.New("no uptime")
	}
	up := second.SLA.Uptime*second.SLA.Window - first.SLA.Uptime*first.SLA.Window
	return expect("up", up > (second.SLA.Window-first.SLA.Window)/2, c.want.ready)
}

var (
	headingState = regexp.MustCompile(`<h1>.*?<span class="state [^"]*">([\w ]+)<`)
	markup       = regexp.MustCompile(`<[^>]*>`)
)

// pageText returns the text of a page without its markup.
func pageText(page string) string { return html.UnescapeString(markup.ReplaceAllString(page, " ")) }

func (r *round) page(url string) string {
	request, err := http.NewRequest(http.MethodGet, url, nil)
	if err != nil {
		r.Fatal(err)
	}
	request.Header.Set("Accept", "text/html") // other requests may get a cached page
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		r.Fatal(err)
	}
	defer response.Body.Close()
	var page bytes.Buffer
	if _, err := page.ReadFrom(response.Body); err != nil {
		r.Fatal(err)
	}
	return page.String()
}

func checkSchedulerPages(r *round, c *healthCase) error {
	page := r.page(r.url + "/jobs/" + c.key + "/0")
	state := headingState.FindStringSubmatch(page)
	if state == nil {
		return fmt.Errorf("no state in %q", page)
	}
	_, list, _ := strings.Cut(r.page(r.url+"/?search="+c.key), `id="jobs"`)
	list, _, _ = strings.Cut(list, `id="now"`)
	return errors.Join(expect("RUNNING", state[1] == "RUNNING", c.want.ready), c.expectCrashLoop(state[1] == "CRASH LOOP"),
		expect("needs attention", strings.Contains(list, "Needs attention"), c.want.failed),
		expect("KILLING", state[1] == "KILLING" && !c.want.failed, c.want == stopping),
		expectText(pageText(list), c.cause()...))
}

func checkObserverPage(r *round, c *healthCase) error {
	_, list, _ := strings.Cut(r.page(r.observerPages+"?search="+c.task), `id="tasks"`)
	list, _, _ = strings.Cut(pageText(list), "Host checks")
	words := strings.Fields(list)
	word := ""
	if i := slices.IndexFunc(words, func(w string) bool { return slices.Contains(healthWords, w) }); i >= 0 {
		word = words[i]
	}
	err := errors.Join(expectText(list, c.task), c.expectHealthWord(word))
	if c.want.ready || c.want.crashLoop {
		err = errors.Join(err, expect(fmt.Sprintf("broken, in %q,", words), strings.Contains(list, "Needs attention") || slices.Contains(words, "Failed"), c.want.crashLoop))
	}
	return err
}
