package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"sync"
	"time"

	"github.com/charmbracelet/x/ansi"
	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"
	"golang.org/x/term"

	"github.com/dewarhq/dewar/internal/cli/jobs"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
)

// waiting holds the flags of commands that change jobs.
type waiting struct {
	wait    bool
	timeout span
	json    bool
}

func (w *waiting) add(c *cobra.Command) { w.addWithin(c, 10*time.Minute) }

// addWithin is add with another default of --timeout.
func (w *waiting) addWithin(c *cobra.Command, timeout time.Duration) {
	w.timeout = span(timeout)
	c.Flags().BoolVar(&w.wait, "wait", false, "wait until it is done, and show the progress")
	c.Flags().Var(&w.timeout, "timeout", "the longest time to wait; 0: no limit")
	jsonFlag(c, &w.json)
}

// context returns a context that ends after the timeout, or when the user interrupts.
func (w *waiting) context(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, unix.SIGTERM)
	if w.timeout <= 0 {
		return ctx, stop
	}
	ctx, cancel := context.WithTimeout(ctx, time.Duration(w.timeout))
	return ctx, func() { cancel(); stop() }
}

// awaitJobs waits until jobs have reached their goal. The exit status is the result of
// the first instance that has failed, as for run.
func (a *app) awaitJobs(ctx context.Context, s *client.Client, w *waiting, goal jobs.Goal, of []chosen) error {
	if !w.wait {
		return nil
	}
	ctx, stop := w.context(ctx)
	defer stop()
	view := a.progressView(len(of), w.json)
	states := make([]jobs.Progress, len(of))
	errs := inParallel(len(of), func(i int) error {
		err := awaitJob(ctx, s, of[i].key, func(j *v1.JobStatus) bool {
			states[i] = jobs.Of(j, goal, of[i].instances)
			view.show(i, of[i].key, states[i])
			return states[i].Over()
		})
		if refused, ok := errors.AsType[*client.Refused](err); ok && refused.Code == http.StatusNotFound && goal == jobs.Gone {
			return nil // the job had no task yet, and is forgotten
		}
		return err
	})
	code := exitSuccess
	for i, err := range errs {
		if errors.Is(err, context.DeadlineExceeded) {
			errs[i] = fmt.Errorf("%d of %d instances of job %s are in the wanted state after %v; dewar job why %s says why", states[i].Reached, states[i].Wanted, of[i].key, &w.timeout, of[i].key)
		} else if errors.Is(err, context.Canceled) {
			errs[i] = fmt.Errorf("job %s goes on, but dewar no longer waits for it", of[i].key)
		} else if err != nil {
			errs[i] = answered(err)
		}
		if code == exitSuccess {
			code = map[string]int{"FAILED": exitFailed, "KILLED": exitKilled, "LOST": exitLost}[states[i].Failed]
		}
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	return silent(code)
}

var errNews = errors.New("there is news")

// awaitJob calls look with a job's status, and again after each event, until look
// returns true.
func awaitJob(ctx context.Context, s *client.Client, key string, look func(*v1.JobStatus) bool) error {
	for {
		var j v1.JobStatus
		if err := s.Do(ctx, "GET", client.At(key), nil, &j); err != nil || look(&j) {
			return err
		}
		err := s.Follow(ctx, j.Cursor, key, func(v1.Event) error { return errNews })
		missed, ok := errors.AsType[*client.Refused](err)
		if !errors.Is(err, errNews) && !(ok && missed.Code == 410) {
			return err
		}
		if !pauseFor(ctx, 100*time.Millisecond) { // so that several events cause only one request
			return context.Cause(ctx)
		}
	}
}

// progressView shows the progress of jobs on stderr: on a terminal as a bar for each
// job, otherwise as a line for each change.
type progressView struct {
	*app
	mu    sync.Mutex
	width int // of the terminal; 0: there is none, or it is too small
	lines []string
	drawn int
}

func (a *app) progressView(n int, asJSON bool) *progressView {
	v := &progressView{app: a, lines: make([]string, n)}
	if out, ok := a.err.(*os.File); ok && !asJSON && term.IsTerminal(int(out.Fd())) && a.env("TERM") != "dumb" {
		if width, height, err := term.GetSize(int(out.Fd())); err == nil && n < height {
			v.width = width
		}
	}
	return v
}

func (v *progressView) show(i int, key string, p jobs.Progress) {
	v.mu.Lock()
	defer v.mu.Unlock()
	bar := 0
	if v.width > 0 {
		bar = 20
	}
	line := p.Line(key, bar)
	if line == v.lines[i] {
		return
	}
	v.lines[i] = line
	if v.width == 0 {
		v.note("%s %s", time.Now().Format("15:04:05.000"), line)
		return
	}
	var b strings.Builder
	if v.drawn > 0 {
		fmt.Fprintf(&b, "\x1b[%dA", v.drawn)
	}
	for _, l := range v.lines {
		fmt.Fprintf(&b, "\r%s\x1b[K\n", ansi.Truncate(l, v.width-1, "…"))
	}
	v.drawn = len(v.lines)
	fmt.Fprint(v.err, b.String())
}

// onTerminal reports whether stdout is a terminal.
func (a *app) onTerminal() bool {
	out, ok := a.out.(*os.File)
	return ok && term.IsTerminal(int(out.Fd()))
}
