package taskctl

import (
	"context"
	"errors"
	"io"
	"testing"
	"time"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

// A journal with nothing but a final record is invalid for readers, but makes every supervisor release
// its shim. So the task never finishes, however many shims a kill starts while it waits.
func TestKillGivesUpStartingShims(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	env := map[string]string{"DEWAR_LIBEXEC": programs.Dir(t)}
	c := &Controller{IO: &cmdio.IOStreams{Out: io.Discard, ErrOut: io.Discard}, Getenv: func(name string) string { return env[name] }}
	dir := createUnstartedTasks(t, "a")[0]
	j, err := journal.Open(dir.Journal(), journal.Options{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	finished := machine.Encode(1, taskdir.Now(), machine.Finished{State: machine.Killed})
	if err := errors.Join(j.Append(journal.Ordinary, finished), j.Close()); err != nil {
		t.Fatal(err)
	}

	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	_, err = c.wait(ctx, dir, c.shimStarterForKill(ctx, dir), func(*taskdir.View) {})
	if err == nil {
		t.Fatal("got no error, want one about the shims")
	}
	if ctx.Err() != nil {
		t.Errorf("got %v, want the kill to give up by itself", err)
	}
}
