package leader

import (
	"fmt"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/query"
)

// checkInvariants checks what no sequence of events should break: all references are valid,
// each wanted instance has a task, and no instance has two that are wanted. Tests call it for
// each State. Load does not require it: a scheduler keeps running after a bug has broken an
// invariant, so its snapshots and backups must still load.
func checkInvariants(s *fsm.State) error {
	if err := s.CheckReferences(); err != nil {
		return err
	}
	for key, j := range s.Jobs {
		if err := checkRevisions(s, j); err != nil {
			return err
		}
		inFlight := 0
		if j.Cron != nil && (j.Cron.Running != nil || j.Cron.Waiting != nil) && s.IsIdle(j) {
			return fmt.Errorf("job %s has a running or queued cron run but no active task", key)
		}
		for i := range j.Size {
			if err := checkInstance(s, fsm.Slot{Job: key, Instance: i}); err != nil {
				return err
			}
			if s.Instances[fsm.Slot{Job: key, Instance: i}].IsInFlight() {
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

func checkInstance(s *fsm.State, slot fsm.Slot) error {
	inst := s.Instances[slot]
	active := s.ActiveTasksOf(slot)
	wanted := 0
	for _, t := range active {
		if t.Status != fsm.TaskKilling {
			wanted++
		}
		if err := checkRestartState(t); err != nil {
			return err
		}
	}
	switch {
	case inst.Wanted == fsm.Runs && len(active) == 0:
		return fmt.Errorf("instance %s is wanted but has no task", slot)
	case inst.Held && (!inst.Overlap || inst.Wanted != fsm.Runs || s.Jobs[slot.Job].Update == nil):
		return fmt.Errorf("instance %s is held outside the overlap of an update", slot)
	case s.LacksOldTask(slot, active):
		return fmt.Errorf("instance %s is held without a task of its old revision", slot)
	case inst.Fallback != nil && (!inst.Overlap || inst.Held):
		return fmt.Errorf("instance %s has a fallback outside an overlap", slot)
	case s.LacksFallbackTask(inst, active):
		return fmt.Errorf("instance %s has neither a new task that serves nor an old one", slot)
	case wanted > maxWantedTasks(inst):
		return fmt.Errorf("instance %s (desired state %q) has %d tasks that are not being killed", slot, inst.Wanted, wanted)
	}
	return nil
}

// maxWantedTasks returns how many active tasks the instance may have that are not being killed.
func maxWantedTasks(inst *fsm.Instance) int {
	switch {
	case inst.Wanted != fsm.Runs:
		return 0
	case inst.Overlap:
		return 2
	}
	return 1
}

// checkRestartState checks that the scheduler's view of a task's request matches the task's summary.
func checkRestartState(t *fsm.Task) error {
	h := t.RestartState()
	request := t.RestartRequest()
	switch {
	case request.Waiting() == h.Wait.Since.IsZero():
		return fmt.Errorf("task %s has the request %+v, but the wait %+v", t.ID, request, h.Wait)
	case t.Restart != nil && h == fsm.RestartState{}:
		return fmt.Errorf("task %s has an empty restart state", t.ID)
	}
	return nil
}

// checkRevisions checks that a revert would not select a revision that was never rolled out.
func checkRevisions(s *fsm.State, j *fsm.Job) error {
	if target, err := query.RevertTarget(s, j); err == nil && (target > j.Revision || !s.RevisionResult(j, target).Complete()) {
		return fmt.Errorf("job %s would revert to the incomplete revision %d", j.Key, target)
	}
	return nil
}

// checkVolumes checks the invariants of volumes: no instance has used, or is creating, two volumes
// for one storage entry, and only a volume that exists has been used.
func checkVolumes(s *fsm.State) error {
	type entry struct {
		slot fsm.Slot
		name string
		used bool
	}
	seen := map[entry]bool{}
	for id, v := range s.Volumes {
		exists := v.State == fsm.VolumeReady || v.State == fsm.VolumeDeleting
		if v.ID != id || (v.Used && !exists) {
			return fmt.Errorf("volume %s is %s, but has been used or has another ID", id, v.State)
		}
		if v.Used && s.Abandoned[id] != nil {
			return fmt.Errorf("volume %s is used, but was abandoned", id)
		}
		isSpare := v.State == fsm.VolumeReady && !v.Used
		if v.IsUnwanted() || isSpare {
			continue
		}
		e := entry{v.Slot(), v.Name, v.Used}
		if seen[e] {
			return fmt.Errorf("instance %s has two volumes for storage %s", e.slot, e.name)
		}
		seen[e] = true
	}
	return nil
}
