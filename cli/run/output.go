package run

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/cli/logs"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// The output of a task reaches the caller through files, so that a slow reader never delays the task.
// "dewar run" copies the console file, which is bounded and mixes the streams, and with --logs prints the
// log files too. "dewar simplerun" relays the log files, which keep every byte.

// abandonDelay is how long output is still copied after the user has insisted on an exit. A slow
// reader may be gigabytes behind.
const abandonDelay = time.Second

// outputs are the destinations of a task's output.
type outputs struct {
	stdout, stderr io.Writer
}

// lossTracker records whether the caller has missed any output. It is safe for concurrent use.
type lossTracker struct {
	mu         sync.Mutex
	lost       bool
	readerLeft bool // the reader of stdout has exited, as head does, and so misses nothing
}

// reportLoss records that output is missing, and prints the first cause. It ignores a nil error.
func (f *follower) reportLoss(cause error) {
	f.loss.mu.Lock()
	isFirst := cause != nil && !f.loss.lost && !f.loss.readerLeft
	f.loss.lost = f.loss.lost || isFirst
	f.loss.mu.Unlock()
	if isFirst {
		f.io.Logf("warning: the output is incomplete: %v", cause)
	}
}

// hasLostOutput reports whether reportLoss has recorded a loss.
func (f *follower) hasLostOutput() bool {
	f.loss.mu.Lock()
	defer f.loss.mu.Unlock()
	return f.loss.lost
}

// bestEffortWriter never returns an error, so that the task is still followed. It reports a failed write as
// lost output instead.
type bestEffortWriter struct {
	dst      io.Writer
	follower *follower
	stream   taskdir.Stream
}

func (w bestEffortWriter) Write(p []byte) (int, error) {
	_, err := w.dst.Write(p)
	w.follower.checkWrite(err, w.stream)
	return len(p), nil
}

// checkWrite reports the error of a write to a stream as lost output, unless its reader has exited.
func (f *follower) checkWrite(err error, stream taskdir.Stream) {
	switch {
	case !errors.Is(err, syscall.EPIPE):
		f.reportLoss(err)
	case stream == taskdir.Stdout:
		f.loss.mu.Lock()
		defer f.loss.mu.Unlock()
		f.loss.readerLeft = true
	}
}

// loggedProcesses returns the processes whose output is printed from their log files. Those that also log
// to the console are printed from there.
func (f *follower) loggedProcesses() (names []string) {
	if !f.logs && !f.relays {
		return nil
	}
	for _, p := range f.task.Processes {
		if p.Logger.Destination == task.ToFile {
			names = append(names, p.Name)
		}
	}
	return names
}

// startLogCopy copies the logs of loggedProcesses to out until the task has finished, or ctx is done. wait
// returns after the last byte, or abandons the copy if the user insists.
func (f *follower) startLogCopy(ctx context.Context, out outputs) (wait func()) {
	selection := taskdir.LinesOptions{
		Processes:  f.loggedProcesses(),
		Follow:     true,
		Raw:        f.relays,
		FromLaunch: !f.attached,
		OnLoss:     func(loss *taskdir.LossError) { f.reportLoss(loss) },
	}
	if len(selection.Processes) == 0 {
		return func() {}
	}
	if f.attached {
		selection.Since = time.Now()
	}
	emit := out.relay
	if !f.relays {
		printer := logs.NewPrinter(f.io)
		emit = func(line taskdir.Line) error {
			f.checkWrite(printer.Print(line), taskdir.Stdout)
			return nil
		}
	}
	copyLogs := cmdio.RestoreOnPanic(ctx, func() error { return taskdir.Lines(ctx, f.dir, selection, emit) })
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := copyLogs(); ctx.Err() == nil {
			f.reportLoss(err)
		}
	}()
	return func() {
		select {
		case <-done:
			return
		case <-f.insisted:
		}
		select {
		case <-done:
		case <-time.After(abandonDelay):
			f.abandoned = true
			f.reportLoss(errors.New("the command was interrupted"))
		}
	}
}

// relay writes a raw part of a log to the stream that it came from.
func (o outputs) relay(part taskdir.Line) error {
	w := o.stdout
	if part.Stream == taskdir.Stderr {
		w = o.stderr
	}
	_, err := io.WriteString(w, part.Text)
	return err
}

// checkConsoleDrops reports the output that the shim could not write to the console, for the runs that have
// ended since the last call.
func (f *follower) checkConsoleDrops(c taskdir.Change) {
	isHistory := c.First && f.attached
	for _, p := range c.View.State.Processes {
		next, usesConsole := f.uncheckedRuns[p.Name]
		for _, run := range p.History {
			if !usesConsole || run.Run < next || run.Live() {
				continue
			}
			f.uncheckedRuns[p.Name] = run.Run + 1
			id := task.RunID{Process: p.Name, Run: run.Run}
			if status, err := client.ReadStatus(f.dir, id); err == nil && status.ConsoleDropped > 0 && !isHistory {
				f.reportLoss(fmt.Errorf("part of the output of %s could not be written to %s, as on a full disk", id, f.dir.Console()))
			}
		}
	}
}
