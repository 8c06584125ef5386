package move

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/coordinator"
	"github.com/dewarhq/dewar/task"
)

// look returns the instances that are to run here and in Aurora, and the size of the job here,
// which is 0 if it has been killed.
func (m *move) look(ctx context.Context) (here, there map[int]life, size int, err error) {
	if there, err = m.From.active(ctx, m.key); err != nil {
		return nil, nil, 0, err
	}
	var status v1.JobStatus
	err = m.get(ctx, "", &status)
	here = map[int]life{}
	for _, i := range status.Each {
		if t := cmp.Or(i.Task, &v1.Task{}); i.Wanted == "runs" {
			here[i.Instance], size = life{t.ID, t.Status, t.Since}, status.Instances
		}
	}
	return here, there, size, err
}

func (m *move) service(ctx context.Context) error {
	r := &rule{*cmp.Or(m.job.Update, new(task.DefaultUpdateConfig())), *cmp.Or(m.job.SLA, new(task.DefaultSLAPolicy())), m.job.Instances}
	here, there, size, err := m.look(ctx)
	if err == nil {
		err = m.movable(ctx, r, here, there, size)
	}
	for i := 0; i < r.size && err == nil; i++ {
		if there[i].id == "" {
			continue
		}
		to := max(size, min(i+m.AtOnce, r.size))
		if err = m.resize(ctx, size, to); err == nil {
			size, err = to, m.instance(ctx, r, i)
		}
	}
	if err != nil {
		return err
	}
	if there, err = m.From.active(ctx, m.key); len(there) > 0 {
		return stuck("it has got %d new instances in Aurora meanwhile: stop what deploys it there", len(there))
	}
	return err
}

// movable returns what would stop the move half way, as far as that is known before.
func (m *move) movable(ctx context.Context, r *rule, here, there map[int]life, size int) error {
	for i := range r.size {
		switch {
		case there[i].id == "" && i >= size:
			return stuck("its instance %d does not run in Aurora, and would run here: start it there with aurora update start", i)
		case there[i].id != "" && there[i].id == here[i].id:
			return stuck("both schedulers have the task %s: --from has to name Aurora's", here[i].id)
		}
	}
	if at := r.sla.Coordinator; at != "" {
		if _, err := coordinator.Allowed(at, m.Coordinators); err != nil {
			return stuck("its coordinator cannot be asked: %v of this command", err)
		}
	}
	if size > 0 {
		return m.same(ctx, size)
	}
	return m.To.Do(ctx, "POST", "/v1/jobs?check=true", m.file(r.size), nil)
}

func (m *move) resize(ctx context.Context, from, to int) error {
	switch {
	case from == to:
		return nil
	case from == 0:
		return m.To.Do(ctx, "POST", "/v1/jobs", m.file(to), nil)
	case to == 0:
		return m.post(ctx, "/kill", v1.Kill{Reason: "it stays in Aurora"}, nil)
	}
	return m.post(ctx, "/scale", v1.Scale{Instances: to}, nil)
}

// instance ends an instance in Aurora as soon as the one here can take its place.
func (m *move) instance(ctx context.Context, r *rule, i int) error {
	err := m.awaitTurn(ctx, r, i)
	if err == nil {
		_, err = m.From.call(ctx, "killTasks", object{"job": keyOf(m.key), "instances": []int{i}, "message": "moved to Dewar"})
	}
	if _, failed := errors.AsType[Stuck](err); failed || errors.Is(err, errRefused) {
		return errors.Join(err, m.withdraw(ctx))
	} else if err != nil {
		return err
	}
	m.say("instance %d of %d runs here, and ends in Aurora", i, r.size)
	return await(ctx, func() (bool, error) {
		there, err := m.From.active(ctx, m.key)
		return there[i].status != "KILLING", err
	})
}

// withdraw ends the last instances here that Aurora still runs, so that none stays doubled.
func (m *move) withdraw(ctx context.Context) error {
	_, there, size, err := m.look(ctx)
	if err != nil {
		return err
	}
	to := size
	for to > 0 && there[to-1].id != "" && there[to-1].status != "KILLING" {
		to--
	}
	return m.resize(ctx, size, to)
}

// awaitTurn waits until an instance may end in Aurora. It judges the one here as an update would.
func (m *move) awaitTurn(ctx context.Context, r *rule, i int) error {
	var last life
	var began, asked time.Time
	failures, allowed := 0, r.sla.Coordinator == ""
	return await(ctx, func() (bool, error) {
		here, there, _, err := m.look(ctx)
		now, ours := time.Now(), here[i]
		if ours.id != last.id && last.id != "" && last.status != "KILLING" {
			failures++
		}
		if began.IsZero() || last.status == "RUNNING" {
			began = now
		}
		switch last = ours; {
		case err != nil:
			return false, err
		case failures > r.MaxPerInstanceFailures || ours.status == "THROTTLED" && r.MaxPerInstanceFailures == 0:
			return false, stuck("its instance %d has failed here, and stays in Aurora: dewar job history %s", i, m.key)
		case ours.status != "RUNNING" && now.Sub(began) > time.Duration(r.StartTimeout):
			return false, stuck("its instance %d is %s here after %s, and stays in Aurora%s", i, cmp.Or(ours.status, "stopped"), r.StartTimeout, m.why(ctx, i))
		}
		if why := r.hindrance(i, here, there, now); why != "" {
			m.say("instance %d waits: %s", i, why)
			allowed = r.sla.Coordinator == ""
			return false, nil
		}
		if !allowed && now.Sub(asked) > time.Second {
			const never = 365 * 24 * time.Hour
			allowed, err = coordinator.MayGo(ctx, m.Coordinators, &m.job, i, there[i].id, now.Add(never))
			if asked = now; !allowed {
				m.say("instance %d waits for its coordinator: %v", i, cmp.Or(err, errors.New("it has answered no")))
			}
			return false, nil // the answer may have taken long
		}
		return allowed, nil
	})
}

// why returns the scheduler's explanation of an instance, which is gone when that is withdrawn.
func (m *move) why(ctx context.Context, i int) (text string) {
	var why v1.Why
	if err := m.get(ctx, fmt.Sprintf("/why?instance=%d", i), &why); err != nil {
		return ": " + err.Error()
	}
	for _, of := range why.Instances {
		for _, cause := range of.Causes {
			text += "; " + cause
		}
		for _, veto := range cmp.Or(of.Vetoes, &v1.Vetoes{}).Reasons {
			text += fmt.Sprintf("; %s (%d agents)", veto.Reason, veto.Agents)
		}
	}
	return text
}
