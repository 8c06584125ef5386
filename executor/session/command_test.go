package session

import (
	"strconv"
	"strings"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/executor"

	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/test/support/transcript"
)

// event returns the event of a command, after advancing the clock or restarting the executor as
// the command requires.
func (f *fixture) event(c transcript.Command) Event {
	switch c.Verb {
	case "started":
		f.rules.Checkpoint = !c.Has("no-checkpoint")
		return f.restart()
	case "crash":
		return f.restart()
	case "reboot":
		f.boot += "'"
		f.at.Boot = int64(time.Second)
		return f.restart()
	case "wait":
		f.advance(duration(c.Args[0]))
		return Tick{}
	case "next-deadline":
		at := f.s.Deadline()
		if at == 0 {
			panic("no deadline is set")
		}
		f.advance(time.Duration(at - f.at.Boot))
		return Tick{}
	case "adopted":
		return Adopted{Task: c.Args[0]}
	case "shutdown-requested":
		return ShutdownRequested{}

	case "disconnected":
		return Disconnected{Reason: "the stream has ended", RetryAfter: duration(c.Options["retry_after"])}
	case "subscribe-rejected":
		return Disconnected{Status: badRequest, Reason: "Framework cannot be found"}
	case "accepted":
		return SendResult{UUID: f.takeInFlight(), Status: 202}
	case "rejected":
		return SendResult{UUID: f.takeInFlight(), Status: parseInt(c.Args[0]), Error: "HTTP " + c.Args[0]}

	case "pull-started":
		return PullStarted{MaxRuntime: duration(c.Options["max_completion_time"])}
	case "task-read":
		return TaskRead{
			Grace:         duration(c.Options["grace"]),
			MaxRuntime:    duration(c.Options["max_completion_time"]),
			ShutdownDelay: duration(c.Options["shutdown_delay"]),
			StopTimeout:   duration(c.Options["stop_timeout"]),
		}
	case "task-invalid":
		return TaskInvalid{Message: strings.Join(c.Args, " ")}
	case "host-fault":
		return TaskInvalid{Message: "No space left on device.", HostFault: true}
	case "status", "done":
		return StatusChanged{Status: parseStatus(c), Done: c.Verb == "done"}
	case "journal-corrupt":
		return StatusChanged{Corruption: "the journal is damaged"}
	case "supervisor-exited":
		f.advance(duration(c.Options["after"]))
		return SupervisorExited{Message: "No shim answers."}
	case "shim-lost":
		return SupervisorExited{Message: "The shim has died.", Gone: true}
	}
	return received(parseAgentEvent(c))
}

// parseAgentEvent returns the event that the agent sends on the subscription's stream.
func parseAgentEvent(c transcript.Command) executor.Event {
	switch c.Verb {
	case "subscribed":
		subscribed := executor.Event_Subscribed{
			AgentInfo:   mesos.AgentInfo{ID: &mesos.AgentID{Value: "a1"}, Hostname: "host"},
			ContainerID: &mesos.ContainerID{Value: "c1"},
		}
		if c.Has("killing-capability") {
			subscribed.FrameworkInfo.Capabilities = []mesos.FrameworkInfo_Capability{{Type: mesos.FrameworkInfo_Capability_TASK_KILLING_STATE}}
		}
		return executor.Event{Type: executor.Event_SUBSCRIBED, Subscribed: &subscribed}
	case "launch":
		return executor.Event{Type: executor.Event_LAUNCH, Launch: &executor.Event_Launch{Task: info(c.Args[0])}}
	case "launch-group":
		var group mesos.TaskGroupInfo
		for _, id := range c.Args {
			group.Tasks = append(group.Tasks, info(id))
		}
		return executor.Event{Type: executor.Event_LAUNCH_GROUP, LaunchGroup: &executor.Event_LaunchGroup{TaskGroup: group}}
	case "ack":
		uuid := [16]byte{15: byte(parseInt(c.Args[0]))}
		return executor.Event{Type: executor.Event_ACKNOWLEDGED, Acknowledged: &executor.Event_Acknowledged{UUID: uuid[:]}}
	case "kill":
		kill := executor.Event_Kill{TaskID: mesos.TaskID{Value: c.Args[0]}}
		if grace, ok := c.Options["grace"]; ok {
			kill.KillPolicy = &mesos.KillPolicy{GracePeriod: &mesos.DurationInfo{Nanoseconds: int64(duration(grace))}}
		}
		return executor.Event{Type: executor.Event_KILL, Kill: &kill}
	case "shutdown":
		return executor.Event{Type: executor.Event_SHUTDOWN}
	case "stop-request":
		request := health.StopRequest{Task: c.Args[0], Reason: c.Args[1], SkipDelay: c.Has("skip-delay")}
		if grace := c.Args[2]; grace != "declared" {
			request.Grace = health.StopGrace(grace)
		}
		return frameworkMessage(request.Encode())
	case "restart-reply":
		return frameworkMessage(health.RestartReply{Task: c.Args[0], Request: 7, GrantUntilAge: time.Second}.Encode())
	case "message":
		return frameworkMessage([]byte("hello"))
	case "error":
		return executor.Event{Type: executor.Event_ERROR, Error: &executor.Event_Error{Message: "an invalid call"}}
	case "malformed-event":
		return executor.Event{Type: executor.Event_LAUNCH}
	}
	panic("unknown command " + c.Verb)
}

func frameworkMessage(data []byte) executor.Event {
	return executor.Event{Type: executor.Event_MESSAGE, Message: &executor.Event_Message{Data: data}}
}

func parseStatus(c transcript.Command) mesos.TaskStatus {
	var status mesos.TaskStatus
	for _, word := range c.Args {
		switch word {
		case "healthy", "unhealthy":
			status.Healthy = new(word == "healthy")
		default:
			status.State = mesos.TaskState(mesos.TaskState_value["TASK_"+word]).Enum()
		}
	}
	if message, ok := c.Options["message"]; ok {
		status.Message = &message
	}
	return status
}

// duration parses a duration. That of an omitted option is 0.
func duration(text string) time.Duration {
	d, err := time.ParseDuration(text)
	if err != nil && text != "" {
		panic(err)
	}
	return d
}

func parseInt(text string) int {
	n, err := strconv.Atoi(text)
	if err != nil {
		panic(err)
	}
	return n
}
