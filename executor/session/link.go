package session

import (
	"bytes"
	"encoding/binary"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/executor"
)

const (
	firstBackoff     = 100 * time.Millisecond
	steady           = 10 * time.Second // a subscription that lasted so long counts as stable
	maxRetryAfter    = time.Minute      // the longest Retry-After that is respected
	subscribeTimeout = time.Minute      // for SUBSCRIBED; the connection's own limit is shorter
	ackTimeout       = 3 * time.Second  // for ACKNOWLEDGED; doubled each time, up to
	maxAckTimeout    = time.Minute
	resendPause      = time.Second // after a call that was not accepted

	badRequest, serverError = 400, 500 // HTTP statuses
)

// link is the state of the connection with the agent, as this process knows it.
type link struct {
	on         bool   // subscribed
	asking     int64  // boot time at which SUBSCRIBE was sent, while it is not answered; else 0
	failed     int    // subscriptions in a row that were refused or did not last
	lastFailed bool   // the last attempt to subscribe has failed
	why        string // reason for the last failure
	unknown    bool   // the agent has said that it does not know this executor
	next       int64  // boot time before which there is no other attempt
	inFlight   []byte // uuid of the update whose call has not been answered
	pause      int64  // boot time before which no update is sent
}

// delivery is the progress of an update's delivery in this subscription.
type delivery struct {
	sent  int64 // boot time at which the agent accepted it; 0: it must be sent
	times int   // how often it was accepted
	plain bool  // the agent has refused it with its details
}

// connect asks for a subscription if there is none and an attempt is due.
func (s *Session) connect() {
	if s.asking != 0 && s.now.Boot >= s.asking+int64(subscribeTimeout) {
		Disconnected{Why: "the agent does not say SUBSCRIBED"}.apply(s)
	}
	if s.on || s.asking != 0 || s.now.Boot < s.next || s.leaving {
		return
	}
	s.asking = s.now.Boot
	var a Subscribe
	for _, t := range append(s.state.Refused, s.acceptedTasks()...) {
		var info mesos.TaskInfo
		if !t.Known && len(t.Info) > 0 && info.Unmarshal(t.Info) == nil {
			a.Tasks = append(a.Tasks, info)
		}
	}
	for i := range s.state.Updates {
		u := &s.state.Updates[i]
		u.sent = s.now.Boot
		a.Updates = append(a.Updates, executor.Call_Update{Status: s.status(u)})
	}
	s.act(a)
}

func (s *Session) acceptedTasks() []Task {
	if s.state.Task == nil {
		return nil
	}
	return []Task{*s.state.Task}
}

func (s *Session) subscribed(e *executor.Event_Subscribed) {
	s.on, s.asking, s.unknown = true, 0, false
	r := Subscribed{Agent: e.AgentInfo.ID.GetValue(), Hostname: e.AgentInfo.Hostname}
	if e.ContainerID != nil {
		r.Container = e.ContainerID.Value
	}
	for _, c := range e.FrameworkInfo.Capabilities {
		r.Killing = r.Killing || c.Type == mesos.FrameworkInfo_Capability_TASK_KILLING_STATE
	}
	for i := range s.state.Updates {
		if u := &s.state.Updates[i]; u.sent != 0 { // it was in the list of this subscription
			u.times++
		}
	}
	s.record(r)
	s.say("subscribed with agent %s", r.Agent)
}

// apply schedules the next attempt: at once after a stable subscription, else with a growing
// back-off, and never before the time that the agent asks for.
func (e Disconnected) apply(s *Session) {
	if s.leaving {
		return
	}
	if s.on && s.now.Boot-s.state.Since.Boot >= int64(steady) {
		s.failed = 0
		s.next = 0
	} else {
		s.failed++
		s.next = s.after(max(s.backoff(), min(e.RetryAfter, maxRetryAfter)))
	}
	s.lastFailed = !s.on
	s.unknown = !s.on && e.Status == badRequest       // while it recovers it answers 503
	if e.Why != s.why || s.failed&(s.failed-1) == 0 { // otherwise an absence of hours would fill the log
		s.say("not subscribed: %s; next try in %s", e.Why, time.Duration(max(0, s.next-s.now.Boot)).Round(time.Millisecond))
	}
	s.why = e.Why
	s.on, s.asking, s.inFlight, s.pause = false, 0, nil, 0
	for i := range s.state.Updates {
		s.state.Updates[i].sent, s.state.Updates[i].times = 0, 0
	}
	if s.state.Agent != "" && s.state.Away.Wall == 0 {
		s.record(Away{})
	}
}

// backoff returns at most half of the configured maximum, because a restarted agent waits no longer
// than that maximum for its executors.
func (s *Session) backoff() time.Duration {
	d := s.Backoff / 2
	if n := s.failed - 1; n < 10 {
		d = min(d, firstBackoff<<n)
	}
	random := s.Random()
	return d/2 + time.Duration(binary.BigEndian.Uint64(random[:])%uint64(d/2+1))
}

// sendOrResend sends the next update. There is only one call at a time, so that none can overtake another;
// ACKNOWLEDGED is not waited for. An update that is not acknowledged in time is repeated here, too.
func (s *Session) sendOrResend() {
	if !s.on || s.inFlight != nil || s.now.Boot < s.pause || s.leaving {
		return
	}
	for i := len(s.state.Updates) - 1; i >= 0; i-- {
		u := &s.state.Updates[i]
		if u.sent != 0 && s.now.Boot < u.overdue() {
			break // earlier ones wait for this one: sending them again would include it, to keep the order
		}
		u.sent = 0
	}
	for i := range s.state.Updates {
		if u := &s.state.Updates[i]; u.sent == 0 {
			s.inFlight = u.UUID
			s.act(Send{s.status(u)})
			return
		}
	}
}

// overdue returns the boot time until which an acknowledgement is waited for.
func (u *Update) overdue() int64 {
	return u.sent + int64(min(ackTimeout<<min(max(u.times-1, 0), 4), maxAckTimeout))
}

// neverAcknowledged says that the agent has accepted each update three times in this subscription, and
// acknowledges none. That happens if an ACKNOWLEDGED was lost and the scheduler was quicker than
// the next attempt: then the agent no longer knows the task. But the agent may also be slow. It
// accepts an update before it has asked its containerizer and written to its disk, and if the
// executor ends meanwhile, the agent reports the task as failed without an exit code.
func (s *Session) neverAcknowledged() bool {
	for i := range s.state.Updates {
		if u := &s.state.Updates[i]; u.times < 3 || u.sent == 0 || s.now.Boot < u.overdue() {
			return false
		}
	}
	return s.on && len(s.state.Updates) > 0
}

func (e Answered) apply(s *Session) {
	if s.inFlight == nil || !bytes.Equal(s.inFlight, e.UUID) {
		return // of an earlier subscription
	}
	s.inFlight = nil
	for i := range s.state.Updates {
		u := &s.state.Updates[i]
		if !bytes.Equal(u.UUID, e.UUID) {
			continue
		}
		switch {
		case e.Fault == "":
			u.sent = s.now.Boot
			u.times++
		case e.Status == badRequest && u.plain:
			s.say("the agent rejects an update, which is dropped: %s", e.Fault)
			s.record(Dropped{UUID: e.UUID, Why: e.Fault})
		case e.Status == badRequest:
			s.say("the agent rejects an update; it is sent again without details: %s", e.Fault)
			u.plain = true
		case e.Status >= badRequest && e.Status < serverError: // the agent considers us not subscribed
			Disconnected{Why: e.Fault}.apply(s)
		default:
			s.say("an update was not accepted, and is sent again: %s", e.Fault)
			s.pause = s.after(resendPause)
		}
		return
	}
}

func (s *Session) linkTimes() []int64 {
	times := []int64{s.pause}
	switch {
	case s.asking != 0:
		times = append(times, s.asking+int64(subscribeTimeout))
	case !s.on:
		times = append(times, s.next)
	}
	for i := range s.state.Updates {
		if u := &s.state.Updates[i]; s.on && u.sent != 0 {
			times = append(times, u.overdue())
		}
	}
	return times
}
