package run

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/taskview"
)

// runPlain follows the task without a live view. Events go to stderr, one per line, and
// output to stdout or, if it is relayed, to its own stream. With --json only journal records are printed, to stdout.
func (f *follower) runPlain(ctx context.Context, signals <-chan os.Signal) error {
	ctx, cancel := context.WithCancel(ctx)
	var signalHandler sync.WaitGroup
	signalHandler.Go(func() { f.killOnSignal(ctx, signals) })
	events := &eventPrinter{
		follower:  f,
		records:   bestEffortWriter{dst: f.io.Out, follower: f, stream: taskdir.Stdout},
		formatter: taskview.RecordFormatter{Verbose: f.io.Verbose},
		problems:  taskctl.ProblemReporter{IO: f.io},
	}
	stdout, flushStdout := f.io.ProcessOutput()
	stderr, flushStderr := f.io.Redirect(f.io.ErrOut, f.io.ErrOut).ProcessOutput()
	err := f.watch(ctx, events.print, outputs{
		stdout: bestEffortWriter{dst: stdout, follower: f, stream: taskdir.Stdout},
		stderr: bestEffortWriter{dst: stderr, follower: f, stream: taskdir.Stderr},
	})
	if err == nil && !f.abandoned {
		f.reportLoss(errors.Join(flushStdout(), flushStderr()))
	}
	cancel()
	signalHandler.Wait()
	return err
}

// killOnSignal stops the task on the first signal and kills it on later ones, until ctx is done.
func (f *follower) killOnSignal(ctx context.Context, signals <-chan os.Signal) {
	force := false
	f.handleStopSignals(ctx, signals, func(sig os.Signal) {
		if force {
			f.io.Logf("%v: killing the task", sig)
		} else {
			f.io.Logf("%v: stopping the task; interrupt again to kill it", sig)
		}
		if err := f.kill(ctx, force); err != nil && ctx.Err() == nil {
			f.io.Logf("dewar: %v", err)
		}
		force = true
	})
}

// eventPrinter prints the changes of a task. A failed write does not stop it.
type eventPrinter struct {
	*follower
	records   io.Writer // for --json
	formatter taskview.RecordFormatter
	problems  taskctl.ProblemReporter
}

func (p *eventPrinter) print(c taskdir.Change) error {
	if p.json {
		for _, e := range c.Entries {
			fmt.Fprintln(p.records, text.EscapeJSON(string(machine.Encode(e.Seq, e.At, e.Record))))
		}
		return nil
	}
	isHistory := c.First && p.attached
	p.formatter.State = &c.View.State
	for _, e := range c.Entries {
		if line, ok := p.formatter.Line(e.At, e.Record); ok && !isHistory {
			fmt.Fprintln(p.io.ErrOut, time.Unix(0, e.At.Wall).Format("15:04:05.000"), text.Printable(line))
		}
	}
	if isHistory {
		p.io.Logf("task %s is %s: %s", c.View.ID, c.View.State.State, taskview.FormatCounts(c.View.State.Counts))
	}
	p.problems.Report(c.View)
	return nil
}
