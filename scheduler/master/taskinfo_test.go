package master

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/resources"

	"github.com/dewarhq/dewar/mesos/aurora/codec"
	"github.com/dewarhq/dewar/mesos/aurora/wire"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/leader"
	"github.com/dewarhq/dewar/task"
)

// buildTaskInfo returns the TaskInfo of instance 3 of www/prod/web, which has two ports.
func buildTaskInfo(t *testing.T, config *fsm.Config) mesos.TaskInfo {
	t.Helper()
	pool := resourcePool{resources.Build().Name(resources.NamePorts).Ranges(resources.BuildRanges().Span(31000, 31001).Ranges).Resource}
	launched := leader.Launched{Config: config, Task: &fsm.Task{ID: "t", Job: "www/prod/web", Instance: 3, Ports: map[string]int{"http": 31000, "admin": 31001}}}
	info, err := new(session).taskInfo(launched, "framework", &pool)
	if err != nil {
		t.Fatal(err)
	}
	return info
}

func formatLabels(labels *mesos.Labels) (list []string) {
	for _, l := range labels.GetLabels() {
		list = append(list, l.Key+"="+l.GetValue())
	}
	return list
}

func TestTaskLabels(t *testing.T) {
	sent, err := codec.Marshal(wire.TaskConfig{Metadata: []wire.Metadata{{Key: "team", Value: "a"}, {Key: "team", Value: "b"}}})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		config fsm.Config
		want   []string
	}{
		{fsm.Config{}, []string{"org.apache.aurora.tier=preemptible"}},
		{
			fsm.Config{Job: task.Job{Metadata: map[string]string{"team": "{{&a}}", "build": "7"}}},
			[]string{"org.apache.aurora.tier=preemptible", "org.apache.aurora.metadata.build=7", "org.apache.aurora.metadata.team={{a}}"},
		},
		{
			fsm.Config{Job: task.Job{Tier: task.Preferred}, Origin: &fsm.Origin{Sent: sent}},
			[]string{"org.apache.aurora.tier=preferred", "org.apache.aurora.metadata.team=a", "org.apache.aurora.metadata.team=b"},
		},
	} {
		info := buildTaskInfo(t, &c.config)
		if diff := cmp.Diff(c.want, formatLabels(info.Labels)); diff != "" {
			t.Errorf("task labels (-want +got):\n%s", diff)
		}
		if diff := cmp.Diff([]string{"source=www.prod.web.3"}, formatLabels(info.Executor.Labels)); diff != "" {
			t.Errorf("executor labels (-want +got):\n%s", diff)
		}
	}
}

func TestDiscoveryInfo(t *testing.T) {
	d := buildTaskInfo(t, &fsm.Config{Job: task.Job{Cluster: "east"}}).Discovery
	got := []string{d.GetVisibility().String(), d.GetName(), d.GetEnvironment(), d.GetLocation()}
	for _, p := range d.GetPorts().GetPorts() {
		got = append(got, fmt.Sprint(p.GetName(), " ", p.Number, " ", p.GetProtocol()))
	}
	if diff := cmp.Diff([]string{"CLUSTER", "web.prod.www", "prod", "east", "admin 31001 TCP", "http 31000 TCP"}, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestShutdownGracePeriod(t *testing.T) {
	for wait, want := range map[time.Duration]time.Duration{
		0:                90 * time.Second,
		30 * time.Second: 90 * time.Second,
		5 * time.Minute:  5*time.Minute + 30*time.Second,
		1<<63 - 1:        24*time.Hour + 30*time.Second,
	} {
		info := buildTaskInfo(t, &fsm.Config{Job: task.Job{Task: task.Task{FinalizationWait: task.Duration(wait)}}})
		if got := time.Duration(info.Executor.ShutdownGracePeriod.GetNanoseconds()); got != want {
			t.Errorf("finalization_wait %v: got %v, want %v", wait, got, want)
		}
	}
}
