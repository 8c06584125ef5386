package clusterdeploy

import (
	"slices"
	"testing"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/task"
)

// An earlier attempt has updated the services api and web from revision 1 to 2, which the file has.
func TestJudgeEarlierAttempts(t *testing.T) {
	const api, web = "r/prod/api", "r/prod/web"
	for name, test := range map[string]struct {
		current  int      // the revision of web
		action   string   // for web
		reverted []string // the jobs whose revert was sent
		updating bool     // web is
		want     history
	}{
		"updating":        {current: 1, action: actionJoin, updating: true, want: historyOpen},
		"update failed":   {current: 1, action: actionUpdate, want: historyOpen},
		"deployed":        {current: 2, action: actionNone, want: historyDeployed},
		"scaled since":    {current: 2, action: actionUpdate, want: historyDeployed},
		"reverting":       {reverted: []string{web}, updating: true, want: historyUndoing},
		"between reverts": {reverted: []string{web}, want: historyUndoAbandoned},
		"all reverted":    {reverted: []string{web, api}, want: historyUndone},
	} {
		t.Run(name, func(t *testing.T) {
			var d deployment
			records := &v1.Deployment{}
			for _, name := range []string{"api", "web"} {
				s := newStep(&task.Job{Role: "r", Environment: "prod", Name: name, Service: true, Instances: 1}, false)
				s.status = &v1.JobStatus{Job: v1.Job{Revision: 2, NewestRevision: 3, Instances: 1}}
				s.Action = actionNone
				d.steps = append(d.steps, s)
				change := v1.DeploymentChange{Job: s.Job, Previous: 1, PreviousInstances: 1, Revision: 2}
				if slices.Contains(test.reverted, s.Job) {
					change.UndoRevision = 3
				}
				records.Changes = append(records.Changes, change)
			}
			d.steps[1].status.Revision = test.current
			d.steps[1].Action = test.action
			d.steps[1].update = &v1.Update{Over: !test.updating}
			d.adopt(records)
			if got := d.judgeEarlierAttempts(records); got != test.want {
				t.Errorf("got history %d, want %d", got, test.want)
			}
		})
	}
}
