package thrift

import (
	"slices"
	"testing"

	"github.com/dewarhq/dewar/mesos/aurora/wire"
	"github.com/dewarhq/dewar/task"
)

func TestExportUnescapesMetadata(t *testing.T) {
	job := task.Job{Metadata: map[string]string{"url": "/{{&x}}"}, Task: task.Task{Resources: &task.Resources{}}}
	want := []wire.Metadata{{Key: "url", Value: "/{{x}}"}}
	if got := exportJob(&job, nil).Metadata; !slices.Equal(got, want) {
		t.Errorf("got metadata %v, want %v", got, want)
	}
}
