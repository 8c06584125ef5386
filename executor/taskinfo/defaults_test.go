package taskinfo

import (
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/task"
)

// The executor's defaults apply only where neither the task nor the framework specifies a value.
func TestDefaults(t *testing.T) {
	own := task.Logger{Destination: task.ToBoth, Mode: task.LogRotate, Rotate: task.Rotate{LogSize: 5 << 20, Backups: 2}}
	explicit := task.DefaultLogger()
	explicit.Destination = task.ToNone
	silent, loud := task.DefaultProcess(), task.DefaultProcess()
	silent.Name, silent.Cmdline = "silent", "true"
	loud.Name, loud.Cmdline, loud.Logger = "loud", "true", explicit
	spec := task.DefaultTask()
	spec.Processes = []task.Process{silent, loud}
	spec.FillIn()
	data, err := task.Assignment{Job: task.JobKey{Role: "www", Name: "job"}, Task: spec}.Encode()
	if err != nil {
		t.Fatal(err)
	}
	at := Host{User: "root", Env: map[string]string{TokenEnv: "secret", "DEWAR_PATH": "/opt/bin", "PROXY": "here"}}
	at.Defaults = Defaults{Logger: own, Grace: task.Duration(2 * time.Minute), User: "nobody", PreserveEnv: true}
	o, err := Read(&mesos.TaskInfo{Name: "n", TaskID: mesos.TaskID{Value: "t"}, Data: data}, at)
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []task.Logger{own, explicit} {
		if p := o.Launch.Task.Processes[i]; p.Logger != want {
			t.Errorf("%s logs to %+v, want %+v", p.Name, p.Logger, want)
		}
	}
	if o.Grace != at.Defaults.Grace || o.Launch.User != "nobody" {
		t.Errorf("grace %s, user %s", o.Grace, o.Launch.User)
	}
	env := o.Launch.BaseEnv
	for name, want := range map[string]string{"PROXY": "here", TokenEnv: "", "DEWAR_PATH": "", "MESOS_TASK_ID": "t"} {
		if env[name] != want {
			t.Errorf("$%s = %q, want %q", name, env[name], want)
		}
	}
}
