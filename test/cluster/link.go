package cluster

import (
	"net/http"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/executor"

	"github.com/dewarhq/dewar/executor/session"
)

// This file is the connection between an executor and its agent.

// DisconnectExecutors separates the running executors from the agent until heal is called. Messages are
// lost in both directions, and an executor notices that only when it sends one.
func (h *Host) DisconnectExecutors() (heal func()) {
	var affected []*executorLoop
	h.change("disconnects its executors", func() {
		for _, t := range h.tasks {
			if t.executor != nil {
				t.executor.linkDown = true
				affected = append(affected, t.executor)
			}
		}
	})
	return func() {
		h.change("accepts its executors", func() {
			for _, e := range affected {
				e.linkDown = false
				e.events = append(e.events, session.Disconnected{Reason: "connection reset"})
				e.run()
			}
		})
	}
}

func (e *executorLoop) receive(event *executor.Event) {
	if !e.linkDown {
		e.enqueue(event)
		e.run()
	}
}

func (e *executorLoop) enqueue(event *executor.Event) {
	e.events = append(e.events, session.Received{Event: event})
}

func (e *executorLoop) subscribe(call session.Subscribe) {
	if e.linkDown {
		e.events = append(e.events, session.Disconnected{Reason: "connection refused"})
		return
	}
	t := e.task
	subscribed := &executor.Event_Subscribed{ExecutorInfo: *t.info.Executor, FrameworkInfo: e.framework, AgentInfo: t.Host.info}
	e.enqueue(&executor.Event{Type: executor.Event_SUBSCRIBED, Subscribed: subscribed})
	if len(t.reports) == 0 {
		e.enqueue(&executor.Event{Type: executor.Event_LAUNCH, Launch: &executor.Event_Launch{Task: t.info}})
	}
	for _, update := range call.Updates {
		e.accept(update.Status)
	}
}

func (e *executorLoop) send(status mesos.TaskStatus) {
	if e.linkDown {
		e.events = append(e.events, session.SendResult{UUID: status.UUID, Error: "broken pipe"}, session.Disconnected{Reason: "broken pipe"})
		return
	}
	e.events = append(e.events, session.SendResult{UUID: status.UUID, Status: http.StatusAccepted})
	e.accept(status)
}

// accept makes the agent store and acknowledge an update.
func (e *executorLoop) accept(status mesos.TaskStatus) {
	t := e.task
	status.AgentID = t.Host.info.ID
	if edit := t.Host.cluster.config.EditStatus; edit != nil {
		edit(&status)
	}
	t.update(status)
	e.enqueue(&executor.Event{Type: executor.Event_ACKNOWLEDGED, Acknowledged: &executor.Event_Acknowledged{TaskID: t.info.TaskID, UUID: status.UUID}})
}
