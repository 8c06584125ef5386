package session

import (
	"fmt"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
)

// unrecorded is what this process knows about the task in addition to the records.
type unrecorded struct {
	run           bool  // it is to be started, or continued
	pulling       bool  // its images are being pulled
	ordered       bool  // the order was read successfully …
	since         int64 // … at this boot time
	grace, within time.Duration

	wanted  []byte // the next status to be reported, nil if there is none
	mayWait bool   // for some time after the last update

	unsupervised bool   // it has no supervisor, and will have none
	waits        bool   // its supervisor waits for Settle
	damage       string // why nothing can be decided about it
	leaving      bool   // this process is ending
}

// begin starts the task. It is the last part of a step, so that the first update is sent before.
func (s *Session) begin() {
	if s.run {
		s.run = false
		s.act(Run{*s.state.Task})
	}
}

func (e TaskRead) apply(s *Session) {
	s.pulling = false
	s.ordered, s.since, s.grace, s.within = true, s.now.Boot, min(e.Grace, longest), min(e.Within, longest)
	s.passKill()
}

func (e TaskInvalid) apply(s *Session) {
	s.pulling, s.unsupervised = false, true
	s.say("the task cannot be run: %s", e.Why)
	if e.Ours {
		s.finish(mesos.TASK_LOST, mesos.REASON_CONTAINER_LAUNCH_FAILED, e.Why)
		return
	}
	s.finish(mesos.TASK_FAILED, mesos.REASON_TASK_INVALID, e.Why)
}

func (EndRequested) apply(s *Session) {
	s.say("everything here is to end")
	s.kill(ByShutdown, s.grace, s.after(s.grace+s.Shutdown))
}

func (e StatusChanged) apply(s *Session) {
	if !s.state.Begun {
		s.record(Begun{})
	}
	s.waits = s.waits || e.Over
	switch {
	case e.Damage != "":
		if s.damage == "" {
			s.say("the task is in quarantine, and is killed: %s", e.Damage)
		}
		s.damage = e.Damage
		s.kill(ByDamage, s.grace, 0)
	case e.Status.State != nil:
		s.setStatus(e.Status)
	}
	if e.Over && (s.wanted == nil || !s.endWanted()) {
		why := "The task has ended, and nothing says how."
		if s.damage != "" {
			why = "What was known of the task is damaged, so it was killed: " + s.damage
		}
		s.finish(mesos.TASK_LOST, 0, why)
	}
}

func (s *Session) endWanted() bool {
	state, err := stateOf(s.wanted)
	return err == nil && terminal(state)
}

func (e SupervisorExited) apply(s *Session) {
	switch {
	case s.unsupervised:
	case s.state.Task == nil:
		s.leave(e.Why, "")
	case e.Gone:
		s.unsupervised, s.waits, s.leaving = true, false, false
		s.finish(mesos.TASK_LOST, mesos.REASON_EXECUTOR_TERMINATED, e.Why)
	case !s.state.Begun && s.now.Boot >= s.state.Task.At.Boot+int64(beginTimeout):
		s.unsupervised = true
		s.finish(mesos.TASK_LOST, mesos.REASON_CONTAINER_LAUNCH_FAILED, e.Why)
	default:
		s.leave("", e.Why)
	}
}

// finish reports the task's end, unless it was reported before.
func (s *Session) finish(state mesos.TaskState, reason mesos.TaskStatus_Reason, why string) {
	if s.state.Task == nil || s.state.Over.Wall != 0 {
		return
	}
	s.wanted = nil
	last, _ := read(s.state.Last) // it has been read before
	status := mesos.TaskStatus{State: &state, Message: &why, CheckStatus: last.CheckStatus}
	if reason != 0 {
		status.Reason = &reason
	}
	s.tell(s.state.Task.ID, status)
}

// kill makes the task end within grace. Of several requests the earliest deadline counts.
func (s *Session) kill(why Why, grace time.Duration, leave int64) {
	k := s.state.Kill
	if s.state.Over.Wall != 0 && leave == 0 {
		return
	}
	sooner := k == nil || s.after(grace) < k.By || leave != 0 && (k.Leave == 0 || leave < k.Leave)
	if !sooner {
		return
	}
	s.record(KillHeard{Why: why, Grace: int64(grace), Leave: leave})
	current := s.wanted
	if current == nil {
		current = s.state.Last
	}
	if status, err := read(current); err == nil && s.state.Killing {
		s.setStatus(status)
	}
	s.passKill()
}

// passKill passes the kill on to the supervisor, once there is one.
func (s *Session) passKill() {
	if k := s.state.Kill; k != nil && s.ordered && !s.unsupervised && s.state.Over.Wall == 0 {
		s.act(End{Why: k.Why, Grace: time.Duration(max(0, k.By-s.now.Boot))})
	}
}

// agentDeadline returns the boot time until which an absent agent is waited for; 0: it is not absent.
func (s *Session) agentDeadline() int64 {
	switch {
	case s.on:
		return 0
	case s.state.Agent == "":
		return s.state.Since.Boot + int64(max(s.Recovery, minAgentTimeout))
	case s.state.Away.Wall == 0:
		return 0
	case !s.Checkpoint:
		return s.state.Away.Boot
	}
	return s.state.Away.Boot + int64(s.Recovery)
}

// lapsed says that the agent has not come back in time. Each executor process tries to connect at
// least once before.
func (s *Session) lapsed() bool {
	at := s.agentDeadline()
	return at != 0 && s.now.Boot >= at && s.lastFailed
}

// end ends the task when one of its time limits has passed.
func (s *Session) end() {
	s.endPull()
	t := s.state.Task
	if t == nil || s.state.Over.Wall != 0 || !s.ordered || s.leaving {
		return
	}
	if !s.state.Begun && s.now.Boot >= s.since+int64(beginTimeout) {
		s.unsupervised = true
		s.finish(mesos.TASK_LOST, mesos.REASON_CONTAINER_LAUNCH_FAILED, fmt.Sprintf("The task could not be begun within %s.", beginTimeout))
		s.act(AbortLaunch{})
		return
	}
	if s.lapsed() {
		s.kill(ByAway, s.grace, 0)
	}
	if s.within > 0 && s.now.Boot >= t.At.Boot+int64(s.within) {
		s.kill(ByCompletion, s.grace, 0)
	}
}

// settle releases the supervisor of a task when the task's end is known to the agent, and ends this
// process when there is nothing left to do.
func (s *Session) settle() {
	if s.leaving || !s.idle() {
		return
	}
	why, late := s.late()
	if len(s.state.Updates) > 0 && !late {
		return
	}
	if !s.state.Settled {
		s.record(Settled{Why: why})
	}
	if s.waits {
		s.leaving = true
		s.act(Settle{})
		return
	}
	s.leave(why, "")
}

func (s *Session) leave(why, fault string) {
	s.leaving = true
	s.act(Leave{Why: why, Fault: fault})
}

// idle says that only updates are left to be sent.
func (s *Session) idle() bool {
	if s.state.Task != nil {
		return s.state.Over.Wall != 0 && (s.waits || s.unsupervised)
	}
	return s.state.Kill != nil || s.state.RefusedCount > 0 || s.lapsed() || s.on && s.now.Boot >= s.state.Since.Boot+int64(launchTimeout)
}

// late says that the agent need not be waited for any longer after the task's end, and why.
func (s *Session) late() (why string, late bool) {
	k := s.state.Kill
	switch {
	case k != nil && k.Leave != 0 && s.now.Boot >= k.Leave:
		return "the agent's time for everything to end is over", true
	case s.lapsed():
		return "the agent has not come back in time", true
	case s.state.Task == nil && len(s.state.Updates) == 0:
		return "no task was launched", true
	case s.unknown:
		return "the agent does not know this executor any more", true
	case s.neverAcknowledged() || s.now.Boot >= s.ackDeadline():
		return "the agent does not acknowledge the task's end", true
	}
	return "", false
}

// ackDeadline returns the boot time until which the task's end is reported repeatedly. If there is no
// task, it is that of the last task that was refused.
func (s *Session) ackDeadline() int64 {
	over := s.state.Over
	if n := len(s.state.Updates); s.state.Task == nil && n > 0 {
		over = s.state.Updates[n-1].At
	}
	return over.Boot + int64(max(s.Recovery, minAgentTimeout))
}

func (s *Session) taskTimes() []int64 {
	times := []int64{s.agentDeadline()}
	if s.wanted != nil {
		times = append(times, s.paceEnds())
	}
	if k := s.state.Kill; k != nil {
		times = append(times, k.Leave)
	}
	switch {
	case s.state.Task == nil && len(s.state.Updates) > 0:
		times = append(times, s.ackDeadline())
	case s.state.Task == nil:
		times = append(times, s.state.Since.Boot+int64(launchTimeout))
	case s.state.Over.Wall != 0:
		times = append(times, s.ackDeadline())
	case !s.state.Begun && !s.pulling:
		times = append(times, s.since+int64(beginTimeout))
	case s.within > 0:
		times = append(times, s.state.Task.At.Boot+int64(s.within))
	}
	return times
}
