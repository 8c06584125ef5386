package fsm

import "fmt"

// CheckReferences checks that everything a State refers to exists. Load requires it, because
// the rules follow these references without checking them.
func (s *State) CheckReferences() error {
	for key, j := range s.Jobs {
		if j.Configs[j.Revision] == nil {
			return fmt.Errorf("job %s has no revision %d", key, j.Revision)
		}
		for i := range j.Size {
			inst := s.Instances[Slot{key, i}]
			if inst == nil {
				return fmt.Errorf("instance %s is missing", Slot{key, i})
			}
			if j.Configs[j.RevisionOf(inst)] == nil {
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
