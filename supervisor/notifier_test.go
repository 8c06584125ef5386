package supervisor

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// A supervisor that is killed while it notifies somebody does not leave that out, and the
// next one does it once.
func TestNotifyAfterDeath(t *testing.T) {
	t.Parallel()
	spec := tasks(sh("fails", "exit 3"))
	spec.Notify = &task.Notify{Command: `echo "$DEWAR_EVENT" >>begun; test -e first && cat >>told && exit; touch first; exec sleep 1000`}
	w := newWorld(t, spec)
	w.start()
	w.until("the first attempt has begun", func() bool { _, err := os.Stat(w.sandbox("first")); return err == nil })
	w.kill9(w.dir.Lock())
	if s := w.finished(); s.State != machine.Failed {
		t.Errorf("the task is %s", s.State)
	}
	if got := w.text("begun"); got != "failed\nfailed\n" {
		t.Errorf("begun were %q", got)
	}
	var told notification
	if err := json.Unmarshal([]byte(w.text("told")), &told); err != nil || told["event"] != "failed" || !strings.Contains(told["why"], "exited with status 3") {
		t.Errorf("told was %v, %v", told, err)
	}
	data, err := os.ReadFile(w.dir.Notified())
	if want := `{"task's command":{"condition":"failed","attempts":2,"done":true}}` + "\n"; err != nil || string(data) != want {
		t.Errorf("the file notified has %s, %v", data, err)
	}
}

// failedTask is a notifier of a task that has failed.
func failedTask(t *testing.T, to task.Notify) *notifier {
	t.Helper()
	spec := tasks(sh("fails", "exit 3"))
	m := machine.New(spec)
	for _, r := range []machine.Record{
		machine.Created{ID: "t", Name: "t", Format: 1}, machine.Cleaning{Result: machine.Failed}, machine.Clearing{}, machine.Cleared{}, machine.Finished{State: machine.Failed},
	} {
		if err := m.Apply(now(), r); err != nil {
			t.Fatal(err)
		}
	}
	dir := task.Dir(t.TempDir())
	l := newLaunched(dir, task.Launch{ID: "t", Task: spec, BaseEnv: map[string]string{"BASH_ENV": "/tmp/x"}})
	until, leave := context.WithCancel(context.Background())
	driven := drivenTask{&Config{Dir: dir, Notify: to, Log: t.Output()}, &l, m, until}
	n := newNotifier(driven, &askers{drivenTask: driven})
	t.Cleanup(func() { leave(); n.running.Wait() })
	return n
}

// A server that does not take a notification gets it four times, and then no more.
func TestNotifyInVain(t *testing.T) {
	pauses := attemptPauses
	attemptPauses = []time.Duration{time.Millisecond, time.Millisecond, time.Millisecond}
	defer func() { attemptPauses = pauses }()
	var posts atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var got notification
		body, err := io.ReadAll(r.Body)
		if err == nil {
			err = json.Unmarshal(body, &got)
		}
		if err != nil || got["event"] != "failed" || r.Method != http.MethodPost || r.URL.String() != "/alerts?to=me" || r.Header.Get("Content-Type") != "application/json" {
			t.Errorf("%s %s has %s, %v", r.Method, r.URL, body, err)
		}
		posts.Add(1)
		http.Redirect(w, r, "/elsewhere", http.StatusFound)
	}))
	defer server.Close()
	n := failedTask(t, task.Notify{URL: server.URL + "/alerts?to=me"})
	c := cleanup{Config: n.config, notifier: n, shim: &shimLink{}, control: &controlServer{}, upgrade: &upgrade{}}
	if err := c.awaitAcknowledged(t.Context(), nil); err != nil {
		t.Error(err)
	}
	if posts.Load() != 4 {
		t.Errorf("it got %d", posts.Load())
	}
	again := newNotifier(n.drivenTask, &askers{drivenTask: n.drivenTask})
	again.follow()
	if last := again.receivers[0]; last.busy || last.Done || last.Attempts != 4 {
		t.Errorf("the next supervisor begins with %+v", last)
	}
}

// The machine's command gets nothing from the task that could make bash execute something.
func TestMachineCommandIsApart(t *testing.T) {
	n := failedTask(t, task.Notify{Command: "true"})
	in := n.receivers[0].place.Spec
	if env := strings.Join(in.Env, "\n"); in.Cwd != "/" || strings.Contains(env, "BASH_ENV") || strings.Contains(env, filepath.Base(string(n.launch.dir))) {
		t.Errorf("it begins in %s with %q", in.Cwd, in.Env)
	}
}
