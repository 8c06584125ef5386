package service

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/taskdir"
)

// usageReaderFunc stands in for the observers.
type usageReaderFunc func(ctx context.Context, host string) (v1.TaskUsage, error)

func (f usageReaderFunc) ReadUsage(ctx context.Context, host string, _ []taskdir.Container) ([]v1.TaskUsage, error) {
	u, err := f(ctx, host)
	return []v1.TaskUsage{u}, err
}

// runInstances scales the job in webFile to one more than running, and runs instance N on hostN.
// The last one stays pending.
func runInstances(t *testing.T, s *Service, running int) {
	t.Helper()
	if _, err := s.Scale(t.Context(), caller(Deploy), webKey, v1.Scale{Instances: running + 1}); err != nil {
		t.Fatal(err)
	}
	var events []fsm.Event
	s.store.View(func(state *fsm.State) {
		for i := range running {
			id, host := state.Instances[fsm.Slot{Job: webKey, Instance: i}].Task, fmt.Sprint("host", i)
			events = append(events,
				fsm.Event{At: time.Now(), Assigned: &fsm.Assigned{Task: id, Agent: host, Host: host}},
				fsm.Event{At: time.Now(), Reported: &fsm.Reported{Task: id, Status: fsm.TaskRunning}})
		}
	})
	if _, err := s.store.Propose(t.Context(), events...); err != nil {
		t.Fatal(err)
	}
}

func TestUsageNamesHostsThatFail(t *testing.T) {
	s, reader := newTestService(t), caller(Read).Principal
	runInstances(t, s, 3)
	if _, err := s.Usage(t.Context(), reader, UsageQuery{}); !errors.Is(err, ErrNoObservers) {
		t.Errorf("without observers: got %v, want ErrNoObservers", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var others sync.WaitGroup
	others.Add(2)
	s.config.Usage = usageReaderFunc(func(ctx context.Context, host string) (v1.TaskUsage, error) {
		if host == "host2" { // it hangs until the request times out, which the test hastens
			if _, limited := ctx.Deadline(); !limited {
				t.Error("the request to an observer has no deadline")
			}
			others.Wait()
			cancel()
			return v1.TaskUsage{}, ctx.Err()
		}
		defer others.Done()
		if host == "host1" {
			return v1.TaskUsage{}, errors.New("too old")
		}
		return v1.TaskUsage{Job: "forged", Used: v1.Resources{RAM: new(int64(5))}, Limits: v1.Resources{RAM: new(int64(9))}}, nil
	})
	before := s.node.cursor()
	got, err := s.Usage(ctx, reader, UsageQuery{Job: "www/*/*"})
	if err != nil || len(got.Tasks) != 3 || len(got.Problems) != 2 {
		t.Fatalf("Usage() = %+v, %v; want 3 tasks and 2 problems", got, err)
	}
	if u := got.Tasks[0]; u.Job != string(webKey) || *u.Used.RAM != 5 || *u.Limits.RAM != 9 || *u.Limits.CPU != 1 {
		t.Errorf("measured task: %+v", u)
	}
	if u := got.Tasks[1]; u.Used != (v1.Resources{}) || u.Limits.RAM == nil {
		t.Errorf("task that was not measured: %+v", u)
	}
	if p := got.Problems; p[0].Host != "host1" || p[1].Host != "host2" || !strings.Contains(p[1].Error, "did not respond") {
		t.Errorf("problems: %+v", p)
	}
	if after := s.node.cursor(); after != before {
		t.Errorf("measuring caused %d events, want none", after-before)
	}
}

func TestUsageCountsRestartsOfEarlierTasks(t *testing.T) {
	state := &fsm.State{
		Instances: map[fsm.Slot]*fsm.Instance{{Job: webKey}: {Task: "t2"}},
		Tasks: map[string]*fsm.Task{
			"t1": {ID: "t1", Job: webKey, Status: fsm.TaskFailed, Health: &health.Summary{Restarts: 3}},
			"t2": {ID: "t2", Job: webKey, Status: fsm.TaskRunning, Health: &health.Summary{Restarts: 1}, Ancestor: "t1"},
		},
	}
	if got := *newTaskUsage(state, state.Tasks["t2"], nil).Restarts; got != 5 {
		t.Errorf("got %d restarts, want 5: four of processes and one of the task", got)
	}
}

func TestUsageLimitsConcurrentRequests(t *testing.T) {
	s := newTestService(t)
	runInstances(t, s, 4)
	s.usageSlots = make(chan struct{}, 2)
	ctx, cancel := context.WithCancel(t.Context())
	started, release := make(chan string, 4), make(chan struct{})
	s.config.Usage = usageReaderFunc(func(_ context.Context, host string) (v1.TaskUsage, error) {
		started <- host
		<-release
		return v1.TaskUsage{}, nil
	})
	var first sync.WaitGroup
	first.Go(func() { _, _ = s.Usage(t.Context(), caller(Read).Principal, UsageQuery{Instances: []int{0, 1}}) })
	<-started
	<-started
	cancel() // the second request times out while the first holds all slots
	got, err := s.Usage(ctx, caller(Read).Principal, UsageQuery{Instances: []int{3}})
	close(release)
	first.Wait()
	if err != nil || len(started) > 0 || len(got.Problems) != 1 || !strings.Contains(got.Problems[0].Error, "too many hosts") {
		t.Errorf("Usage() = %+v, %v after %d more requests; want a problem and no request", got, err, len(started))
	}
}
