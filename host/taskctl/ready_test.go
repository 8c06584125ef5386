package taskctl

import (
	"os"
	"testing"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/taskdir"
)

func TestHasUnrecordedExit(t *testing.T) {
	self, err := proc.ReadStat(os.Getpid())
	if err != nil {
		t.Fatal(err)
	}
	runs := []machine.Run{{State: machine.Running, Pid: self.Pid, Start: int64(self.Start)}}
	v := &taskdir.View{Supervisor: 7}
	v.State.Supervisor = &machine.Supervisor{Attached: machine.Attached{Pid: 7}}
	v.State.Processes = []machine.ProcessState{{History: runs}}
	if hasUnrecordedExit(v) {
		t.Error("a live process counts as exited")
	}
	runs[0].Start--
	if !hasUnrecordedExit(v) {
		t.Error("an earlier process with the same PID counts as live")
	}
	v.Supervisor = 8
	if hasUnrecordedExit(v) {
		t.Error("a PID from another namespace was looked up")
	}
}
