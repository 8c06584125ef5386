package executor

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/dewarhq/dewar/executor/session"
	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/sandbox/cgroup/scope"
	"github.com/dewarhq/dewar/task"
)

// chooseCgroups decides which cgroups the task gets, and returns the reason and the cause for task.CgroupsNone.
// On cgroup v2, a cgroup that also contains unrelated processes cannot delegate controllers,
// and an agent without a v2 launcher keeps all its executors in its own cgroup. An executor
// that runs as root therefore moves the container into a systemd scope before the task starts. An
// agent with a v2 launcher allows no cgroups inside its containers; see cgroup.Detect.
//
// If this process is killed meanwhile, the next one finds the container in its scope, or moves
// it. An already launched task stays where it is, and the result is unused.
func (e *executor) chooseCgroups(ctx context.Context, t *task.Task) (mode task.CgroupMode, reason string, cause task.NoCgroupsCause) {
	if _, err := os.Lstat(e.Supervisor.Dir.TaskJSON()); err == nil {
		return task.CgroupsAuto, "", ""
	}
	host, err := cgroup.Detect()
	if err == nil && host.Mode == cgroup.None {
		if host.InMesosLeaf {
			cause = task.NoCgroupsInMesosLeaf
		}
		return task.CgroupsNone, host.Reason, cause
	}
	if err != nil || host.Mode != cgroup.V2 {
		return task.CgroupsAuto, "", "" // the supervisor detects this itself
	}
	container := containerPids(os.Getppid())
	others, err := host.ForeignProcs(append(container, os.Getpid())...)
	if err != nil {
		return task.CgroupsAuto, "", ""
	}
	if len(others) == 0 {
		mode, reason = useOwnCgroup(host)
		return mode, reason, ""
	}
	reason = fmt.Sprintf("the container's cgroup %s contains other processes (such as %d), so it cannot delegate controllers", host.Own[cgroup.UnifiedKey], others[0])
	if os.Geteuid() != 0 {
		return task.CgroupsNone, reason + "; run the executor as root to get a dedicated cgroup from systemd", ""
	}
	if err := scope.Own(ctx, sandbox.TaskWeights(t, t.Limits()), container...); err != nil {
		e.scopeFailed = true
		return task.CgroupsNone, fmt.Sprintf("%s, and creating a systemd scope failed: %v", reason, err), ""
	}
	return task.CgroupsExclusive, "", ""
}

// rejectIfHostStopping rejects the task if the host is shutting down, and reports whether it has.
// Nothing would stop that task gracefully. A scope that was just created proves that the host is
// not, so most starts need not ask.
func (e *executor) rejectIfHostStopping(ctx context.Context) bool {
	if os.Geteuid() != 0 {
		return false
	}
	stopping, err := scope.SystemStopping(ctx)
	if err != nil && !errors.Is(err, scope.ErrNoSystemd) {
		e.log("cannot determine whether the host is shutting down: %v", err)
	}
	if stopping {
		e.step(ctx, session.HostStopping{})
	}
	return stopping
}

// useOwnCgroup is chooseCgroups for a container that has a v2 cgroup to itself. Mesos tasks have
// CPU and memory limits, so without these controllers every task would fail to start.
func useOwnCgroup(host cgroup.Host) (mode task.CgroupMode, reason string) {
	for _, name := range []string{"cpu", "memory"} {
		if !host.Controllers[name].Usable {
			return task.CgroupsNone, fmt.Sprintf("the %s controller is not enabled for the container's cgroup %s", name, host.Own[cgroup.UnifiedKey])
		}
	}
	return task.CgroupsExclusive, ""
}

// logUnenforcedLimits names the processes whose own limits have no effect, because the task has
// no cgroups.
func (e *executor) logUnenforcedLimits(l *task.Launch) {
	if l.Groups != task.CgroupsNone {
		return
	}
	for _, p := range l.Task.Processes {
		if p.Resources != nil {
			e.log("the limits of process %s are not enforced: %s", p.Name, l.GroupsWhy)
		}
	}
}

// containerPids returns the container's processes before its task starts, excluding this one:
// the shim and the ancestors that wait for it, such as a Mesos helper, up to their session
// leader.
func containerPids(shimPid int) []int {
	pids := []int{shimPid}
	s, err := proc.ReadStat(shimPid)
	for err == nil && s.Pid != s.Sid {
		sid := s.Sid
		if s, err = proc.ReadStat(s.Ppid); err == nil && s.Sid != sid {
			break
		}
		if err == nil {
			pids = append(pids, s.Pid)
		}
	}
	return pids
}
