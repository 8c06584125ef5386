package executor

import (
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/executor/session"
	"github.com/dewarhq/dewar/task"
)

// A launched task continues, with its times and its announcement, if a later executor process
// cannot look up its user. A task that was not launched is refused.
func TestUnderstoodBefore(t *testing.T) {
	b := reader(t, t.TempDir())
	b.Supervisor.Log = t.Output()
	own := task.DefaultTask()
	p := task.DefaultProcess()
	p.Name, p.Cmdline = "web", "true"
	own.Name, own.Processes, own.Announce = "web", []task.Process{p}, &task.Announce{PrimaryPort: "8080"}
	own.FillIn()
	info := func(user string) []byte {
		own.User = user
		data, err := task.Assignment{Task: own}.Encode()
		if err != nil {
			t.Fatal(err)
		}
		i := mesos.TaskInfo{TaskID: mesos.TaskID{Value: "t1"}, Data: data, MaxCompletionTime: &mesos.DurationInfo{Nanoseconds: int64(time.Hour)}}
		data, err = i.Marshal()
		if err != nil {
			t.Fatal(err)
		}
		return data
	}
	gone := session.Task{ID: "t1", Info: info("who-has-just-gone")}
	if _, before, err := b.readTaskInfo(t.Context(), gone); before || err == nil {
		t.Errorf("a new task of a user whom nobody knows: before %t, %v", before, err)
	}
	o, _, err := b.readTaskInfo(t.Context(), session.Task{ID: "t1", Info: info("")})
	if err == nil {
		err = b.writeTask(o.Launch)
	}
	if err != nil {
		t.Fatal(err)
	}
	o, before, err := b.readTaskInfo(t.Context(), gone)
	if err != nil || !before || o.Within != task.Duration(time.Hour) || o.Launch.Task.Announce == nil {
		t.Errorf("before %t, %v, to end within %s, announced %v", before, err, o.Within, o.Launch.Task.Announce)
	}
}
