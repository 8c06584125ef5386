package logs

import (
	"context"
	"errors"
	"fmt"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/taskdir"
)

// lossReporter keeps a command that prints logs from succeeding if output is missing.
type lossReporter struct {
	io   *cmdio.IOStreams
	lost bool
}

func (r *lossReporter) report(loss *taskdir.LossError) {
	r.lost = true
	r.io.Logf("warning: %v", loss)
}

// result returns the command's error, given the one with which reading has ended.
func (r *lossReporter) result(ctx context.Context, follow bool, readErr error) error {
	if readErr != nil && ctx.Err() != nil {
		readErr = interruptedError(ctx, follow)
	}
	if readErr == nil && r.lost {
		return errors.New("the output is incomplete")
	}
	return readErr
}

// interruptedError returns the error of a command whose ctx a signal has canceled. That is the usual way to
// stop following, but it cuts any other output short.
func interruptedError(ctx context.Context, follow bool) error {
	if follow {
		return nil
	}
	return fmt.Errorf("the output is incomplete: %w", context.Cause(ctx))
}
