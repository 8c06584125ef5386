package pages

import (
	"fmt"
	"strconv"

	"github.com/dewarhq/dewar/internal/web"
	"github.com/dewarhq/dewar/scheduler/api"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/core"
)

// target is what a change is about: a job, an instance, or a machine.
type target struct {
	job       *core.Job
	instances []int // one, or nil for all
	host      string
	drained   bool
}

// action is a change that can be made.
type action struct {
	Label  string
	Does   string // what will happen, in sentences
	Danger bool   // it ends tasks
	route  string // of the API, below that of the target
	body   any
}

// action returns a change by its name, if that fits the target as it is now. reason and size are what
// the user has entered.
func (t target) action(name, reason string, size int) (a action, fits bool) {
	if t.job == nil {
		return t.machineAction(name, reason)
	}
	j, why := t.job, v1.Reason{Reason: reason}
	updating := j.Update != nil && j.Update.Allows(core.Action(name))
	whom := which(t.instances)
	if t.instances == nil {
		whom = fmt.Sprintf("all instances (%d)", j.Size)
	}
	switch name {
	case "restart":
		does := "This gives " + whom + " a new task. What runs is ended first."
		if t.instances == nil {
			does += " They go one at a time: the next when the last one runs again."
		}
		return action{"Restart", does, true, "/restart", v1.Restart{Instances: t.instances, Reason: reason}}, j.Cron == nil && j.Update == nil
	case "kill":
		does := "This ends " + whom + " at once. Nothing is started again until you restart it."
		if j.Cron != nil {
			does = "This ends " + whom + " at once. If the whole job is killed, it is not due again until you resume its schedule."
		}
		if j.Update != nil {
			does += " The update is aborted."
		}
		return action{"Kill", does, true, "/kill", v1.Kill{Instances: t.instances, Reason: reason}}, j.Update == nil || t.instances == nil
	case "scale":
		does := "The job has " + count(j.Size, "instance") + ". With fewer, those with the highest numbers are ended; the others run on."
		return action{"Scale", does, false, "/scale", v1.Scale{Instances: size}}, j.Update == nil && j.Cron == nil && !j.Configs[j.Revision].Job.Everywhere
	case "pause":
		return action{"Pause", "The update begins with no further instance until you resume it. The job may run in two versions meanwhile.", false, "/update/pause", why}, updating
	case "resume":
		return action{"Resume", "The update goes on with the next instances.", false, "/update/resume", why}, updating
	case "rollback":
		return action{"Roll back", "Each instance that the update has changed is brought back to what it was before, a few at a time.", true, "/update/rollback", why}, updating
	case "abort":
		return action{"Abort", "The update ends, and cannot be resumed. Each instance stays as it is, so the job may go on in two versions.", true, "/update/abort", why}, updating
	case "run":
		return action{"Run now", "The job runs now, beside its schedule. If its last run has not ended, its cron_collision_policy says which of the two gives way.", false, "/cron/start", why}, j.Cron != nil
	case "pause-schedule":
		return action{"Pause schedule", "The job is not due until you resume its schedule. A run that has begun goes on.", false, "/cron/pause", why}, j.Cron != nil && j.Cron.Held == ""
	case "resume-schedule":
		return action{"Resume schedule", "The job is due again, at the next time of its schedule.", false, "/cron/resume", why}, j.Cron != nil && j.Cron.Held != ""
	}
	return a, false
}

func (t target) machineAction(name, reason string) (a action, fits bool) {
	hosts := []string{t.host}
	if t.drained {
		return action{"Activate", "Tasks are placed on this machine again. Those that have left it stay where they are.", false, "/activate", v1.Activation{Hosts: hosts}}, name == "activate"
	}
	const does = "Nothing new is placed on this machine. Its tasks are replaced elsewhere, as many at a time as the sla_policy of their jobs allows; those that are left after two hours are ended anyway."
	return action{"Drain", does, true, "/drain", v1.Maintenance{Hosts: hosts, Reason: reason}}, name == "drain" && t.host != ""
}

// role returns the role that the API wants for changes of the target.
func (t target) role() api.Role {
	if t.job == nil {
		return api.Admin
	}
	return api.Deploy
}

// link returns the target's page, and its route in the API.
func (t target) link() (page web.Link, route string) {
	if t.job == nil {
		return web.Link{Text: plain(t.host), To: hostAddress(t.host)}, "/v1/cluster"
	}
	page = jobLink(t.job.Key)
	for _, i := range t.instances {
		page = web.Link{Text: core.Slot{Job: t.job.Key, Instance: i}.String(), To: instancePath(t.job.Key, i)}
	}
	return page, "/v1" + jobPath(t.job.Key)
}

// buttons returns links to those of the named changes that fit, if the visitor may make them.
func (v *visit) buttons(t target, names ...string) (all []web.Link) {
	var job, instance string
	if t.job != nil {
		job = string(t.job.Key)
	}
	for _, i := range t.instances {
		instance = strconv.Itoa(i)
	}
	for _, name := range names {
		if a, fits := t.action(name, "", 0); fits && v.who.Role >= t.role() {
			all = append(all, web.Link{Text: a.Label, To: address("/change", "do", name, "job", job, "instance", instance, "host", t.host)})
		}
	}
	return all
}
