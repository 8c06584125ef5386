package remote

import (
	"context"
	"errors"
	"testing"

	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/unkillable"
	"github.com/dewarhq/dewar/test/support/wait"
)

func TestExplainTaskOnHungDisk(t *testing.T) {
	needs.Root(t)
	hung := unkillable.Mount(t)
	defer hung.Close(t)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() {
		_, _, err := Local(hung.Dir).ExplainTask(ctx, "host", taskdir.Container{Agent: "a", Framework: "f", Executor: "e"})
		done <- err
	}()
	hung.WaitForRequest(t)
	cancel()
	wait.Until(t, "ExplainTask to return", func() bool { return len(done) > 0 })
	if err := <-done; !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want context.Canceled", err)
	}
}
