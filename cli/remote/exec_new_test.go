package remote

import (
	"testing"

	"github.com/dewarhq/dewar/host/cmdio"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
)

func TestTaskErrorRewordsMessage(t *testing.T) {
	const (
		summary = "Memory limit exceeded: Requested: 96MB Maximum Used: 96MB"
		want    = "the command has no exit status: its task is FAILED: " + summary
	)
	err := taskError(&v1.Task{Status: v1.TaskFailed, Message: summary + "\n\nMEMORY STATISTICS: \ncache 0\nrss 4096\n"})
	if status := cmdio.ExitCode(err); err.Error() != want || status != cmdio.ExitSystem {
		t.Errorf("got %q and exit status %d, want %q and %d", err, status, want, cmdio.ExitSystem)
	}
}
