package run

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/logs"
	"github.com/dewarhq/dewar/cli/tasks"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/taskview"
)

// runPlain follows the task without a live view. Events go to stderr, one per line, and
// console output to stdout. With --json only journal records are printed, to stdout.
func (f *follower) runPlain(ctx context.Context, signals <-chan os.Signal) error {
	ctx, cancel := context.WithCancel(ctx)
	var signalHandler, logPrinter sync.WaitGroup
	signalHandler.Go(func() { f.killOnSignal(ctx, signals) })
	if f.logs {
		logPrinter.Go(func() { f.printLogs(ctx) })
	}
	events := &eventPrinter{
		follower:  f,
		records:   &bestEffortWriter{dst: f.io.Out, io: f.io},
		formatter: taskview.RecordFormatter{Verbose: f.io.Verbose},
		problems:  tasks.ProblemReporter{IO: f.io},
	}
	processOutput, flush := f.io.ProcessOutput()
	console := &bestEffortWriter{dst: processOutput, io: f.io}
	err := f.watch(ctx, events.print, console)
	console.warnOnce(flush())
	if err != nil {
		cancel()
	}
	logPrinter.Wait() // returns after the last line
	cancel()
	signalHandler.Wait()
	return err
}

// printLogs prints process output until the task finishes. It skips processes that also log
// to the console.
func (f *follower) printLogs(ctx context.Context) {
	v, err := tasks.Read(f.dir)
	if err == nil && v.Launch != nil { // otherwise watch reports the quarantine
		onConsole := make(map[string]bool)
		for _, p := range v.Launch.Task.Processes {
			onConsole[p.Name] = p.Logger.Destination == task.ToBoth
		}
		selection := taskdir.LinesOptions{Follow: true, Match: func(l taskdir.Line) bool { return !onConsole[l.Process] }}
		if f.attached {
			selection.Since = time.Now()
		}
		err = taskdir.Lines(ctx, f.dir, selection, logs.NewPrinter(f.io).Print)
	}
	if err != nil && ctx.Err() == nil {
		f.io.Logf("dewar: stopped following logs: %v", err)
	}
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
	problems  tasks.ProblemReporter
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

// bestEffortWriter writes to stdout, and never returns an error, so that the task is still followed
// and determines the exit status. It must not be used concurrently.
type bestEffortWriter struct {
	dst    io.Writer
	io     *cmdutil.IOStreams
	warned bool
}

func (w *bestEffortWriter) Write(p []byte) (int, error) {
	_, err := w.dst.Write(p)
	w.warnOnce(err)
	return len(p), nil
}

// warnOnce reports the first write error. A reader that has exited, as head does, misses nothing.
func (w *bestEffortWriter) warnOnce(err error) {
	if err == nil || errors.Is(err, syscall.EPIPE) || w.warned {
		return
	}
	w.warned = true
	w.io.Logf("warning: the output is incomplete: %v", err)
}
