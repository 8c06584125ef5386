package agent

import (
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/executor"
)

// due returns when tick has to be called next; zero means never.
func (m *machine) due() time.Time {
	var first time.Time
	by := func(t time.Time) {
		if !t.IsZero() && (first.IsZero() || t.Before(first)) {
			first = t
		}
	}
	if m.phase == recovering {
		by(m.until)
	} else {
		by(m.ask.at)
	}
	if m.registered {
		by(m.pinged.Add(m.silence))
		m.eachQueue(func(_ mesos.FrameworkID, _ *task, c *updateQueue) { by(c.again.at) })
	}
	for _, f := range m.frameworks {
		for _, r := range f.runs {
			by(r.deadline)
			if r.state == running {
				by(r.beat)
			}
		}
	}
	return first
}

// tick does everything that is due.
func (m *machine) tick() {
	if m.phase == recovering && !m.now.Before(m.until) {
		m.recovered()
	}
	m.checkMasterSilence()
	if m.phase != recovering && m.ask.due(m.now) {
		m.register()
	}
	if m.registered {
		m.eachQueue(func(id mesos.FrameworkID, t *task, c *updateQueue) {
			if c.again.due(m.now) {
				m.send(id, t, c)
				c.again.slower(m.now, m.timing.RetryMax)
			}
		})
	}
	for _, f := range m.frameworks {
		for _, r := range f.runs {
			m.expire(r)
			if r.state == running && !m.now.Before(r.beat) {
				m.say(r, &executor.Event{Type: executor.Event_HEARTBEAT})
				r.beat = m.now.Add(m.timing.Heartbeat)
			}
		}
	}
}

// checkMasterSilence registers the agent again if the master must have removed it.
func (m *machine) checkMasterSilence() {
	if m.registered && !m.now.Before(m.pinged.Add(m.silence)) {
		m.registered = false
		m.ask.start(m.now, 0)
	}
}

// expire kills an executor that has missed its deadline to subscribe or to end.
func (m *machine) expire(r *run) {
	if r.deadline.IsZero() || m.now.Before(r.deadline) {
		return
	}
	if r.state == registering {
		r.verdict = &taskEnd{
			mesos.TASK_FAILED, mesos.REASON_EXECUTOR_REGISTRATION_TIMEOUT,
			"Executor did not register within " + text(m.timing.RegistrationTimeout),
		}
	}
	r.state, r.deadline = terminating, time.Time{}
	m.do(destroy{r.Container})
}

// recovered ends the wait for running executors. One that has not subscribed again must
// hang, because if it had ended, its container would have ended, too. So it is killed.
func (m *machine) recovered() {
	m.phase = serving
	for _, f := range m.frameworks {
		for _, r := range f.runs {
			if r.state != registering {
				continue
			}
			r.state, r.verdict = terminating, &taskEnd{
				f.orLost(mesos.TASK_GONE), mesos.REASON_EXECUTOR_REREGISTRATION_TIMEOUT,
				"Executor did not reregister within " + text(m.timing.ReregistrationTimeout),
			}
			m.do(destroy{r.Container})
		}
	}
	if m.drain != nil {
		m.drained(*m.drain)
	}
}
