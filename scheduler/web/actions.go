package web

import (
	"context"
	"fmt"
	"strconv"

	"github.com/dewarhq/dewar/internal/text"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/view/web"
)

// target is the subject of a change: a job, an instance or a host.
type target struct {
	job       *fsm.Job
	instances []int // one, or nil for all
	revision  int   // to revert to
	host      string
	drain     *fsm.Drain // of the host; nil if it is not drained
	stopped   []int      // the job's stopped instances; set only for a form
}

// operation applies a change through the service.
type operation func(context.Context, *service.Service, service.Caller) (any, error)

// action is a change that a user can request.
type action struct {
	Label  string
	Effect string // in full sentences
	Danger bool   // the action kills tasks
	apply  operation
}

// action returns the named action and whether it applies to the target in its current state.
// reason and size are user input.
func (t target) action(name, reason string, size int) (a action, applies bool) {
	switch {
	case t.job == nil:
		return t.hostAction(name, reason)
	case name == "restart", name == "kill", name == "scale":
		return t.instanceAction(name, reason, size)
	case name == "revert":
		return t.revertAction(reason)
	case name == "run", name == "pause-schedule", name == "resume-schedule":
		return t.cronAction(name, reason)
	}
	return t.updateAction(name, reason)
}

func (t target) instanceAction(name, reason string, size int) (a action, applies bool) {
	j, subject := t.job, service.DescribeInstances(t.instances)
	if t.instances == nil {
		subject += fmt.Sprintf(" (%d)", j.Size)
	}
	switch name {
	case "restart":
		effect := "This restarts " + subject + ". A running task is stopped before its replacement starts."
		if t.instances == nil {
			effect += " Instances restart one at a time, each after the previous one is running again."
		}
		return action{"Restart", effect, true, func(ctx context.Context, s *service.Service, c service.Caller) (any, error) {
			return s.Restart(ctx, c, j.Key, v1.Restart{Instances: t.instances, Reason: reason})
		}}, j.Cron == nil && j.Update == nil
	case "kill":
		effect := "This stops " + subject + " now. Nothing is started again until you restart it."
		if j.Cron != nil {
			effect = "This stops " + subject + " now. Stopping the whole job also suspends its schedule until you resume it."
		}
		if j.Update != nil {
			effect += " The update is aborted."
		}
		return action{"Stop", effect, true, func(ctx context.Context, s *service.Service, c service.Caller) (any, error) {
			return s.Kill(ctx, c, j.Key, v1.Kill{Instances: t.instances, Reason: reason})
		}}, j.Update == nil || t.instances == nil
	}
	effect := "The job has " + text.Count(j.Size, "instance") + ". Scaling down stops the highest-numbered instances; the others keep running."
	return action{"Scale", effect, false, func(ctx context.Context, s *service.Service, c service.Caller) (any, error) {
		return s.Scale(ctx, c, j.Key, v1.Scale{Instances: size})
	}}, j.Update == nil && j.Cron == nil && !j.Configs[j.Revision].Job.Everywhere
}

func (t target) revertAction(reason string) (a action, applies bool) {
	j := t.job
	effect := fmt.Sprintf("This starts a rolling update to the configuration of revision %d, following its update_config. The job keeps its %s.", t.revision, text.Count(j.Size, "instance"))
	if j.Cron != nil {
		effect = fmt.Sprintf("The next run uses the configuration and schedule of revision %d. A run in progress continues.", t.revision)
	}
	return action{fmt.Sprint("Revert to revision ", t.revision), effect, true, func(ctx context.Context, s *service.Service, c service.Caller) (any, error) {
		return s.Revert(ctx, c, j.Key, v1.Revert{Revision: t.revision, Reason: reason})
	}}, service.CheckRevert(j, t.revision) == nil
}

func (t target) updateAction(name, reason string) (a action, applies bool) {
	u := t.job.Update
	if u == nil {
		return a, false
	}
	control := fsm.UpdateControlled{Job: t.job.Key, Action: fsm.Action(name), Reason: reason, Revision: u.Revision}
	applies = u.Allows(control.Action)
	config := t.job.Configs[u.Revision].Job.Update
	promotes := u.Status == fsm.ForwardPaused && config != nil && config.Canary > 0 && !u.NoCanary && u.Batch == 1 && u.Begun == 0
	switch name {
	case "pause":
		a = action{Label: "Pause", Effect: "No more instances are updated until you resume the update. Meanwhile, the job may run two revisions."}
	case "resume":
		a = action{Label: "Resume", Effect: "The update continues with the next instances."}
		if u.IsRollingBack() {
			a = action{Label: "Resume rollback", Effect: "The next instances return to their previous revision."}
		}
		if promotes {
			a.Label = "Promote canaries"
		}
	case "force-resume":
		a = action{Label: "Resume anyway", Effect: "The update continues although canaries or other updated instances have failed. Those failures no longer count.", Danger: true}
		if promotes {
			a.Label = "Promote anyway"
		}
		control.Action = fsm.Resume
		control.Force = true
		applies = u.Status == fsm.ForwardPaused
	case "rollback":
		a = action{Label: "Roll back", Effect: "Each updated instance returns to its previous revision, in batches.", Danger: true}
	case "abort":
		a = action{Label: "Abort", Effect: "The update stops and cannot be resumed. Each instance keeps its current revision, so the job may continue to run two revisions.", Danger: true}
	default:
		return a, false
	}
	a.apply = func(ctx context.Context, s *service.Service, c service.Caller) (any, error) {
		return s.ControlUpdate(ctx, c, control)
	}
	return a, applies
}

func (t target) cronAction(name, reason string) (a action, applies bool) {
	cron := t.job.Cron
	if cron == nil {
		return a, false
	}
	control := func(action fsm.CronAction) operation {
		return func(ctx context.Context, s *service.Service, c service.Caller) (any, error) {
			return s.ControlCron(ctx, c, fsm.CronControlled{Job: t.job.Key, Action: action, Reason: reason})
		}
	}
	switch name {
	case "pause-schedule":
		return action{"Pause schedule", "No runs start until you resume the schedule. A run in progress continues.", false, control(fsm.CronPause)}, cron.Suspended == ""
	case "resume-schedule":
		return action{"Resume schedule", "The job runs again at its next scheduled time.", false, control(fsm.CronResume)}, cron.Suspended != ""
	}
	const effect = "The job runs now, in addition to its schedule. If a run is still in progress, the job's cron_collision_policy applies."
	return action{"Run now", effect, false, control(fsm.CronStart)}, true
}

func (t target) hostAction(name, reason string) (a action, applies bool) {
	hosts := []string{t.host}
	if t.drain != nil {
		const effect = "Tasks can be placed on this host again. Tasks that have moved away stay where they are."
		return action{"Activate", effect, false, func(ctx context.Context, s *service.Service, c service.Caller) (any, error) {
			return s.Activate(ctx, c, v1.Activation{Hosts: hosts})
		}}, name == "activate"
	}
	const effect = "No new tasks are placed on this host. Its tasks are replaced on other hosts, as many at a time as each job's sla_policy allows. Tasks that remain after two hours are stopped anyway."
	return action{"Drain", effect, true, func(ctx context.Context, s *service.Service, c service.Caller) (any, error) {
		return s.Drain(ctx, c, v1.Maintenance{Hosts: hosts, Reason: reason})
	}}, name == "drain" && t.host != ""
}

// permission returns the arguments of service.Principal.Authorize for a change to the target.
func (t target) permission() (service.Role, fsm.Key) {
	if t.job == nil {
		return service.Admin, service.NoJob
	}
	return service.Deploy, t.job.Key
}

// link returns the target's page.
func (t target) link() web.Link {
	switch {
	case t.job == nil:
		return web.Link{Text: sanitize(t.host), To: hostURL(t.host)}
	case t.instances == nil:
		return jobLink(t.job.Key)
	}
	slot := fsm.Slot{Job: t.job.Key, Instance: t.instances[0]}
	return web.Link{Text: slot.String(), To: instancePath(slot.Job, slot.Instance)}
}

// buttons returns links to the named actions that apply to the target, if the visitor's role
// permits them.
func (req *pageRequest) buttons(t target, names ...string) (links []web.Link) {
	var job, instance, revision string
	if t.revision != 0 {
		revision = strconv.Itoa(t.revision)
	}
	if t.job != nil {
		job = string(t.job.Key)
	}
	for _, i := range t.instances {
		instance = strconv.Itoa(i)
	}
	for _, name := range names {
		if a, applies := t.action(name, "", 0); applies && req.visitor.Can(t.permission()) {
			links = append(links, web.Link{Text: a.Label, To: buildURL("/change", "do", name, "job", job, "instance", instance, "revision", revision, "host", t.host)})
		}
	}
	return links
}
