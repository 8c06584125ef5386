package run

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/tasks"
	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/launch"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// A wait for readiness also ends if the task has succeeded, or if its daemons have exited with status 0
// and are due to run again. A server that prints its usage looks the same, so --atomic requires more.

const (
	// minServerUptime is how long a run must last not to have exited at once.
	minServerUptime = time.Second

	// maxImmediateExits is the number of consecutive runs after which a process keeps exiting.
	maxImmediateExits = 3

	confirmInterval = 100 * time.Millisecond
)

// isPeriodic reports whether a request sets min_duration, which shows that its processes may exit.
func isPeriodic(request launch.Request) bool {
	if request.File == nil {
		return false
	}
	contents, err := request.File.Only(request.Task).Check(request.Bindings)
	return err == nil && contents.ExplicitMinDuration // launch.Prepare has reported any error
}

// confirmRunning returns an error unless the new task, which is ready or has succeeded, is the
// running service that its file describes.
func (r *Replacement) confirmRunning(ctx context.Context) error {
	for {
		v, err := tasks.Read(r.result.Dir)
		if err != nil || v.Launch == nil {
			return nil // a finished task may have been removed
		}
		if err := checkServed(v); err != nil {
			return err
		}
		exits := 0
		if !r.Periodic && v.State.Result != machine.Success && !hasPassedTaskCheck(v) {
			exits = immediateExits(v)
		}
		switch {
		case exits == 0:
			r.reportDoubts(v)
			return nil
		case v.State.State != machine.Active:
			return fmt.Errorf("task %s is %s: %s", v.ID, v.State.Result, v.State.Reason)
		case exits >= maxImmediateExits:
			return fmt.Errorf(`the processes of task %s keep exiting at once; see "dewar logs %[1]s"; a server must stay in the foreground, and a periodic process must set min_duration`, v.ID)
		case !cmdutil.Sleep(ctx, confirmInterval):
			return fmt.Errorf("the processes of task %s did not stay up within %v", v.ID, r.Timeout)
		}
	}
}

// checkServed returns an error if a task has succeeded before one of its servers has passed its checks.
func checkServed(v *taskdir.View) error {
	if v.State.Result != machine.Success {
		return nil
	}
	for _, i := range machine.Services(&v.Launch.Task) {
		def := v.Launch.Task.Processes[i]
		if len(def.Checks) > 0 && !slices.ContainsFunc(v.State.Processes[i].History, hasPassedChecks) {
			return fmt.Errorf(`task %s finished before %s passed its check; see "dewar logs %[1]s"; a server must stay in the foreground`, v.ID, def.Name)
		}
	}
	return nil
}

func hasPassedTaskCheck(v *taskdir.View) bool {
	return slices.ContainsFunc(v.State.Checks, func(c machine.CheckState) bool { return c.Counts.OK > 0 })
}

func hasPassedChecks(run machine.Run) bool { return run.Healthy != machine.Instant{} }

// immediateExits returns how often in a row every unfinished process has exited at once with status 0.
// The result is at least 1 while that is undecided, and 0 as soon as one of them has stayed up or
// has passed its checks.
func immediateExits(v *taskdir.View) int {
	fewest, anyExited := maxImmediateExits, false
	for _, p := range v.State.Processes {
		if p.Final || p.Retired != "" {
			continue
		}
		exits := 0
		for _, run := range p.History {
			if hasPassedChecks(run) || uptime(run) >= minServerUptime {
				return 0
			}
			if run.State == machine.RunSuccess {
				exits++
			}
		}
		fewest = min(fewest, exits)
		anyExited = anyExited || exits > 0
	}
	if !anyExited {
		return 0
	}
	return max(1, fewest)
}

// uptime returns how long the main process of a run has lived.
func uptime(run machine.Run) time.Duration {
	const lingerTime = time.Second // the shim waits this long for what a process has left behind
	switch {
	case run.Started == machine.Instant{}:
		return 0
	case run.Live() && !proc.Alive(run.Pid, uint64(run.Start)): // its exit is not recorded yet
		return 0
	case run.Live():
		return time.Duration(taskdir.Now().Boot - run.Started.Boot)
	case run.Lingered:
		return time.Duration(run.Ended.Boot-run.Started.Boot) - lingerTime
	}
	return time.Duration(run.Ended.Boot - run.Started.Boot)
}

// reportDoubts says what makes the success of a deployment less certain than it looks.
func (r *Replacement) reportDoubts(v *taskdir.View) {
	t := &v.Launch.Task
	hasChecks := func(p task.Process) bool { return len(p.Checks) > 0 }
	if len(machine.Services(t)) > 0 && t.Check == nil && !slices.ContainsFunc(t.Processes, hasChecks) {
		r.opts.IO.Logf("note: no check has confirmed that task %s works; add a check, so that --atomic can undo a release that runs but does not serve", v.ID)
	}
	for _, p := range v.State.Processes {
		if i := slices.IndexFunc(p.History, func(run machine.Run) bool { return run.StoppedFor() == machine.CauseHealth }); i >= 0 {
			r.opts.IO.Logf("warning: a check stopped run %d of %s before the task was ready, and may have interrupted work that later runs skip: %s",
				p.History[i].Run, p.Name, text.Printable(p.History[i].Reason))
		}
	}
}
