package taskctl

import (
	"errors"
	"testing"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// Callers dereference v.Launch if CheckLaunch returns nil.
func TestCheckLaunch(t *testing.T) {
	damaged := errors.New("task.json is damaged")
	finished := machine.State{State: machine.Killed}
	for name, tt := range map[string]struct {
		view taskdir.View
		want string // "" for no error
	}{
		"readable":                  {taskdir.View{Launch: &task.Launch{}, Problems: []error{errors.New("unrelated")}}, ""},
		"quarantined":               {taskdir.View{Quarantine: damaged}, damaged.Error()},
		"finished":                  {taskdir.View{State: finished, Problems: []error{damaged}}, damaged.Error()},
		"active without a reason":   {taskdir.View{Dir: "/tasks/t"}, "/tasks/t/task.json cannot be read"},
		"finished without a reason": {taskdir.View{Dir: "/tasks/t", State: finished}, "/tasks/t/task.json cannot be read"},
	} {
		got := ""
		if err := CheckLaunch(&tt.view); err != nil {
			got = err.Error()
		}
		if got != tt.want {
			t.Errorf("%s: got the error %q, want %q", name, got, tt.want)
		}
	}
}
