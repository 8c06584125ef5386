package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/encoding"
	"github.com/mesos/mesos-go/api/v1/lib/encoding/codecs"
	"github.com/mesos/mesos-go/api/v1/lib/httpcli"
	"github.com/mesos/mesos-go/api/v1/lib/httpcli/httpsched"
	"github.com/mesos/mesos-go/api/v1/lib/scheduler"
	"github.com/mesos/mesos-go/api/v1/lib/scheduler/calls"

	"github.com/dewarhq/dewar/sandbox"
)

// framework is a scheduler with a single goroutine: it reads the master's events only
// while it waits for one of them.
type framework struct {
	id     string
	caller calls.Caller
	events encoding.Decoder
	offers []mesos.Offer
	leave  func() error
}

// waitTimeout limits every wait.
const waitTimeout = time.Minute

func subscribe(master string) (*framework, error) {
	f := &framework{caller: httpsched.NewCaller(httpcli.New(
		httpcli.Endpoint("http://"+master+"/api/v1/scheduler"),
		httpcli.Codec(codecs.ByMediaType[codecs.MediaTypeProtobuf]),
	))}
	self, err := sandbox.LookupUser("")
	if err != nil {
		return nil, err
	}
	checkpoint := true
	info := &mesos.FrameworkInfo{
		User: self.Name, Name: "bench", Checkpoint: &checkpoint, Roles: []string{"*"},
		Capabilities: []mesos.FrameworkInfo_Capability{{Type: mesos.FrameworkInfo_Capability_MULTI_ROLE}},
	}
	ctx, cancel := context.WithCancel(context.Background())
	resp, err := f.caller.Call(ctx, calls.Subscribe(info))
	if err != nil {
		cancel()
		return nil, fmt.Errorf("subscribe to the master: %w", err)
	}
	f.events, f.leave = resp, func() error { cancel(); return resp.Close() }
	return f, f.waitForEvent("SUBSCRIBED", func(e *scheduler.Event) bool { return e.Type == scheduler.Event_SUBSCRIBED })
}

// waitForEvent handles events until one satisfies is.
func (f *framework) waitForEvent(what string, is func(*scheduler.Event) bool) error {
	late := time.AfterFunc(waitTimeout, func() { _ = f.leave() }) // this ends the stream
	defer late.Stop()
	for {
		var e scheduler.Event
		if err := f.events.Decode(&e); err != nil {
			return fmt.Errorf("wait for the master to say %s: %w", what, err)
		}
		found := is(&e)
		if err := f.handleEvent(&e); err != nil || found {
			return err
		}
	}
}

// handleEvent handles an event as every scheduler must.
func (f *framework) handleEvent(e *scheduler.Event) error {
	switch e.Type {
	case scheduler.Event_SUBSCRIBED:
		f.id = e.Subscribed.FrameworkID.Value
	case scheduler.Event_OFFERS:
		f.offers = append(f.offers, e.Offers.Offers...)
	case scheduler.Event_UPDATE:
		if s := e.Update.Status; len(s.UUID) > 0 {
			return f.call(calls.Acknowledge(s.AgentID.Value, s.TaskID.Value, s.UUID))
		}
	}
	return nil
}

func (f *framework) call(c *scheduler.Call) error {
	c.FrameworkID = &mesos.FrameworkID{Value: f.id}
	resp, err := f.caller.Call(context.Background(), c)
	if resp != nil {
		err = errors.Join(err, resp.Close())
	}
	if err != nil {
		return fmt.Errorf("call the master: %w", err)
	}
	return nil
}

// launch accepts an offer for some tasks. accepted is the time just before the request
// was sent.
func (f *framework) launch(tasks ...mesos.TaskInfo) (accepted time.Time, err error) {
	for len(f.offers) == 0 {
		if err := f.waitForEvent("OFFERS", func(e *scheduler.Event) bool { return e.Type == scheduler.Event_OFFERS }); err != nil {
			return accepted, err
		}
	}
	offer := f.offers[0]
	f.offers = f.offers[1:]
	for i := range tasks {
		tasks[i].AgentID = offer.AgentID
		tasks[i].Executor.FrameworkID = &mesos.FrameworkID{Value: f.id}
	}
	accept := calls.Accept(calls.OfferOperations{calls.OpLaunch(tasks...)}.WithOffers(offer.ID)).With(calls.RefuseSeconds(0))
	accepted = time.Now()
	return accepted, f.call(accept)
}

// waitRunning waits until n tasks are running.
func (f *framework) waitRunning(n int) error {
	var statusErr error
	err := f.waitForEvent("TASK_RUNNING", func(e *scheduler.Event) bool {
		if e.Type != scheduler.Event_UPDATE {
			return false
		}
		switch s := e.Update.Status; s.GetState() {
		case mesos.TASK_RUNNING:
			n--
		case mesos.TASK_STARTING:
		default:
			statusErr = fmt.Errorf("task %s is %s: %s", s.TaskID.Value, s.GetState(), s.GetMessage())
		}
		return n == 0 || statusErr != nil
	})
	return errors.Join(statusErr, err)
}

// killTask kills a task and waits until its container has ended.
func (f *framework) killTask(task string) error {
	if err := f.call(calls.Kill(task, "")); err != nil {
		return err
	}
	return f.waitForEvent("FAILURE", func(e *scheduler.Event) bool { return e.Type == scheduler.Event_FAILURE })
}
