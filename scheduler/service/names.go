package service

import (
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/store"
	"github.com/dewarhq/dewar/task"
)

// checkNames rejects an event that would store a name that clients could not address
// afterwards. A name that is stored already passes, so that it can be changed and removed.
// The check is not in fsm, because stored logs must keep their meaning.
func checkNames(st *store.Store, e *fsm.Event) error {
	switch {
	case e.Created != nil:
		return checkJobKey(st, fsm.KeyOf(&e.Created.Job))
	case e.Updated != nil:
		return checkJobKey(st, fsm.KeyOf(&e.Updated.Job))
	case e.QuotaSet != nil && e.QuotaSet.Quota != fsm.Quota{}:
		return checkQuotaRole(st, e.QuotaSet.Role)
	}
	return nil
}

func checkJobKey(st *store.Store, key fsm.Key) error {
	role, environment, name := key.Parts()
	for _, part := range []struct{ field, value string }{{"role", role}, {"environment", environment}, {"name", name}} {
		if err := task.CheckKeyPart(part.value); err != nil && findJob(st, key) == nil {
			return errorf(Invalid, "jobs[0]."+part.field, "invalid job %s %s: %v", part.field, task.Quote(part.value), err)
		}
	}
	return nil
}

func checkQuotaRole(st *store.Store, role string) error {
	stored := false
	st.View(func(s *fsm.State) { stored = s.Quotas[role] != nil })
	err := task.CheckKeyPart(role)
	if err == nil || role == fsm.EveryRole || stored {
		return nil
	}
	return errorf(Invalid, "role", "invalid role %s: %v", task.Quote(role), err)
}
