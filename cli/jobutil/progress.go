package jobutil

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/charmbracelet/x/ansi"
	"golang.org/x/term"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/internal/text"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/view/jobs"
)

const progressBarWidth = 20

// ProgressDisplay shows the progress of jobs on stderr: on a terminal as one bar per job, and
// otherwise as one line per change. It is safe for concurrent use.
type ProgressDisplay struct {
	streams *cmdio.IOStreams
	width   int // of the terminal; 0 if there is none or it is too small

	mu    sync.Mutex
	lines []string
	drawn bool
}

// NewProgressDisplay returns a display for n jobs. If plain is set, it never draws bars.
func NewProgressDisplay(streams *cmdio.IOStreams, n int, plain bool) *ProgressDisplay {
	d := &ProgressDisplay{streams: streams, lines: make([]string, n)}
	if out, ok := streams.ErrOut.(*os.File); ok && !plain && os.Getenv("TERM") != "dumb" {
		if width, height, err := term.GetSize(int(out.Fd())); err == nil && n < height {
			d.width = width
		}
	}
	return d
}

// Row returns a function that sets the progress of job number i.
func (d *ProgressDisplay) Row(i int, label string) func(jobs.Progress) {
	return func(p jobs.Progress) { d.Update(i, label, p) }
}

// Update sets the progress of job number i.
func (d *ProgressDisplay) Update(i int, label string, p jobs.Progress) {
	d.mu.Lock()
	defer d.mu.Unlock()
	barWidth := 0
	if d.width > 0 {
		barWidth = progressBarWidth
	}
	line := text.Printable(p.Line(label, barWidth))
	if line == d.lines[i] {
		return
	}
	d.lines[i] = line
	if d.width == 0 {
		d.streams.Logf("%s %s", time.Now().Format("15:04:05.000"), line)
		return
	}
	d.draw()
}

// draw draws the bars, over the previous ones if they are the last output. The caller holds d.mu.
func (d *ProgressDisplay) draw() {
	var b strings.Builder
	if d.drawn {
		fmt.Fprintf(&b, "\x1b[%dA", len(d.lines))
	}
	for _, line := range d.lines {
		fmt.Fprintf(&b, "\r%s\x1b[K\n", ansi.Truncate(line, d.width-1, "…"))
	}
	d.drawn = true
	fmt.Fprint(d.streams.ErrOut, b.String())
}

// Logf prints a message that later progress neither overwrites nor truncates.
func (d *ProgressDisplay) Logf(format string, args ...any) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.streams.Logf(format, args...)
	d.drawn = false
}

// LogAbove is like Logf, but moves the bars below the message instead of leaving a copy of them.
func (d *ProgressDisplay) LogAbove(message string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.drawn {
		d.streams.Logf("%s", message)
		return
	}
	fmt.Fprint(d.streams.ErrOut, ansi.CursorUp(len(d.lines))+ansi.EraseScreenBelow)
	d.streams.Logf("%s", message)
	d.drawn = false
	d.draw()
}

// delayInterval is how long an instance is pending or unready before the reason is shown, and how often
// that is refreshed. For a pending one, the leader evaluates every agent.
const delayInterval = 3 * time.Second

// DelayNote explains why a job makes no progress.
type DelayNote struct {
	task   string
	next   time.Time // when to refresh the reason
	reason string

	// dropped is the instance that the reason is about, if an agent drops its tasks. It gets a new task every
	// few seconds, and the reason must not come and go with each.
	dropped *int
}

// AddTo returns p with the reason in its summary, if there is one.
func (n *DelayNote) AddTo(ctx context.Context, c *client.Client, status *v1.JobStatus, p jobs.Progress) jobs.Progress {
	if status.Stale != nil {
		p.Summary += "; " + text.Printable(status.Stale.String())
		return p
	}
	if n.dropped != nil && isRetrying(status, *n.dropped) {
		p.Summary += "; " + n.reason
		return p
	}
	n.dropped = nil
	t := delayedTask(status)
	if t == nil {
		return p
	}
	if id := t.ID + t.Status; id != n.task {
		*n = DelayNote{task: id, next: time.Now().Add(delayInterval)}
	}
	if !time.Now().Before(n.next) {
		n.reason = jobs.Message(t.Message)
		if t.Status == v1.TaskPending {
			why := explainInstance(ctx, c, status.Key, t.Instance)
			n.reason = jobs.Cause(why)
			if jobs.IsBackingOff(why) {
				n.dropped = &t.Instance
			}
		}
		n.next = time.Now().Add(delayInterval)
	}
	if n.reason != "" {
		p.Summary += "; " + n.reason
	}
	return p
}

// isRetrying reports whether the task of an instance is being launched, or has been pending for no longer than
// a backoff after a drop can explain.
func isRetrying(status *v1.JobStatus, instance int) bool {
	if instance >= len(status.Each) || status.Each[instance].Task == nil {
		return false
	}
	t := status.Each[instance].Task
	return t.Status == v1.TaskAssigned || (t.Status == v1.TaskPending && status.Time.Sub(t.Since) < time.Minute)
}

// delayedTask returns the first task that is pending, or else the first of a service that has started but is
// not ready, or nil.
func delayedTask(status *v1.JobStatus) (unready *v1.Task) {
	for _, i := range status.Each {
		switch t := i.Task; {
		case t == nil || jobs.Ready(t):
		case t.Status == v1.TaskPending:
			return t
		case status.Service && (t.Status == v1.TaskStarting || t.Status == v1.TaskRunning):
			unready = cmp.Or(unready, t)
		}
	}
	return unready
}

// ExplainTimeout limits a request that only adds detail to a message.
const ExplainTimeout = 10 * time.Second

// InstanceCause explains the state of an instance in one line. It returns "" if the scheduler does
// not respond, because the cause only adds detail to another message.
func InstanceCause(ctx context.Context, c *client.Client, key string, instance int) string {
	return jobs.Cause(explainInstance(ctx, c, key, instance))
}

// explainInstance returns an empty explanation if the scheduler does not respond.
func explainInstance(ctx context.Context, c *client.Client, key string, instance int) *v1.WhyInstance {
	ctx, cancel := context.WithTimeout(ctx, ExplainTimeout)
	defer cancel()
	why, err := c.ExplainJob(ctx, key, instance)
	if err != nil || len(why.Instances) == 0 {
		return &v1.WhyInstance{}
	}
	return &why.Instances[0]
}
