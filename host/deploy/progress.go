package deploy

import (
	"context"
	"fmt"
	"maps"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/taskview"
)

// The service is down while a replacement waits, so it says why, until when, and how to go back. No
// message suggests "dewar stop", which cancels the undo and, with --task-id, deletes the previous task.

// goBackAdvice returns a line that says how to go back, or none if that is impossible.
func (d *Deployer) goBackAdvice() []string {
	if d.PreviousID == "" {
		return nil
	}
	return []string{taskview.GoBackAdvice(d.PreviousID, d.Finder.Flags())}
}

// reportWait is taskctl.ReportProgress for a task that should become ready. outlook says how the wait ends.
// Only the first wait for a task that prints anything adds the commands for details and for going back.
func (d *Deployer) reportWait(dir task.Dir, outlook func() []string) (stop func()) {
	if !d.Replaces && !d.IO.IsStderrTTY() { // cron would mail the output
		return func() {}
	}
	details := fmt.Sprintf(`for details, run "dewar why %s%s"`, filepath.Base(string(dir)), d.Finder.Flags())
	return taskctl.ReportProgress(d.IO, dir, func() []string {
		if d.advised == dir {
			return outlook()
		}
		d.advised = dir
		return slices.Concat(outlook(), []string{details}, d.goBackAdvice())
	})
}

// readyOutlook says how an atomic deployment ends if the new task does not become ready. A failure or a
// crash loop ends it before the deadline.
func (r *Replacement) readyOutlook() []string {
	result := "the task is stopped"
	if r.canUndo() {
		result = "the deployment is undone"
	}
	return []string{fmt.Sprintf("the service may be down; %s by %s unless the task becomes ready", result, taskview.DescribeDeadline(r.deadline, time.Now()))}
}

// trialOutlook says when the trial ends.
func (r *Replacement) trialOutlook() []string {
	result := "the watch ends"
	if r.canUndo() {
		result = "the deployment is accepted or undone"
	}
	return []string{result + " by " + taskview.DescribeDeadline(r.deadline, time.Now())}
}

// reportEarlierDeployment describes the atomic deployment for which a request is about to wait, if any.
func (d *Deployer) reportEarlierDeployment(request launch.Request, name string) {
	dir, _ := FindByID(request.Root, request.ID) // choosePrevious reports errors
	if request.ID == "" {
		dir, _ = findActive(request.Root, name)
	}
	if dir == "" {
		return
	}
	v, err := taskctl.Read(dir)
	if err != nil {
		return
	}
	if u := v.ReadPendingUndo(); u != nil && !u.Interrupted {
		d.IO.Logf("task %s is still being deployed: %s", v.ID, taskview.DescribePendingUndo(u, time.Now(), d.Finder.Flags()))
	}
}

// stopWithProgress stops a marked task, and reports what delays that.
func stopWithProgress(ctx context.Context, c *taskctl.Controller, p *launch.Pending, opts taskctl.KillOptions) error {
	defer taskctl.ReportProgress(c.IO, p.Dir, func() []string { return nil })()
	return c.StopBeforeStart(ctx, p.Dir, opts)
}

// reportInterrupt makes Ctrl-C print that an operation continues, until stop is called. The signal still
// kills the command, so that a calling shell stops too.
func (d *Deployer) reportInterrupt(operation string) (stop func()) {
	if signal.Ignored(os.Interrupt) {
		return func() {}
	}
	message := fmt.Sprintf(`interrupted, but %s continues in the background; see "dewar status%s"`, operation, d.Finder.Flags())
	for _, line := range d.goBackAdvice() {
		message += "\n  " + line
	}
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt)
	var wg sync.WaitGroup
	wg.Go(func() {
		if _, received := <-signals; received {
			signal.Stop(signals)
			d.IO.Logf("%s", message)
			_ = syscall.Kill(os.Getpid(), syscall.SIGINT) // a process may always signal itself
		}
	})
	return func() {
		signal.Stop(signals)
		close(signals)
		wg.Wait()
	}
}

// reportChangedPorts names the ports that the new task does not take over from the previous one, unless
// the user has specified them.
func (d *Deployer) reportChangedPorts(previous *taskdir.View, next *task.Launch, specified map[string]int) {
	if previous.Launch == nil {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(next.Ports)) {
		old := previous.Launch.Ports[name]
		if old != 0 && old != next.Ports[name] && specified[name] == 0 {
			d.IO.Logf("the %s port changes from %d to %d; to keep it, deploy with --port %[1]s=%[2]d", name, old, next.Ports[name])
		}
	}
}
