package hostdeploy

import (
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/checkkind"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/taskview"
)

// minSideJobPeriod is the min_duration from which a process can be a side job.
const minSideJobPeriod = task.Duration(30 * time.Second)

// maxCrashUptime is the uptime below which a failure belongs to a crash loop.
const maxCrashUptime = time.Minute

// baseline is how the previous task behaved just before its stop. An exit is normal for a poller and
// an outage for a server, and a task file does not say which of them a process is. So the trial
// compares each process with the one that had its name. The zero value stands for no previous task.
type baseline struct {
	// Serving is true if the task had a server that stayed up; see isServing.
	Serving bool

	// Steady names the processes that had not exited: no retained run had succeeded, and the last one
	// had not failed.
	Steady []string

	// CrashLooping names the processes without checks that kept crashing while that server ran.
	CrashLooping []string

	// Runs holds the retained runs by process. They are only for a warning.
	Runs map[string][]taskview.RunOverview
}

func newBaseline(v *taskdir.View) baseline {
	b := baseline{Serving: isServing(v), Runs: make(map[string][]taskview.RunOverview)}
	for i := range v.State.Processes {
		p := &v.State.Processes[i]
		b.Runs[p.Name] = taskview.RunOverviews(p)
		if last := p.Last(); last != nil && last.State != machine.RunFailed && countSuccesses(p) == 0 {
			b.Steady = append(b.Steady, p.Name)
		}
		streak := p.Failing(taskdir.Now().Wall)
		keepsCrashing := streak != nil && streak.Repeated() && uptime(*streak.Last) < maxCrashUptime
		if keepsCrashing && len(p.Checks) == 0 && b.Serving {
			b.CrashLooping = append(b.CrashLooping, p.Name)
		}
	}
	return b
}

// wasCrashLooping reports whether a process has no check, and was already in a crash loop. An undo
// would not repair it.
func (b baseline) wasCrashLooping(p *task.Process) bool {
	return len(p.Checks) == 0 && slices.Contains(b.CrashLooping, p.Name)
}

// mayBeJob reports whether nothing shows that a process must stay up: it has no check, and was not
// steady.
func (b baseline) mayBeJob(p *task.Process) bool {
	return len(p.Checks) == 0 && !slices.Contains(b.Steady, p.Name)
}

// isSideJob reports whether a process is a job that runs too rarely for a watch to await its retry.
func (b baseline) isSideJob(p *task.Process) bool {
	return b.mayBeJob(p) && p.MinDuration >= minSideJobPeriod
}

// isSteadyServer reports whether a process was steady, and has a network check.
func (b baseline) isSteadyServer(p *task.Process) bool {
	return slices.Contains(b.Steady, p.Name) && slices.ContainsFunc(p.Checks, checkkind.Connects)
}

// isServing reports whether a task has a server that stays up. That is a process that does not keep
// failing, and of which no retained run has exited at once with status 0, as a poller's do. The task need
// not be ready, because a pipeline may have drained the server or stopped a worker.
func isServing(v *taskdir.View) bool {
	if v.Launch == nil {
		return false
	}
	exitedAtOnce := func(run machine.Run) bool {
		return run.State == machine.RunSuccess && uptime(run) < minServerUptime
	}
	servers := machine.Services(&v.Launch.Task)
	if len(servers) == 0 { // a server need not have a restart policy
		servers = machine.MainProcesses(&v.Launch.Task)
	}
	for _, i := range servers {
		p := &v.State.Processes[i]
		if !v.Summary().Ready && !isRunningServer(p) {
			continue
		}
		streak := p.Failing(taskdir.Now().Wall)
		keepsFailing := streak != nil && streak.Repeated()
		if p.Retired == "" && !keepsFailing && !slices.ContainsFunc(p.History, exitedAtOnce) {
			return true
		}
	}
	return false
}

// isRunningServer reports whether a process is running, and is neither a poller that has just started
// nor a batch process, which may finish without ever passing its checks.
func isRunningServer(p *machine.ProcessState) bool {
	if p.State != machine.Running {
		return false
	}
	if slices.ContainsFunc(p.History, hasPassedChecks) {
		return uptime(*p.Last()) > 0 // it is 0 after a host crash
	}
	mayBeBatch := len(p.Checks) > 0 && !p.Daemon
	return !mayBeBatch && uptime(*p.Last()) >= minServerUptime
}

// countSuccesses returns how many retained runs of a process have exited by themselves with status 0.
func countSuccesses(p *machine.ProcessState) (count int) {
	for _, run := range p.History {
		if run.State == machine.RunSuccess {
			count++
		}
	}
	return count
}
