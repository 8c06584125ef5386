package taskctl

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/taskview"
	"github.com/dewarhq/dewar/view/why"
)

const (
	progressDelay    = 10 * time.Second // a shorter wait prints nothing
	progressInterval = time.Second
)

// ReportProgress prints why a task keeps a command waiting: after progressDelay, and then whenever there
// is a new reason. The first one is followed by the lines from advice, which say how the wait will end.
// It also warns about OOM kills. Nothing is printed once stop has returned.
func ReportProgress(streams *cmdio.IOStreams, dir task.Dir, advice func() []string) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() {
		reporter := progressReporter{streams: streams, advice: advice, printed: make(map[string]bool)}
		cmdio.Sleep(ctx, progressDelay)
		// This process may lock a finished task, and reading that task would release the locks.
		for ctx.Err() == nil && !taskdir.EndsFinished(dir) {
			if v, err := Read(dir); err == nil && !v.Finished() { // the wait itself reports both
				reporter.report(v)
			}
			cmdio.Sleep(ctx, progressInterval)
		}
	})
	return func() {
		cancel()
		wg.Wait()
	}
}

// progressReporter prints what is new in successive views of a task.
type progressReporter struct {
	streams   *cmdio.IOStreams
	advice    func() []string
	printed   map[string]bool // by waitReason.key; a process that restarts cycles through the same reasons
	oomWarned []string        // see WarnAboutOOMKills
}

func (r *progressReporter) report(v *taskdir.View) {
	if v.State.State == machine.Active { // an earlier kill does not explain a slow stop
		r.oomWarned = WarnAboutOOMKills(r.streams, v, r.oomWarned)
	}
	reason := findWaitReason(v)
	if reason.key == "" || r.printed[reason.key] {
		return
	}
	lines := []string{text.Printable(reason.text)}
	for _, d := range reason.logged {
		lines = append(lines, text.Printable(text.RedactURLs(d.Label+": "+d.Text)))
	}
	if len(r.printed) == 0 {
		lines = append(lines, r.advice()...)
	}
	r.streams.Logf("%s", strings.Join(lines, "\n  "))
	r.printed[reason.key] = true
}

// TimeoutAdvice returns the advice for a wait that only gives up at the deadline of ctx.
func TimeoutAdvice(ctx context.Context) func() []string {
	return func() []string {
		deadline, ok := ctx.Deadline()
		if !ok {
			return []string{"waiting without a timeout"}
		}
		return []string{"waiting until " + taskview.DescribeDeadline(deadline, time.Now())}
	}
}

// waitReason is why a task keeps a command waiting. The zero value means that nothing does.
type waitReason struct {
	text string
	key  string // identifies the reason, without the counts and times that text may contain

	logged []why.Detail // what a server that rejects its probes keeps logging, which is often the reason
}

func findWaitReason(v *taskdir.View) waitReason {
	if progress := v.StopProgress(taskdir.Now()); len(progress) > 0 {
		return waitReason{
			text: fmt.Sprintf("task %s is stopping: %s", v.ID, strings.Join(progress, "; ")),
			key:  string(v.State.State),
		}
	}
	summary := v.Summary()
	if summary.Ready {
		return findFailedProbe(v, "is ready, but")
	}
	reason := summary.Reason
	if steps := taskview.AwaitedSteps(v); len(steps) > 0 && v.State.Pause == nil {
		reason = taskview.DescribeAwaitedSteps(steps)
	} else if failed := findFailedProbe(v, "is not ready:"); summary.Cause == health.CauseCheck && failed.key != "" {
		return failed
	}
	return waitReason{text: fmt.Sprintf("task %s is not ready: %s", v.ID, reason), key: reason}
}

// findFailedProbe returns the first check whose last probe did not succeed, if any. condition is the
// phrase between the task and that check.
func findFailedProbe(v *taskdir.View, condition string) waitReason {
	wholeTask := machine.ProcessState{State: machine.Running, Checks: v.State.Checks}
	for _, p := range append([]machine.ProcessState{wholeTask}, v.State.Processes...) {
		for _, c := range p.Checks {
			if p.State != machine.Running || len(c.Results) == 0 {
				continue
			}
			last := c.Results[len(c.Results)-1]
			if last.Outcome == judge.OK || last.Outcome == judge.Snoozed {
				continue
			}
			id := machine.CheckID{Process: p.Name, Check: c.Name}
			var logged []why.Detail
			// A healthy server may respond with 404, 429 or 503 while it starts, and its log then does not
			// belong in the output of a pipeline. No exit status is this high.
			if last.Code == http.StatusBadRequest {
				logged = why.RecurringLines(v, p.Name)
			}
			return waitReason{
				text:   fmt.Sprintf("task %s %s check %s is failing: %s", v.ID, condition, id, health.PlainText(last.Describe())),
				key:    fmt.Sprint(condition, id, last.Phase, last.Code, len(logged) > 0),
				logged: logged,
			}
		}
	}
	return waitReason{}
}
