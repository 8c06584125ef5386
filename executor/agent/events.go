package agent

import (
	"fmt"

	"github.com/mesos/mesos-go/api/v1/lib/executor"

	"github.com/dewarhq/dewar/mesos/mesosapi"
)

// nextEvent returns the next event of a known type. The error is io.EOF at the end of the stream.
func nextEvent(events *mesosapi.Events, log func(format string, args ...any)) (*executor.Event, error) {
	for {
		e := new(executor.Event)
		record, err := events.Next(e)
		if err != nil {
			return nil, err
		}
		if _, known := executor.Event_Type_name[int32(e.Type)]; !known || e.Type == executor.Event_UNKNOWN {
			log("ignoring an event of unknown type from the agent: %.100q", record)
			continue
		}
		if !hasPayload(e) {
			return nil, fmt.Errorf("%s event has no payload", e.Type)
		}
		return e, nil
	}
}

// hasPayload reports whether the field that corresponds to the event's type is set.
func hasPayload(e *executor.Event) bool {
	switch e.Type {
	case executor.Event_SUBSCRIBED:
		return e.Subscribed != nil
	case executor.Event_LAUNCH:
		return e.Launch != nil
	case executor.Event_LAUNCH_GROUP:
		return e.LaunchGroup != nil
	case executor.Event_KILL:
		return e.Kill != nil
	case executor.Event_ACKNOWLEDGED:
		return e.Acknowledged != nil
	case executor.Event_MESSAGE:
		return e.Message != nil
	case executor.Event_ERROR:
		return e.Error != nil
	}
	return true // SHUTDOWN, HEARTBEAT
}
