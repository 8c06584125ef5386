package minimesos_test

import (
	"errors"
	"net/http"
	"slices"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/internal/minimesos"
	"github.com/dewarhq/dewar/internal/minimesos/faults"
)

// world is a cluster with a running task. Its state is that of a recorded conversation
// after the scheduler has acknowledged TASK_RUNNING.
type world struct {
	*player
	scheduler, executor *client
	all                 []*line
}

func begin(t *testing.T, name string) world {
	lines := readTrace(t, name)
	p := &player{t: t, name: name, lines: lines[:slices.IndexFunc(lines, func(l *line) bool { return l.T > 1.19 })]}
	p.play()
	return world{p, p.clients["scheduler"], p.clients["executor"], lines}
}

// recall repeats the first recorded call of a type, and returns the status of the answer.
func (w world) recall(who, kind string) (int, error) {
	l := w.all[slices.IndexFunc(w.all, func(l *line) bool { return l.Dir == "->" && l.Who == who && l.kind() == kind })]
	c := w.clients[who]
	answer, _, err := c.send(w.ids.now(l.Body), map[string]string{"Mesos-Stream-Id": c.stream})
	if err != nil {
		return 0, err
	}
	return answer.StatusCode, nil
}

func (w world) comes(to *client, kind string) tree {
	w.t.Helper()
	event := to.next("")
	if event.text("type") != kind {
		w.t.Fatalf("%v comes, not %s", event, kind)
	}
	return event
}

func TestFaults(t *testing.T) {
	t.Parallel()
	w := begin(t, "basic")
	say := func(who, kind string, status int) {
		t.Helper()
		if got, err := w.recall(who, kind); got != status || (err != nil) != (status == 0) {
			t.Fatalf("%s is answered %d, %v, not %d", kind, got, err, status)
		}
	}

	t.Log("a KILL that is lost, and the next that is held back")
	w.cluster.Inject(minimesos.ToExecutors(0), faults.Rule{Message: "KILL", Next: 1, Do: faults.Drop})
	say("scheduler", "KILL", http.StatusAccepted)
	say("scheduler", "MESSAGE", http.StatusAccepted)
	w.comes(w.executor, "MESSAGE")
	heal := w.cluster.Inject(minimesos.ToAgent(0), faults.Rule{Message: "Kill", Do: faults.Hold})
	say("scheduler", "KILL", http.StatusAccepted)
	say("executor", "MESSAGE", http.StatusAccepted)
	w.comes(w.scheduler, "MESSAGE")
	if rest := w.executor.rest(); len(rest) > 0 {
		t.Errorf("%v has come though it was held back", rest)
	}
	heal()
	w.comes(w.executor, "KILL")

	t.Log("a message twice, one that is refused, and one that is carried out without an answer")
	w.cluster.Inject(minimesos.FromExecutors(0), faults.Rule{Message: "MESSAGE", Next: 1, Do: faults.Twice})
	say("executor", "MESSAGE", http.StatusAccepted)
	w.comes(w.scheduler, "MESSAGE")
	w.comes(w.scheduler, "MESSAGE")
	w.cluster.Inject(minimesos.FromSchedulers(), faults.Rule{Next: 1, Do: faults.Answer, Status: http.StatusServiceUnavailable})
	say("scheduler", "MESSAGE", http.StatusServiceUnavailable)
	w.cluster.Inject(minimesos.FromSchedulers(), faults.Rule{Next: 1, Do: faults.NoAnswer})
	say("scheduler", "MESSAGE", 0)
	w.comes(w.executor, "MESSAGE")

	t.Log("a stream that is cut, and an agent who cannot be reached")
	w.cluster.CutExecutors(0)
	if !w.executor.ended() {
		t.Error("the executor's stream does not end")
	}
	heal = w.cluster.RefuseExecutors(0)
	if _, err := w.recall("executor", "MESSAGE"); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("a refused connection: %v", err)
	}
	heal()
	say("executor", "SUBSCRIBE", http.StatusOK)
	w.comes(w.executor, "SUBSCRIBED")
}

func TestHooksDone(t *testing.T) {
	t.Parallel()
	w := begin(t, "agent-unreachable")
	heal := w.cluster.Part(0)
	for _, state := range []string{"TASK_UNREACHABLE", "TASK_RUNNING"} {
		update := w.comes(w.scheduler, "UPDATE")
		if got := update.text("update", "status", "state"); got != state {
			t.Fatalf("the task of a parted agent is %s, not %s", got, state)
		}
		if state == "TASK_UNREACHABLE" {
			w.comes(w.scheduler, "FAILURE")
			heal()
		}
	}
}

func TestClusterIsContinued(t *testing.T) {
	t.Parallel()
	config := minimesos.Config{Dir: t.TempDir(), Agents: 2, Socket: true}
	var before []string
	for range 2 {
		c, err := minimesos.Start(config)
		if err != nil {
			t.Fatal(err)
		}
		now := []string{c.Master(), c.Agent(0), c.Agent(1)}
		if err := c.Close(); err != nil {
			t.Error(err)
		}
		if before != nil && !slices.Equal(now, before) {
			t.Errorf("the cluster is at %v, and was at %v", now, before)
		}
		before = now
	}
}
