package mesos

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/encoding/codecs"
	"github.com/mesos/mesos-go/api/v1/lib/httpcli"
	"github.com/mesos/mesos-go/api/v1/lib/httpcli/httpsched"
	"github.com/mesos/mesos-go/api/v1/lib/scheduler"
	"github.com/mesos/mesos-go/api/v1/lib/scheduler/calls"
)

// framework is a scheduler that the tests control. It records each update once per UUID, in the
// order of arrival, and acknowledges it.
type framework struct {
	t          *testing.T
	caller     calls.Caller
	disconnect context.CancelFunc
	done       chan struct{}

	mu         sync.Mutex
	changed    *sync.Cond
	id         string
	offers     []mesos.Offer
	updates    map[string][]mesos.TaskStatus // by task
	seen       map[string]bool               // by uuid
	duplicates int
	failures   []scheduler.Event_Failure
}

// subscribe returns a framework of the master at address, which disconnects at the end
// of the test.
func subscribe(t *testing.T, address string) *framework {
	t.Helper()
	return subscribeAs(t, address, mesos.DefaultRole)
}

// subscribeAs is like subscribe, for a role.
func subscribeAs(t *testing.T, address, role string) *framework {
	t.Helper()
	f := &framework{t: t, done: make(chan struct{}), updates: make(map[string][]mesos.TaskStatus), seen: make(map[string]bool)}
	f.changed = sync.NewCond(&f.mu)
	f.caller = httpsched.NewCaller(httpcli.New(
		httpcli.Endpoint("http://"+address+"/api/v1/scheduler"),
		httpcli.Codec(codecs.ByMediaType[codecs.MediaTypeProtobuf]),
	))
	checkpoint, forever := true, 3600.0
	info := &mesos.FrameworkInfo{
		User: "root", Name: t.Name(), Checkpoint: &checkpoint, FailoverTimeout: &forever, Roles: []string{role},
		Capabilities: []mesos.FrameworkInfo_Capability{{Type: mesos.FrameworkInfo_Capability_MULTI_ROLE}, {Type: mesos.FrameworkInfo_Capability_PARTITION_AWARE}},
	}
	ctx, leave := context.WithCancel(context.Background())
	f.disconnect = leave
	events, err := f.caller.Call(ctx, calls.Subscribe(info))
	if err != nil {
		t.Fatalf("subscribe to %s: %v", address, err)
	}
	go func() {
		defer close(f.done)
		for {
			var e scheduler.Event
			if err := events.Decode(&e); err != nil {
				if ctx.Err() == nil && !errors.Is(err, io.EOF) {
					t.Errorf("read events from the master: %v", err)
				}
				return
			}
			f.handleEvent(&e)
		}
	}()
	t.Cleanup(func() {
		leave()
		events.Close()
		<-f.done
	})
	f.waitForEvent("SUBSCRIBED", time.Minute, func() bool { return f.id != "" })
	return f
}

func (f *framework) handleEvent(e *scheduler.Event) {
	f.mu.Lock()
	defer f.mu.Unlock()
	defer f.changed.Broadcast()
	switch e.Type {
	case scheduler.Event_SUBSCRIBED:
		f.id = e.Subscribed.FrameworkID.Value
	case scheduler.Event_OFFERS:
		f.offers = append(f.offers, e.Offers.Offers...)
	case scheduler.Event_RESCIND:
		f.offers = slices.DeleteFunc(f.offers, func(o mesos.Offer) bool { return o.ID == e.Rescind.OfferID })
	case scheduler.Event_FAILURE:
		f.failures = append(f.failures, *e.Failure)
	case scheduler.Event_UPDATE:
		s := e.Update.Status
		if len(s.UUID) > 0 {
			go f.call(calls.Acknowledge(s.AgentID.Value, s.TaskID.Value, s.UUID))
			if f.seen[string(s.UUID)] {
				f.duplicates++
				return
			}
			f.seen[string(s.UUID)] = true
		}
		f.updates[s.TaskID.Value] = append(f.updates[s.TaskID.Value], s)
	}
}

func (f *framework) call(c *scheduler.Call) {
	c.FrameworkID = &mesos.FrameworkID{Value: f.id}
	resp, err := f.caller.Call(context.Background(), c)
	if resp != nil {
		err = errors.Join(err, resp.Close())
	}
	if err != nil {
		f.t.Logf("%s: %v", c.Type, err) // callers wait for the call's effect
	}
}

// waitForEvent waits until ok returns true. It calls ok after every event, with the lock held.
func (f *framework) waitForEvent(what string, timeout time.Duration, ok func() bool) {
	f.t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	end := time.Now().Add(timeout)
	defer time.AfterFunc(timeout, f.changed.Broadcast).Stop()
	for !ok() {
		if time.Now().After(end) {
			f.t.Fatalf("timed out after %s waiting for %s; updates:\n%s", timeout, what, f.formatUpdates())
		}
		f.changed.Wait()
	}
}

// launch accepts the next offer for some tasks and returns the agent.
func (f *framework) launch(tasks ...mesos.TaskInfo) string {
	f.t.Helper()
	offer := f.nextOffer(tasks)
	for i := range tasks {
		tasks[i].AgentID = offer.AgentID
		if tasks[i].Executor != nil {
			tasks[i].Executor.FrameworkID = &mesos.FrameworkID{Value: f.id}
		}
	}
	f.accept(offer, calls.OpLaunch(tasks...))
	return offer.AgentID.Value
}

// launchGroup accepts the next offer for a group with one task.
func (f *framework) launchGroup(executor mesos.ExecutorInfo, task mesos.TaskInfo) {
	f.t.Helper()
	task.Executor = &executor
	offer := f.nextOffer([]mesos.TaskInfo{task})
	task.Executor, task.AgentID = nil, offer.AgentID
	executor.FrameworkID = &mesos.FrameworkID{Value: f.id}
	f.accept(offer, calls.OpLaunchGroup(executor, task))
}

func (f *framework) accept(offer mesos.Offer, op mesos.Offer_Operation) {
	accept := calls.Accept(calls.OfferOperations{op}.WithOffers(offer.ID))
	f.call(accept.With(calls.RefuseSeconds(refuseInterval)))
}

// nextOffer returns the next offer that fits the tasks.
func (f *framework) nextOffer(tasks []mesos.TaskInfo) (offer mesos.Offer) {
	f.t.Helper()
	f.waitForEvent("an offer", 30*time.Second, func() bool {
		for len(f.offers) > 0 {
			offer, f.offers = f.offers[0], f.offers[1:]
			if fits(offer, tasks) {
				return true
			}
			go f.call(calls.Decline(offer.ID).With(calls.RefuseSeconds(refuseInterval)))
		}
		return false
	})
	return offer
}

// refuseInterval is the time after which declined resources are offered again.
const refuseInterval = 50 * time.Millisecond

// fits reports whether an offer has enough resources for tasks. The resources of exited
// executors are offered in pieces.
func fits(offer mesos.Offer, tasks []mesos.TaskInfo) bool {
	left := make(map[string]float64)
	for _, r := range offer.Resources {
		left[r.Name] += amount(r)
	}
	for _, t := range tasks {
		for _, r := range append(t.Resources, t.GetExecutor().GetResources()...) {
			left[r.Name] -= amount(r)
		}
	}
	return left["cpus"] > -1e-9 && left["mem"] > -1e-9 && left["ports"] >= 0
}

// amount returns the amount of a resource, or its number of elements.
func amount(r mesos.Resource) float64 {
	n := r.GetScalar().GetValue()
	for _, in := range r.GetRanges().GetRange() {
		n += float64(in.End - in.Begin + 1)
	}
	return n
}

func (f *framework) kill(task string, grace time.Duration) {
	kill := calls.Kill(task, "")
	if grace >= 0 {
		kill.Kill.KillPolicy = &mesos.KillPolicy{GracePeriod: &mesos.DurationInfo{Nanoseconds: grace.Nanoseconds()}}
	}
	f.call(kill)
}

// waitForState waits for a state of a task and returns the update with that state.
func (f *framework) waitForState(task string, state mesos.TaskState, timeout time.Duration) mesos.TaskStatus {
	f.t.Helper()
	var found mesos.TaskStatus
	f.waitForEvent(fmt.Sprintf("%s of %s", state, task), timeout, func() bool {
		for _, s := range f.updates[task] {
			if s.GetState() == state {
				found = s
				return true
			}
		}
		return false
	})
	return found
}

// isTerminal reports whether a state is terminal.
func isTerminal(s mesos.TaskState) bool {
	switch s {
	case mesos.TASK_STAGING, mesos.TASK_STARTING, mesos.TASK_RUNNING, mesos.TASK_KILLING, mesos.TASK_UNREACHABLE:
		return false
	}
	return true
}

// states returns the states of a task in the order of their updates. It skips updates that only
// carry a new health summary, because their number depends on timing.
func (f *framework) states(task string) []mesos.TaskState {
	f.mu.Lock()
	defer f.mu.Unlock()
	var all []mesos.TaskState
	updates := f.updates[task]
	for i, s := range updates {
		if i > 0 && !isTerminal(s.GetState()) && updates[i-1].GetState() == s.GetState() && !s.Labels.Equal(updates[i-1].Labels) {
			continue
		}
		all = append(all, s.GetState())
	}
	return all
}

// formatUpdates returns all updates as text. The caller must hold the lock.
func (f *framework) formatUpdates() string {
	var b strings.Builder
	for task, updates := range f.updates {
		fmt.Fprintf(&b, "%s:", task)
		for _, s := range updates {
			fmt.Fprintf(&b, " %s", s.GetState())
			if s.GetMessage() != "" {
				fmt.Fprintf(&b, " (%s)", s.GetMessage())
			}
		}
		b.WriteByte('\n')
	}
	return b.String()
}
