package aurora

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/aurora/codec"
	"github.com/dewarhq/dewar/internal/aurora/wire"
	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/task"
)

// updateStatuses has each status at Aurora's number for it.
var updateStatuses = []core.UpdateStatus{core.RollingForward, core.RollingBack, core.ForwardPaused, core.BackPaused,
	core.RolledForward, core.RolledBack, core.UpdateAborted, 8: core.UpdateFailed, core.ForwardWaits, core.BackWaits}

type updateKey struct {
	Job wire.JobKey `thrift:"1"`
	ID  string      `thrift:"2"`
}

type update struct {
	*core.Update
	note
	job *core.Job
}

func updateOf(j *core.Job, u *core.Update) update {
	var n note
	if u.Note == nil || codec.Unmarshal(u.Note, &n) != nil { // dewar job update has begun it
		config := cmp.Or(j.Configs[u.Revision], &core.Config{})
		n = note{ID: fmt.Sprint("revision-", u.Revision), Desired: []span{{0, u.To - 1}},
			Settings: settingsOf(cmp.Or(config.Job.Update, new(task.DefaultUpdateConfig())))}
	}
	return update{u, n, j}
}

func (u update) over() bool      { return u.job.Update != u.Update }
func (u update) last() time.Time { return u.Steps[len(u.Steps)-1].At }

type updateQuery struct {
	Role     string      `thrift:"2"`
	Job      wire.JobKey `thrift:"3"`
	User     string      `thrift:"4"`
	Statuses []int       `thrift:"5,set"`
	Offset   int         `thrift:"6"`
	Limit    int         `thrift:"7"`
	Key      updateKey   `thrift:"8"`
}

// updates returns updates, the one that has changed last first.
func (c *call) updates(q updateQuery) (found []update) {
	var jobs []*core.Job
	c.Store.View(func(s *core.State) {
		for key, j := range s.Jobs {
			if k := jobKey(key); fits(q.Role, k.Role) && fits(q.Job, k) && fits(q.Key.Job, k) {
				jobs = append(jobs, j)
			}
		}
	})
	status := among(q.Statuses)
	for _, j := range jobs {
		for _, each := range append(slices.Clip(j.Past), j.Update) {
			if each == nil || !fits(q.User, each.Steps[0].By) || !status(slices.Index(updateStatuses, each.Status)) {
				continue
			}
			if u := updateOf(j, each); fits(q.Key.ID, u.ID) {
				found = append(found, u)
			}
		}
	}
	slices.SortFunc(found, func(a, b update) int {
		return cmp.Or(b.last().Compare(a.last()), cmp.Compare(a.job.Key, b.job.Key), b.Revision-a.Revision)
	})
	return part(found, q.Offset, q.Limit)
}

func (c *call) update(key updateKey) (update, error) {
	if found := c.updates(updateQuery{Key: key}); len(found) > 0 && found[0].summary().Key == key {
		return found[0], nil
	}
	return update{}, fmt.Errorf("no update %s of the job %s is remembered", task.Quote(key.ID), task.Quote(key.Job.String()))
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
	state := updateState{slices.Index(updateStatuses, u.Status), u.Steps[0].At.UnixMilli(), u.last().UnixMilli()}
	return updateSummary{u.Steps[0].By, state, updateKey{jobKey(u.job.Key), u.ID}, u.Metadata}
}

func (c *call) getJobUpdateSummaries(in first[updateQuery], out *result) error {
	out.Updates = &first[[]updateSummary]{}
	for _, u := range c.updates(in.Value) {
		out.Updates.Value = append(out.Updates.Value, u.summary())
	}
	return nil
}
