package supervisor

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/supervisor/notify"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// If a supervisor is killed during a notification, the next one sends it exactly once.
func TestNotifyAfterSupervisorDeath(t *testing.T) {
	t.Parallel()
	spec := taskOf(shellProcess("fails", "exit 3"))
	spec.Notify = &task.Notify{Command: `echo "$DEWAR_EVENT" >>begun; test -e first && cat >>told && exit; touch first; exec sleep 1000`}
	w := newFixture(t, spec)
	w.start()
	w.waitFor("the first attempt starts", func() bool { _, err := os.Stat(w.sandbox("first")); return err == nil })
	w.killLockHolder(w.dir.Lock())
	if s := w.waitFinished(); s.State != machine.Failed {
		t.Errorf("the task is %s", s.State)
	}
	if got := w.readFile("begun"); got != "failed\nfailed\n" {
		t.Errorf("attempts started: %q", got)
	}
	var output map[string]string
	sent := w.readFile("told")
	if err := json.Unmarshal([]byte(sent), &output); err != nil {
		t.Fatalf("got %q, want one notification in JSON: %v", sent, err)
	}
	if output["event"] != "failed" {
		t.Errorf(`event = %q, want "failed"`, output["event"])
	}
	if !strings.Contains(output["why"], "exited with status 3") {
		t.Errorf(`why = %q, want it to contain "exited with status 3"`, output["why"])
	}
	data, err := os.ReadFile(w.dir.Notified())
	if want := `{"task's command":{"condition":"failed","attempts":2,"done":true}}` + "\n"; err != nil || string(data) != want {
		t.Errorf("the notified file contains %s, %v", data, err)
	}
}

// A server that is killed for hanging is reported once, however often it is restarted.
func TestHungServerIsNotifiedOnce(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	targets := newFakeTargets(t)
	check := targets.check("live")
	check.Action = task.Restart
	web := sleeperWithChecks(check)
	web.MaxFailures = 0
	spec := taskOf(web)
	spec.Notify = &task.Notify{Command: `echo "$DEWAR_EVENT" >>events`}
	f := newFixture(t, spec)
	f.start()
	f.waitForVerdict("live", judge.Healthy)

	for run := range 2 { // fewer failures than a crash loop
		targets.setState("live", "ill")
		f.waitFor("the server is restarted", func() bool { return f.lastRun("web").Run > run })
		targets.setState("live", "ok")
		f.waitForVerdict("live", judge.Healthy)
		f.waitFor("a notification arrives", func() bool { return f.readFile("events") != "" })
	}
	if got := f.readFile("events"); !strings.HasPrefix(got, "failing\n") || strings.Contains(got, "failing\nfailing") {
		t.Errorf("got events %q, want one failing for the outage", got)
	}
}

// The supervisor of a finished task stays until a notification that failed at first has been delivered.
func TestFinishedTaskRetriesNotification(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	var posts atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if posts.Add(1) == 1 {
			w.Header().Set("Retry-After", "1") // sooner than the ordinary retry
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	defer server.Close()
	spec := taskOf(shellProcess("fails", "exit 3"))
	m := machine.New(spec)
	for _, r := range []machine.Record{
		machine.Created{ID: "t", Name: "t", Format: 1},
		machine.Cleaning{Result: machine.Failed},
		machine.Clearing{},
		machine.Cleared{},
		machine.Finished{State: machine.Failed},
	} {
		if err := m.Apply(now(), r); err != nil {
			t.Fatal(err)
		}
	}
	n := notify.New(t.Context(), notify.Config{
		Dir:     task.Dir(t.TempDir()),
		Launch:  task.Launch{Task: spec},
		Machine: m,
		Host:    task.Notify{URL: server.URL},
		Now:     now,
		Logf:    t.Logf,
	})
	t.Cleanup(n.Wait)
	c := cleanup{Config: &Config{}, notifier: n, shim: &shimLink{}, control: &controlServer{}, upgrader: &upgrader{}}
	if err := c.awaitAcknowledged(t.Context(), nil); err != nil {
		t.Fatal(err)
	}
	if got := posts.Load(); got != 2 {
		t.Errorf("got %d attempts, want 2", got)
	}
}
