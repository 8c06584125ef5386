package cli

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/internal/logging"
	"github.com/dewarhq/dewar/scheduler/api"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/scheduler/store"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/updates"
	"github.com/dewarhq/dewar/test/support/wait"
)

// testScheduler is a store with its API. There is no Mesos: the tests set the states of
// tasks.
type testScheduler struct {
	*store.Store
	url  string
	stop context.CancelFunc
	done chan error

	driver *updates.Driver
	proxy  *httptest.Server
}

func startScheduler(dir, sandboxes string, logf func(string, ...any)) (*testScheduler, error) {
	log := logging.NewFunc(logf)
	s, err := store.Open(store.Config{Dir: dir, Name: "here", Log: log})
	if err != nil {
		return nil, err
	}
	select {
	case <-s.Leading():
	case <-time.After(30 * time.Second):
		return nil, errors.Join(errors.New("the store did not become leader"), s.Close())
	}
	if err := s.UpgradeFormat(context.Background()); err != nil { // as a leader does
		return nil, errors.Join(err, s.Close())
	}
	svc, err := service.New(service.Config{Store: s, Version: "9", Log: log, Directory: func(_ string, t *fsm.Task) string {
		return filepath.Join(sandboxes, t.ID)
	}})
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	server, err := api.Listen(svc, api.Config{Listen: "127.0.0.1:0", Log: log})
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	target, err := url.Parse(server.URL())
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}

	// A command sees an update only after its next steps, so that no script has to wait for them.
	driver := updates.NewDriver(s)
	forward := httputil.NewSingleHostReverseProxy(target)
	forward.ModifyResponse = func(resp *http.Response) error { return driver.Advance(resp.Request.Context()) }
	proxy := httptest.NewServer(forward)

	ctx, stop := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- server.Serve(ctx) }()
	return &testScheduler{Store: s, url: proxy.URL, stop: stop, done: done, driver: driver, proxy: proxy}, nil
}

func (s *testScheduler) close() error {
	s.stop()
	s.proxy.Close()
	return errors.Join(<-s.done, s.Close())
}

// latestTask waits until an instance has a task and returns it.
func (s *testScheduler) latestTask(slot fsm.Slot) (t *fsm.Task, err error) {
	found := wait.Poll(wait.DefaultTimeout, func() bool {
		s.View(func(state *fsm.State) {
			if inst := state.Instances[slot]; inst != nil {
				t = state.Tasks[inst.Task]
			}
		})
		return t != nil
	})
	if !found {
		return nil, fmt.Errorf("timed out waiting for a task of %s", slot)
	}
	return t, nil
}

// setTaskStatus sets the status of the latest task of an instance, as Mesos would report it.
// A task without an agent is first placed on hostN, where N is the instance.
func (s *testScheduler) setTaskStatus(slot fsm.Slot, status fsm.Status, message string) error {
	t, err := s.latestTask(slot)
	if err != nil {
		return err
	}
	var events []fsm.Event
	if i := slot.Instance; t.Status == fsm.TaskPending {
		events = append(events, fsm.Event{At: time.Now(), Assigned: &fsm.Assigned{
			Task: t.ID, Agent: fmt.Sprintf("A%d", i), Host: fmt.Sprintf("host%d", i), Ports: map[string]int{"http": 31000 + i},
		}})
	}
	events = append(events, fsm.Event{At: time.Now(), Reported: &fsm.Reported{Task: t.ID, Status: status, Message: message}})
	outcomes, err := s.Propose(context.Background(), events...)
	for _, o := range outcomes {
		if o.Rejection != nil {
			err = errors.Join(err, o.Rejection)
		}
	}
	return errors.Join(err, s.driver.Advance(context.Background()))
}

// startScriptScheduler starts a scheduler and sets DEWAR_SCHEDULER, so that dewar finds it.
func startScriptScheduler(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 0 {
		ts.Fatalf("usage: scheduler")
	}
	// The scheduler logs from its own goroutines, for which ts.Logf is not safe.
	t := ts.Value("t").(testscript.T)
	logf := func(format string, args ...any) { t.Log(fmt.Sprintf(format, args...)) }
	s, err := startScheduler(ts.MkAbs("scheduler"), "/var/lib/mesos", logf)
	ts.Check(err)
	ts.Defer(func() { ts.Check(s.close()) })
	ts.Setenv("DEWAR_SCHEDULER", s.url)
	*ts.Value("scheduler").(*testScheduler) = *s
}

func setScriptTaskStatus(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: becomes JOB/INSTANCE STATUS [MESSAGE]")
	}
	var slot fsm.Slot
	ts.Check(slot.UnmarshalText([]byte(args[0])))
	ts.Check(ts.Value("scheduler").(*testScheduler).setTaskStatus(slot, fsm.Status(args[1]), strings.Join(args[2:], " ")))
}

// On a terminal a job's progress is a bar that is redrawn in place.
func TestProgressOnTerminal(t *testing.T) {
	needs.AnyUser(t)
	s, err := startScheduler(t.TempDir(), "", t.Logf)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := s.close(); err != nil {
			t.Error(err)
		}
	}()
	file := filepath.Join(t.TempDir(), "job.yaml")
	if err := os.WriteFile(file, []byte(`{jobs: [{cluster: c, role: www, environment: prod, name: web, instances: 2, service: true,
		task: {resources: {cpu: 1, ram: 64MB, disk: 64MB}, processes: [{name: p, cmdline: x}]}}]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	p := startOnTerminal(t, []string{"DEWAR_SCHEDULER=" + s.url, "TERM=xterm"}, programs.Path(t, "dewar"), "job", "create", "--wait", file)
	for i := range 2 {
		p.waitForOutput(strings.Repeat("█", 10*i) + "░░░░░░░░░░  " + strconv.Itoa(i) + " of 2")
		if err := s.setTaskStatus(fsm.Slot{Job: "www/prod/web", Instance: i}, fsm.TaskRunning, ""); err != nil {
			t.Fatal(err)
		}
	}
	p.waitForOutput("\x1b[1A\rwww/prod/web  ████████████████████  2 of 2  2 running")
	if status := p.wait(); status != cmdio.ExitSuccess {
		t.Errorf("exit status %d", status)
	}
}
