package api

import (
	"fmt"
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/scheduler/place"
)

// generations is the number of earlier tasks of an instance that are reported.
const generations = 5

func (c *call) why() (any, error) {
	key := c.key()
	only, err := c.number("instance", -1)
	if err != nil {
		return nil, err
	}
	v, err := c.look(key)
	if err != nil {
		return nil, err
	}
	if only >= v.Size {
		return nil, noInstance(v.Job, only)
	}
	held := map[string]string{}
	if c.Leader.Held != nil {
		if held, err = c.Leader.Held(c.Context(), key); err != nil {
			return nil, err
		}
	}
	out := v1.Why{Job: string(key), Instances: []v1.WhyInstance{}}
	c.Store.View(func(s *core.State) { out.Missing = s.Uncovered(key) })
	vetoes := map[int]*v1.Vetoes{} // by revision, because tasks of the same revision have the same vetoes
	for i, inst := range v.instances {
		t := v.tasks[i]
		if t == nil && inst.Wanted == core.Scheduled && (only < 0 || only == i) {
			out.Instances = append(out.Instances, v1.WhyInstance{Instance: i, Status: "SCHEDULED", Since: v.Created, Causes: []string{"it has not run yet; the schedule of its job is " + due(v.Job)}})
		}
		if t == nil || only >= 0 && only != i || only < 0 && t.Serves() && held[t.ID] == "" {
			continue
		}
		one := v1.WhyInstance{Instance: i, Status: string(t.Status), Since: t.Since(), Causes: c.causes(inst, t)}
		if why := held[t.ID]; why != "" {
			one.Causes = slices.Insert(one.Causes, 1, why)
		}
		if v.Cron != nil && inst.Wanted != core.Runs {
			one.Causes = append(one.Causes, "the schedule of its job is "+due(v.Job))
		}
		if t.Status == core.TaskPending && c.Leader.Vetoes != nil {
			if vetoes[t.Revision] == nil {
				found, err := c.Leader.Vetoes(c.Context(), t)
				if err != nil {
					return nil, err
				}
				vetoes[t.Revision] = vetoesOf(found)
				c.Store.View(func(s *core.State) {
					if s.Jobs[key] != nil && s.Jobs[key].Configs[t.Revision] != nil {
						vetoes[t.Revision].Yield, vetoes[t.Revision].Spared = s.Yielding(t, time.Now())
					}
				})
			}
			one.Vetoes = vetoes[t.Revision]
			if mesos := c.mesos(); mesos != "" && mesos != v1.Connected {
				one.Causes = append(one.Causes, "the scheduler has no session with the Mesos master: "+mesos)
			}
		}
		out.Instances = append(out.Instances, one)
	}
	return out, nil
}

func vetoesOf(p place.Vetoes) *v1.Vetoes {
	out := &v1.Vetoes{Agents: p.Agents, Fit: p.Fit}
	for _, r := range p.Reasons {
		out.Reasons = append(out.Reasons, v1.Veto(r))
	}
	if p.Nearest != nil {
		near := v1.Nearest(*p.Nearest)
		out.Nearest = &near
	}
	return out
}

// causes explains the state of an instance: first its current task, and then the ends of
// the tasks before.
func (c *call) causes(inst *core.Instance, t *core.Task) []string {
	causes := []string{stands(inst, t, time.Now())}
	if inst.Avoid != "" {
		causes = append(causes, "it avoids agent "+inst.Avoid+", where its last task ended")
	}
	c.Store.View(func(s *core.State) {
		before := ""
		for range generations {
			if t = s.Tasks[t.Ancestor]; t == nil {
				return
			}
			said := fmt.Sprintf("became %s%s", t.Status, last(t))
			if said == before {
				said = "did the same"
			} else {
				before = said
			}
			causes = append(causes, fmt.Sprintf("its task before, %s%s, %s", t.ID, on(t), said))
		}
	})
	return causes
}

func stands(inst *core.Instance, t *core.Task, now time.Time) string {
	said := fmt.Sprintf("it is %s%s%s", t.Status, on(t), last(t))
	switch {
	case inst.Wanted == core.Stopped:
		return said + "; it is not to run until it is restarted"
	case inst.Wanted == core.Absent:
		return said + "; its job runs on all machines, and there are fewer now"
	case inst.Wanted == core.Done && t.Status == core.TaskFinished:
		return said + "; it has done what it was to do"
	case inst.Wanted == core.Done:
		return said + "; it has failed as often as its job allows, and does not run until it is restarted"
	case t.Status == core.TaskThrottled:
		return fmt.Sprintf("%s; it is tried again in %v", said, max(0, t.Until.Sub(now)).Round(time.Second))
	case t.Status == core.TaskPending:
		return said + "; it waits for an agent with room"
	}
	return said
}

func on(t *core.Task) string {
	if t.Host == "" {
		return ""
	}
	return " on " + t.Host
}

// ExplainingStep returns the event that best explains a task's status: the last one, or, for a
// task that was killed, the request to kill it. It is zero if there are no events yet.
func ExplainingStep(t *core.Task) (e core.Step) {
	n := len(t.Events)
	if n > 0 {
		e = t.Events[n-1]
	}
	if n > 1 && e.Status == core.TaskKilled && t.Events[n-2].Status == core.TaskKilling && t.Events[n-2].Message != "" {
		e = t.Events[n-2]
	}
	return e
}

// last returns the explanation of a task's status, including the executor's message.
func last(t *core.Task) string {
	e := ExplainingStep(t)
	if n := len(t.Events); n > 1 && t.Events[n-2].Status == core.TaskAssigned && e.Reason == "REASON_EXECUTOR_TERMINATED" {
		e.Message += ", before its first message; are dewar-shim and dewar-executor on this agent, where --shim and --executor of the scheduler say?"
	}
	switch {
	case e.Message != "" && e.Reason != "":
		return fmt.Sprintf(": %s (%s)", e.Message, e.Reason)
	case e.Message+e.Reason != "":
		return ": " + e.Message + e.Reason
	}
	return ""
}
