package thrift

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/dewarhq/dewar/mesos/aurora/codec"
	"github.com/dewarhq/dewar/mesos/aurora/wire"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
)

// updateStatuses is indexed by Aurora's JobUpdateStatus values.
var updateStatuses = []fsm.UpdateStatus{fsm.RollingForward, fsm.RollingBack, fsm.ForwardPaused, fsm.BackPaused,
	fsm.RolledForward, fsm.RolledBack, fsm.UpdateAborted, 8: fsm.UpdateFailed, fsm.ForwardWaits, fsm.BackWaits}

type updateKey struct {
	Job wire.JobKey `thrift:"1"`
	ID  string      `thrift:"2"`
}

type update struct {
	*fsm.Update
	updateNote
	job *fsm.Job
}

func updateOf(j *fsm.Job, u *fsm.Update) update {
	var n updateNote
	if u.Note == nil || codec.Unmarshal(u.Note, &n) != nil { // started by "dewar job update"
		config := cmp.Or(j.Configs[u.Revision], &fsm.Config{})
		n = updateNote{ID: fmt.Sprint("revision-", u.Revision), Desired: []instanceRange{{0, u.To - 1}},
			Settings: settingsOf(cmp.Or(config.Job.Update, new(task.DefaultUpdateConfig())))}
	}
	return update{u, n, j}
}

func (u update) isFinished() bool      { return u.job.Update != u.Update }
func (u update) lastChange() time.Time { return u.Steps[len(u.Steps)-1].At }

type updateQuery struct {
	Role     string      `thrift:"2"`
	Job      wire.JobKey `thrift:"3"`
	User     string      `thrift:"4"`
	Statuses []int       `thrift:"5,set"`
	Offset   int         `thrift:"6"`
	Limit    int         `thrift:"7"`
	Key      updateKey   `thrift:"8"`
}

// findUpdates returns the updates that match q, most recently changed first.
func (c *call) findUpdates(q updateQuery) (found []update) {
	var jobs []*fsm.Job
	c.reader.View(func(s *fsm.State) {
		for key, j := range s.Jobs {
			if k := wireKey(key); matches(q.Role, k.Role) && matches(q.Job, k) && matches(q.Key.Job, k) {
				jobs = append(jobs, j)
			}
		}
	})
	status := setFilter(q.Statuses)
	for _, j := range jobs {
		for _, candidate := range append(slices.Clip(j.RecentUpdates), j.Update) {
			if candidate == nil || !matches(q.User, candidate.Steps[0].By) || !status(slices.Index(updateStatuses, candidate.Status)) {
				continue
			}
			if u := updateOf(j, candidate); matches(q.Key.ID, u.ID) || q.Key.ID == strconv.Itoa(u.Revision) { // the aurora command prints revisions
				found = append(found, u)
			}
		}
	}
	slices.SortFunc(found, func(a, b update) int {
		return cmp.Or(b.lastChange().Compare(a.lastChange()), cmp.Compare(a.job.Key, b.job.Key), b.Revision-a.Revision)
	})
	return paginate(found, q.Offset, q.Limit)
}

func (c *call) findUpdate(key updateKey) (update, error) {
	if found := c.findUpdates(updateQuery{Key: key}); len(found) > 0 && key.ID != "" && found[0].summary().Key.Job == key.Job {
		return found[0], nil
	}
	return update{}, fmt.Errorf("update %s of job %s not found", task.Quote(key.ID), task.Quote(key.Job.String()))
}

type updateSummary struct {
	User     string          `thrift:"3"`
	State    updateState     `thrift:"4"`
	Key      updateKey       `thrift:"5"`
	Metadata []wire.Metadata `thrift:"6,set"`
}

type updateState struct {
	Status  int   `thrift:"1"`
	Created int64 `thrift:"2"`
	Changed int64 `thrift:"3"`
}

func (u update) summary() updateSummary {
	state := updateState{slices.Index(updateStatuses, u.Status), u.Steps[0].At.UnixMilli(), u.lastChange().UnixMilli()}
	return updateSummary{u.Steps[0].By, state, updateKey{wireKey(u.job.Key), u.ID}, u.Metadata}
}

func (c *call) getJobUpdateSummaries(in field1[updateQuery], out *result) error {
	out.Updates = &field1[[]updateSummary]{}
	for _, u := range c.findUpdates(in.Value) {
		out.Updates.Value = append(out.Updates.Value, u.summary())
	}
	return nil
}
