package schedutil

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/charmbracelet/x/ansi"
	"golang.org/x/term"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/internal/text"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/view/jobs"
)

const progressBarWidth = 20

// ProgressDisplay shows the progress of jobs on stderr: on a terminal as one bar per job, and
// otherwise as one line per change. It is safe for concurrent use.
type ProgressDisplay struct {
	streams *cmdutil.IOStreams
	width   int // of the terminal; 0 if there is none or it is too small

	mu    sync.Mutex
	lines []string
	drawn bool
}

// NewProgressDisplay returns a display for n jobs. If plain is set, it never draws bars.
func NewProgressDisplay(streams *cmdutil.IOStreams, n int, plain bool) *ProgressDisplay {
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

// pendingInterval is how long an instance is pending before the reason is shown, and how often that
// is refreshed. To find the reason, the leader evaluates every agent.
const pendingInterval = 3 * time.Second

// pendingNote explains why the first pending instance of a job is not placed.
type pendingNote struct {
	task   string
	next   time.Time // when to request the reason
	reason string
}

// addTo returns p with the reason in its summary, if there is one.
func (n *pendingNote) addTo(ctx context.Context, c *client.Client, status *v1.JobStatus, p jobs.Progress) jobs.Progress {
	i := slices.IndexFunc(status.Each, func(i v1.Instance) bool { return i.Task != nil && i.Task.Status == v1.TaskPending })
	if i < 0 {
		return p
	}
	if id := status.Each[i].Task.ID; id != n.task {
		*n = pendingNote{task: id, next: time.Now().Add(pendingInterval)}
	}
	if !time.Now().Before(n.next) {
		n.reason = InstanceCause(ctx, c, status.Key, i)
		n.next = time.Now().Add(pendingInterval)
	}
	if n.reason != "" {
		p.Summary += "; " + n.reason
	}
	return p
}

// InstanceCause explains the state of an instance in one line. It returns "" if the scheduler does
// not respond, because the cause only adds detail to another message.
func InstanceCause(ctx context.Context, c *client.Client, key string, instance int) string {
	why, err := c.ExplainJob(ctx, key, instance)
	if err != nil || len(why.Instances) == 0 {
		return ""
	}
	return jobs.Cause(&why.Instances[0])
}
