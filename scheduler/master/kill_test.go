package master

import (
	"testing"

	"github.com/dewarhq/dewar/mesos/aurora/codec"
	"github.com/dewarhq/dewar/mesos/aurora/wire"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/leader"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
)

func TestStopRequest(t *testing.T) {
	fromThrift := func(data string) *fsm.Config {
		var sent wire.TaskConfig
		sent.ExecutorConfig.Data = data
		encoded, err := codec.Marshal(sent)
		if err != nil {
			t.Fatal(err)
		}
		return &fsm.Config{Origin: &fsm.Origin{Sent: encoded}}
	}
	plain := &fsm.Config{}
	stateful := &fsm.Config{Job: task.Job{Task: task.Task{Storage: []task.Storage{{Name: "data"}}}}}
	for name, c := range map[string]struct {
		urgency   leader.Urgency
		config    *fsm.Config
		skipDelay bool
		grace     health.StopGrace
	}{
		"graceful":               {leader.StopGracefully, plain, false, health.GraceDeclared},
		"prompt":                 {leader.StopPromptly, plain, true, health.GraceStopTimeout},
		"prompt with storage":    {leader.StopPromptly, stateful, true, health.GraceDeclared},
		"prompt without config":  {leader.StopPromptly, nil, true, health.GraceDeclared},
		"now with storage":       {leader.StopNow, stateful, true, health.GraceNone},
		"Aurora job":             {leader.StopGracefully, fromThrift(`{"task": {}}`), false, health.GraceStopTimeout},
		"Dewar job, from Thrift": {leader.StopGracefully, fromThrift(`{"dewar": "job"}`), false, health.GraceDeclared},
	} {
		data := stopRequest(leader.Kill{Task: "t", Reason: "why", Urgency: c.urgency}, c.config).Encode()
		want := health.StopRequest{Task: "t", Reason: "why", SkipDelay: c.skipDelay, Grace: c.grace}
		if got, ok := health.DecodeStopRequest(data); !ok || got != want {
			t.Errorf("%s: got %s, want %+v", name, data, want)
		}
	}
}
