package executor

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	api "github.com/mesos/mesos-go/api/v1/lib/executor"
	"github.com/mesos/mesos-go/api/v1/lib/executor/calls"

	"github.com/dewarhq/dewar/executor/announce"
	"github.com/dewarhq/dewar/executor/session"
	"github.com/dewarhq/dewar/executor/status"
	"github.com/dewarhq/dewar/executor/taskinfo"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// killers are the names by which status.Status recognises why a task was killed.
var killers = map[session.Why]string{
	session.ByKill:       status.ByAgentKill,
	session.ByShutdown:   status.ByAgentShutdown,
	session.ByAway:       status.ByRecovery,
	session.ByCompletion: status.ByCompletion,
	session.ByDamage:     "the executor: what is known of the task is damaged",
}

func (b *executor) act(ctx context.Context, a session.Act) {
	switch a := a.(type) {
	case session.Subscribe:
		b.agent.Subscribe(&api.Call_Subscribe{UnacknowledgedTasks: a.Tasks, UnacknowledgedUpdates: a.Updates})
	case session.Send:
		b.agent.Send(calls.Update(a.Status))
	case session.Run:
		b.run(ctx, a.Task)
	case session.End:
		b.handle.kill(machine.KillAsked{Grace: task.Duration(a.Grace), Lose: a.Why == session.ByDamage, By: killers[a.Why]})
	case session.AbortLaunch:
		if b.stopPull(); b.handle != nil {
			b.handle.cancel()
		}
	case session.Settle:
		b.handle.settle()
	case session.Leave:
		b.leave(a)
	}
}

// run reads what is to be run, and starts it, or first the pull of its images.
func (b *executor) run(ctx context.Context, t session.Task) {
	o, before, err := b.readTaskInfo(ctx, t)
	if err == nil && !before && len(o.Launch.Task.ImageNames()) > 0 {
		b.startPull(ctx, o)
		return
	}
	b.start(ctx, o, before, err)
}

// start writes task.json, and starts the task's supervisor. err says what is wrong with the order.
func (b *executor) start(ctx context.Context, o taskinfo.Request, before bool, err error) {
	var member *announce.Member
	if err == nil {
		member, err = announce.Open(b.Announce, &o.Launch, b.Supervisor.Dir.Announced())
	}
	switch {
	case err != nil && before:
		b.log("the task goes on, and is not announced: %v", err)
	case err != nil:
		b.step(ctx, session.TaskInvalid{Why: sentence(err)})
		return
	case !before:
		if err := b.linkVolumes(&o); err != nil {
			member.Close()
			b.step(ctx, session.TaskInvalid{Why: sentence(err)})
			return
		}
		if err := b.writeTask(o.Launch); err != nil {
			member.Close()
			b.step(ctx, session.TaskInvalid{Why: sentence(err), Ours: true})
			return
		}
	}
	b.partFromShim()
	b.handle = newSupervisorHandle(ctx, b.Supervisor, o, announcer{member, b.Announce.Early})
	b.step(ctx, session.TaskRead{Grace: time.Duration(o.Grace), Within: time.Duration(o.Within)})
}

// readTaskInfo returns the task to run. before says that an earlier executor process has launched it.
// Such a task continues as task.json describes it, even if it could not be launched now: its user
// may be unknown for a moment, or the program for its isolation is just being replaced.
func (b *executor) readTaskInfo(ctx context.Context, t session.Task) (o taskinfo.Request, before bool, err error) {
	o, err = b.order(ctx, t)
	if _, missing := os.Lstat(b.Supervisor.Dir.TaskJSON()); missing != nil {
		return o, false, err
	}
	if err != nil {
		b.log("the task goes on as it was understood before: %v", err)
		o.Launch, err = b.launched()
	}
	return o, true, err
}

// usualGrace is the grace period of a task of which only task.json can be read.
const usualGrace = task.Duration(time.Minute)

// order reads a TaskInfo. If there is an error, the Request still has everything that does not depend
// on the place.
func (b *executor) order(ctx context.Context, t session.Task) (taskinfo.Request, error) {
	var info mesos.TaskInfo
	if err := info.Unmarshal(t.Info); err != nil {
		return taskinfo.Request{Grace: usualGrace}, fmt.Errorf("read the launched task: %w", err)
	}
	at, unknown := b.place(ctx, t)
	o, err := taskinfo.Read(&info, at)
	return o, cmp.Or(unknown, err)
}

// launched returns the task from task.json.
func (b *executor) launched() (task.Launch, error) {
	data, err := os.ReadFile(b.Supervisor.Dir.TaskJSON())
	if err != nil {
		return task.Launch{}, fmt.Errorf("read task.json: %w", err)
	}
	return task.ReadLaunch(data)
}

// writeTask writes task.json atomically. It is synced only if the task asks for that, because no
// container outlives a restart of the machine.
func (b *executor) writeTask(l task.Launch) error {
	data, err := l.Encode()
	if err != nil {
		return err
	}
	if err := safefile.Replace(b.Supervisor.Dir.TaskJSON(), data, 0o640, l.Sync); err != nil {
		return fmt.Errorf("write task.json: %w", err)
	}
	return nil
}
