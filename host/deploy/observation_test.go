package deploy

import (
	"testing"
	"time"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// The supervisor records the probe that fails a task first, and the task's result afterward. A deployment
// may read the journal in between.
func TestWatchAwaitsResultOfUnhealthyTask(t *testing.T) {
	tr := &trial{watchLength: time.Second, watchEnd: time.Now().Add(-time.Second), deadline: time.Now().Add(time.Hour)}
	v := &taskdir.View{Launch: &task.Launch{}}
	v.State.Unhealthy = &machine.UnhealthyVerdict{}
	if got := tr.judge(observe(v, nil)); got != undecided {
		t.Fatalf("before the result, the verdict is %v with %v, want none", got, tr.rejection)
	}
	v.State.Result = machine.Failed
	if got := tr.judge(observe(v, nil)); got != rejected {
		t.Errorf("after the result, the verdict is %v, want %v", got, rejected)
	}
}
