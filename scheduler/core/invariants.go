package core

import "fmt"

// checkReferences checks that everything a State refers to exists. Load requires it, because
// the rules follow these references without checking them.
func (s *State) checkReferences() error {
	for key, j := range s.Jobs {
		if j.Configs[j.Revision] == nil {
			return fmt.Errorf("job %s has no revision %d", key, j.Revision)
		}
		for i := range j.Size {
			inst := s.Instances[Slot{key, i}]
			if inst == nil {
				return fmt.Errorf("instance %s is missing", Slot{key, i})
			}
			if j.Configs[j.revisionOf(inst)] == nil {
				return fmt.Errorf("instance %s refers to missing revision %d", Slot{key, i}, inst.Revision)
			}
			if inst.Fallback != nil && j.Configs[inst.Fallback.Revision] == nil {
				return fmt.Errorf("the overlap of instance %s refers to missing revision %d", Slot{key, i}, inst.Fallback.Revision)
			}
		}
		if u := j.Update; u != nil && (j.Configs[u.Revision] == nil || u.Next > len(u.Order)) {
			return fmt.Errorf("the update of job %s refers to a missing revision or instance", key)
		}
	}
	for slot := range s.Instances {
		if s.Jobs[slot.Job] == nil {
			return fmt.Errorf("instance %s has no job", slot)
		}
	}
	for id, t := range s.Tasks {
		j := s.Jobs[t.Job]
		hasConfig := j != nil && j.Configs[t.Revision] != nil
		isWellFormed := t.ID == id && len(t.Events) > 0 && t.Number <= s.TasksCreated
		if !hasConfig || !isWellFormed {
			return fmt.Errorf("task %s of job %s has no configuration or no history", id, t.Job)
		}
		if t.Agent != "" && s.Agents[t.Agent] == nil {
			return fmt.Errorf("task %s of job %s refers to an unknown agent", id, t.Job)
		}
	}
	return nil
}

// checkInvariants checks what no sequence of events should break: all references are valid,
// each wanted instance has a task, and no instance has two that are wanted. Tests call it for
// each State. Load does not require it: a scheduler keeps running after a bug has broken an
// invariant, so its snapshots and backups must still load.
func (s *State) checkInvariants() error {
	if err := s.checkReferences(); err != nil {
		return err
	}
	for key, j := range s.Jobs {
		if err := s.checkRevisions(j); err != nil {
			return err
		}
		inFlight := 0
		if j.Cron != nil && (j.Cron.Running != nil || j.Cron.Waiting != nil) && s.isIdle(j) {
			return fmt.Errorf("job %s has a running or queued cron run but no active task", key)
		}
		for i := range j.Size {
			if err := s.checkInstance(Slot{key, i}); err != nil {
				return err
			}
			if s.Instances[Slot{key, i}].isInFlight() {
				inFlight++
			}
		}
		recorded := 0
		if j.Update != nil {
			recorded = j.Update.InFlight
		}
		if recorded != inFlight {
			return fmt.Errorf("the update of job %s does not match its %d instances in flight", key, inFlight)
		}
	}
	return checkVolumes(s)
}

func (s *State) checkInstance(slot Slot) error {
	inst := s.Instances[slot]
	active := s.ActiveTasksOf(slot)
	wanted := 0
	for _, t := range active {
		if t.Status != TaskKilling {
			wanted++
		}
		if err := t.checkHealing(); err != nil {
			return err
		}
	}
	switch {
	case inst.Wanted == Runs && len(active) == 0:
		return fmt.Errorf("instance %s is wanted but has no task", slot)
	case inst.Held && (!inst.Overlap || inst.Wanted != Runs || s.Jobs[slot.Job].Update == nil):
		return fmt.Errorf("instance %s is held outside the overlap of an update", slot)
	case s.lacksOldTask(slot, active):
		return fmt.Errorf("instance %s is held without a task of its old revision", slot)
	case inst.Fallback != nil && (!inst.Overlap || inst.Held):
		return fmt.Errorf("instance %s has a fallback outside an overlap", slot)
	case s.lacksFallbackTask(inst, active):
		return fmt.Errorf("instance %s has neither a new task that serves nor an old one", slot)
	case wanted > inst.maxWantedTasks():
		return fmt.Errorf("instance %s (desired state %q) has %d tasks that are not being killed", slot, inst.Wanted, wanted)
	}
	return nil
}

// maxWantedTasks returns how many active tasks the instance may have that are not being killed.
func (inst *Instance) maxWantedTasks() int {
	switch {
	case inst.Wanted != Runs:
		return 0
	case inst.Overlap:
		return 2
	}
	return 1
}

// checkHealing checks that the scheduler's view of a task's request matches the task's summary.
func (t *Task) checkHealing() error {
	h := t.healing()
	request := t.restartRequest()
	switch {
	case request.Waiting() == h.Wait.Since.IsZero():
		return fmt.Errorf("task %s has the request %+v, but the wait %+v", t.ID, request, h.Wait)
	case t.Healing != nil && h == Healing{}:
		return fmt.Errorf("task %s has an empty healing state", t.ID)
	}
	return nil
}

// checkRevisions checks that a revert would not select a revision that was never rolled out.
func (s *State) checkRevisions(j *Job) error {
	if target := s.RevertTarget(j); target != 0 && (target > j.Revision || !s.RevisionResult(j, target).Complete()) {
		return fmt.Errorf("job %s would revert to the incomplete revision %d", j.Key, target)
	}
	return nil
}
