package master

import (
	"testing"

	"github.com/dewarhq/dewar/internal/aurora/codec"
	"github.com/dewarhq/dewar/internal/aurora/wire"
	"github.com/dewarhq/dewar/internal/health"
	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/task"
)

func TestStopRequest(t *testing.T) {
	fromThrift := func(data string) *core.Config {
		var sent wire.TaskConfig
		sent.ExecutorConfig.Data = data
		encoded, err := codec.Marshal(sent)
		if err != nil {
			t.Fatal(err)
		}
		return &core.Config{Origin: &core.Origin{Sent: encoded}}
	}
	plain := &core.Config{}
	stateful := &core.Config{Job: task.Job{Task: task.Task{Storage: []task.Storage{{Name: "data"}}}}}
	for name, c := range map[string]struct {
		urgency   core.Urgency
		config    *core.Config
		skipDelay bool
		grace     health.StopGrace
	}{
		"graceful":               {core.StopGracefully, plain, false, health.GraceDeclared},
		"prompt":                 {core.StopPromptly, plain, true, health.GraceStopTimeout},
		"prompt with storage":    {core.StopPromptly, stateful, true, health.GraceDeclared},
		"prompt without config":  {core.StopPromptly, nil, true, health.GraceDeclared},
		"now with storage":       {core.StopNow, stateful, true, health.GraceNone},
		"Aurora job":             {core.StopGracefully, fromThrift(`{"task": {}}`), false, health.GraceStopTimeout},
		"Dewar job, from Thrift": {core.StopGracefully, fromThrift(`{"dewar": "job"}`), false, health.GraceDeclared},
	} {
		data := stopRequest(core.Kill{Task: "t", Reason: "why", Urgency: c.urgency}, c.config).Encode()
		want := health.StopRequest{Task: "t", Reason: "why", SkipDelay: c.skipDelay, Grace: c.grace}
		if got, ok := health.DecodeStopRequest(data); !ok || got != want {
			t.Errorf("%s: got %s, want %+v", name, data, want)
		}
	}
}
