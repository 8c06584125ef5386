package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"github.com/dewarhq/dewar/internal/cli/show"
	"github.com/dewarhq/dewar/observer"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// plain follows the task and prints one line for each event to stderr. The console
// output of processes goes to stdout. With --json only the journal's records are
// printed, to stdout.
func (f *follower) plain(ctx context.Context, signals <-chan os.Signal) error {
	ctx, cancel := context.WithCancel(ctx)
	killer := f.killOnSignal(ctx, signals)
	p := &printer{follower: f, teller: show.RecordFormatter{Verbose: f.app.verbose}, trouble: f.app.troubles(false)}
	var logs sync.WaitGroup
	if f.logs {
		logs.Go(func() { f.printLogs(ctx) })
	}
	err := f.watch(ctx, p.print, sink{f.app.out})
	if err != nil {
		cancel()
	}
	logs.Wait() // until the last line
	cancel()
	killer.Wait()
	return err
}

// printLogs prints what the processes write until the task is over, except those whose output is
// on the console anyway.
func (f *follower) printLogs(ctx context.Context) {
	v, err := readTask(f.dir)
	if err == nil {
		onConsole := make(map[string]bool)
		for _, p := range v.Launch.Task.Processes {
			onConsole[p.Name] = p.Logger.Destination == task.ToBoth
		}
		o := observer.LinesOptions{Follow: true, Match: func(l observer.Line) bool { return !onConsole[l.Process] }}
		if f.attached {
			o.Since = time.Now()
		}
		err = observer.Lines(ctx, f.dir, o, (&linePrinter{app: f.app}).print)
	}
	if err != nil && ctx.Err() == nil {
		f.app.note("dewar: the logs are not shown any more: %v", err)
	}
}

// killOnSignal requests a kill at each signal until ctx ends. The caller waits for its
// goroutine with the result.
func (f *follower) killOnSignal(ctx context.Context, signals <-chan os.Signal) *sync.WaitGroup {
	var owned sync.WaitGroup
	owned.Go(func() {
		for n := 1; ; n++ {
			select {
			case <-ctx.Done():
				return
			case s := <-signals:
				if n == 1 {
					f.app.note("%v: asking the task to end; once more ends it at once", s)
				} else {
					f.app.note("%v: ending the task at once", s)
				}
				if err := f.kill(ctx, graceOf(n)); err != nil && ctx.Err() == nil {
					f.app.note("dewar: %v", err)
				}
			}
		}
	})
	return &owned
}

// printer prints changes.
type printer struct {
	*follower
	teller  show.RecordFormatter
	trouble func(*observer.View)
}

func (p *printer) print(c observer.Change) error {
	before := c.First && p.attached // events from before this program started
	p.teller.State = &c.View.State
	for _, e := range c.Entries {
		if p.json {
			p.line(p.app.out, string(machine.Encode(e.Seq, e.At, e.Record)))
			continue
		}
		if line, ok := p.teller.Line(e.At, e.Record); ok && !before {
			p.line(p.app.err, time.Unix(0, e.At.Wall).Format("15:04:05.000 ")+show.Printable(line))
		}
	}
	if before && !p.json {
		p.line(p.app.err, fmt.Sprintf("task %s is %s: %s", c.View.ID, c.View.State.State, show.Tally(c.View.State.Counts)))
	}
	if !p.json {
		p.trouble(c.View)
	}
	return nil
}

// troubles returns a function that prints problems with the task's shim or supervisor
// when they begin. With killing it leaves out the advice that only a kill is possible.
func (a *app) troubles(killing bool) func(*observer.View) {
	said := ""
	return func(v *observer.View) {
		trouble := ""
		if errors.Is(v.Quarantine, observer.ErrNotTask) {
			trouble = v.Quarantine.Error()
		} else if v.Quarantine != nil && !killing {
			trouble = fmt.Sprintf("in quarantine: %v; nothing but a kill is possible: dewar kill %s", v.Quarantine, v.ID)
		} else {
			trouble = v.SupervisorFailure()
		}
		if trouble != said && trouble != "" {
			a.note("! task %s: %s", v.ID, show.Printable(trouble))
		}
		said = trouble
	}
}

// line writes a line. It ignores errors: the task is followed even if the reader has
// gone away.
func (p *printer) line(to io.Writer, text string) { fmt.Fprintln(to, text) }

// sink ignores write errors.
type sink struct{ to io.Writer }

func (s sink) Write(b []byte) (int, error) {
	s.to.Write(b)
	return len(b), nil
}
