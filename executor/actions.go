package executor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	api "github.com/mesos/mesos-go/api/v1/lib/executor"
	"github.com/mesos/mesos-go/api/v1/lib/executor/calls"

	"github.com/dewarhq/dewar/executor/announce"
	"github.com/dewarhq/dewar/executor/session"
	"github.com/dewarhq/dewar/executor/status"
	"github.com/dewarhq/dewar/executor/taskinfo"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// killInitiators maps a kill cause to the name by which status.Status recognizes it.
var killInitiators = map[session.KillCause]string{
	session.ByKill:       status.ByAgentKill,
	session.ByShutdown:   status.ByAgentShutdown,
	session.ByAgentLoss:  status.ByRecovery,
	session.ByCompletion: status.ByCompletion,
	session.ByCorruption: "the executor: the task's state is corrupt",
}

// killRecord converts the session's request to the supervisor's.
func killRecord(a session.KillTask) machine.KillRequested {
	k := machine.KillRequested{Grace: task.Duration(a.Grace), Lose: a.Cause == session.ByCorruption, By: killInitiators[a.Cause]}
	if a.Reason != "" {
		k.By = "the scheduler"
		k.Reason = machine.SanitizeLine(a.Reason)
	}
	return k
}

func (e *executor) perform(ctx context.Context, a session.Action) {
	switch a := a.(type) {
	case session.Subscribe:
		e.agent.Subscribe(&api.Call_Subscribe{UnacknowledgedTasks: a.Tasks, UnacknowledgedUpdates: a.Updates})
	case session.Send:
		e.agent.Send(calls.Update(a.Status))
	case session.RunTask:
		e.launchTask(ctx, a.Task)
	case session.KillTask:
		e.handle.kill(killRecord(a))
	case session.Unlist:
		e.handle.announcer.StartLeaving()
	case session.DeliverReply:
		e.handle.deliverReply(a.Reply)
	case session.AbortLaunch:
		e.stopPull()
		if e.handle != nil {
			e.handle.cancel()
		}
	case session.Settle:
		e.handle.settle()
	case session.Exit:
		e.exit(a)
	}
}

// launchTask parses the TaskInfo and starts the task, fetching its images and artifacts first.
func (e *executor) launchTask(ctx context.Context, t session.Task) {
	req, resumed, err := e.readTaskInfo(ctx, t)
	if e.scopeFailed && e.rejectIfHostStopping(ctx) {
		return
	}
	if err == nil {
		if rejection := e.identifyStorage(&req, resumed); rejection != nil {
			e.step(ctx, rejection)
			return
		}
	}
	if err == nil && !resumed {
		orphans := e.stopOrphans(ctx, &req)
		if len(orphans)+len(req.Launch.Task.ImageNames())+len(req.Launch.Task.Artifacts) > 0 {
			e.startPull(ctx, req, orphans)
			return
		}
	}
	e.startSupervisor(ctx, req, resumed, err)
}

// closeDir closes the directory of a new task to other accounts. Another host may have what this one lacks.
func (e *executor) closeDir(l *task.Launch) error {
	if err := sandbox.ResolveAllowedUsers(l); err != nil {
		return err
	}
	if err := sandbox.CheckACLs(l, string(e.Supervisor.Dir)); err != nil {
		return err
	}
	return sandbox.CloseNewDir(e.Supervisor.Dir, l)
}

// startSupervisor writes task.json and starts the task's supervisor. A non-nil err is the
// reason why the request is invalid.
func (e *executor) startSupervisor(ctx context.Context, req taskinfo.Request, resumed bool, err error) {
	var member *announce.Member
	if err == nil {
		member, err = announce.Open(e.Announce, &req.Launch, e.Supervisor.Dir.Announced())
	}
	switch {
	case err != nil && resumed:
		e.log("cannot announce the task, which keeps running: %v", err)
	case err != nil:
		isUnsupported := errors.As(err, new(*task.UnsupportedFormatError))
		e.step(ctx, session.TaskInvalid{Message: formatSentence(err), UnsupportedFormat: isUnsupported})
		return
	case !resumed:
		if err := e.closeDir(&req.Launch); err != nil {
			member.Close()
			e.step(ctx, session.TaskInvalid{Message: formatSentence(err), HostFault: true})
			return
		}
		if err := e.linkVolumes(&req); err != nil {
			member.Close()
			e.step(ctx, session.TaskInvalid{Message: formatSentence(err)})
			return
		}
		if err := sandbox.WriteFiles(e.Supervisor.Dir, &req.Launch.Task, req.Launch.Sync); err != nil {
			member.Close()
			e.step(ctx, session.TaskInvalid{Message: formatSentence(err), HostFault: errors.As(err, new(syscall.Errno))})
			return
		}
		if err := e.writeTask(req.Launch); err != nil {
			member.Close()
			e.step(ctx, session.TaskInvalid{Message: formatSentence(err), HostFault: true})
			return
		}
		e.logUnenforcedLimits(&req.Launch)
	}
	e.disconnectShim()
	config := e.Supervisor
	config.Callbacks.CgroupsReady = e.registerFunc(req.Volumes)
	e.handle = newSupervisorHandle(ctx, config, req, announcer{member, e.Announce.Early})
	e.step(ctx, session.TaskRead{
		Grace:           time.Duration(req.DeclaredGrace()),
		StopTimeout:     time.Duration(req.Grace),
		MaxRuntime:      time.Duration(req.MaxRuntime),
		ShutdownDelay:   time.Duration(req.ShutdownDelay),
		PromptReadiness: req.PromptReadiness,
	})
}

// readTaskInfo returns the task to run. resumed reports whether an earlier executor process
// launched it. Such a task continues as task.json describes it, even if it could not be
// launched now: its user may be temporarily unknown, or its isolation binary may be in the
// middle of an upgrade.
func (e *executor) readTaskInfo(ctx context.Context, t session.Task) (req taskinfo.Request, resumed bool, err error) {
	_, statErr := os.Lstat(e.Supervisor.Dir.TaskJSON())
	resumed = statErr == nil
	req, err = e.parseRequest(ctx, t, resumed)
	if !resumed {
		return req, false, err
	}
	if err != nil {
		e.log("cannot parse the launch request, so the task continues from task.json: %v", err)
		req.Launch, err = e.readLaunch()
	}
	return req, true, err
}

// fallbackGrace is the grace period of a task for which only task.json is readable.
const fallbackGrace = task.Duration(time.Minute)

// parseRequest parses a TaskInfo. On error, the Request still holds everything that does not
// depend on the host.
func (e *executor) parseRequest(ctx context.Context, t session.Task, resumed bool) (taskinfo.Request, error) {
	var info mesos.TaskInfo
	if err := info.Unmarshal(t.Info); err != nil {
		return taskinfo.Request{Grace: fallbackGrace}, fmt.Errorf("read the launched task: %w", err)
	}
	host, hostErr := e.describeHost(t)
	if resumed { // the supervisor has the IDs, and a directory may hang
		host.LookupUser = nil
	}
	req, err := taskinfo.Read(&info, host)
	if err := cmp.Or(hostErr, err); err != nil {
		return req, err
	}
	req.Launch.Groups, req.Launch.GroupsWhy, req.Launch.GroupsCause = e.chooseCgroups(ctx, &req.Launch.Task)
	return req, nil
}

// readLaunch reads the task from task.json.
func (e *executor) readLaunch() (task.Launch, error) {
	data, err := os.ReadFile(e.Supervisor.Dir.TaskJSON())
	if err != nil {
		return task.Launch{}, fmt.Errorf("read task.json: %w", err)
	}
	return task.ReadLaunch(data)
}

// writeTask writes task.json atomically. It syncs the file only if the task requests it,
// because no container survives a host reboot.
func (e *executor) writeTask(launch task.Launch) error {
	launch.VerifyAgent = e.Agent.VerifyImplied && !e.Agent.TLS.SkipVerify
	data, err := launch.Encode()
	if err != nil {
		return err
	}
	if err := safefile.Replace(e.Supervisor.Dir.TaskJSON(), data, 0o640, safefile.Durability(launch.Sync)); err != nil {
		return fmt.Errorf("write task.json: %w", err)
	}
	return nil
}
