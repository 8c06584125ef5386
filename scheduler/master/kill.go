package master

import (
	"encoding/json"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/scheduler"

	"github.com/dewarhq/dewar/mesos/aurora/codec"
	"github.com/dewarhq/dewar/mesos/aurora/wire"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/leader"
	"github.com/dewarhq/dewar/task/health"
)

// Kill kills a task, which need not be in s. The calls may be lost, so repeat them until a
// terminal status is reported.
func (c *Conn) Kill(k leader.Kill, s *fsm.State) {
	if t := s.Tasks[k.Task]; t != nil && t.Agent != "" {
		c.Message(t, stopRequest(k, s.Config(t)).Encode())
	}
	kill := &scheduler.Call_Kill{TaskID: mesos.TaskID{Value: k.Task}, AgentID: agentID(k.Agent)}
	if k.Urgency == leader.StopNow { // executors of every version obey this
		kill.KillPolicy = &mesos.KillPolicy{GracePeriod: &mesos.DurationInfo{}}
	}
	c.call(&scheduler.Call{Type: scheduler.Call_KILL, Kill: kill})
}

// stopRequest returns the message that tells a task's executor why and how fast to stop. config
// is nil if the task's revision is no longer stored.
func stopRequest(k leader.Kill, config *fsm.Config) health.StopRequest {
	r := health.StopRequest{Task: k.Task, Reason: k.Reason, SkipDelay: k.Urgency != leader.StopGracefully}
	switch {
	case k.Urgency == leader.StopNow:
		r.Grace = health.GraceNone
	case config == nil || len(config.Job.Task.Storage) > 0: // cutting the stop short could damage data
	case k.Urgency == leader.StopPromptly || writtenForThermos(config):
		r.Grace = health.GraceStopTimeout
	}
	return r
}

// writtenForThermos reports whether an Aurora client submitted the job in Aurora's own format.
// Thermos limits a kill to its stop timeout, whatever the job's finalization_wait is.
func writtenForThermos(c *fsm.Config) bool {
	var sent wire.TaskConfig
	if c.Origin == nil || codec.Unmarshal(c.Origin.Sent, &sent) != nil {
		return false
	}
	var data struct{ Dewar string } // marks a Dewar job that the client has read and sent back
	return json.Unmarshal([]byte(sent.ExecutorConfig.Data), &data) == nil && data.Dewar == ""
}
