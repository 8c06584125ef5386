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
		milestone []int    // the revisions of api and web
		wasReady  bool     // all that a scheduler of 0.8 reports
		diff      []string // of web, today
		reverted  []string // the jobs whose revert was sent
		updating  bool     // web is
		want      history
	}{
		"never ready":             {want: historyOpen},
		"succeeded":               {milestone: []int{2, 2}, want: historySucceeded},
		"deployed again since":    {milestone: []int{2, 2}, diff: []string{"cmdline: "}, updating: true, want: historySucceeded},
		"ready before the update": {milestone: []int{2, 1}, want: historyOpen},
		"ready with a hotfix":     {milestone: []int{3, 2}, want: historyOpen},
		"0.8, succeeded":          {wasReady: true, want: historySucceeded},
		"0.8, scaled since":       {wasReady: true, diff: []string{"instances: "}, want: historySucceeded},
		"0.8, different":          {wasReady: true, diff: []string{"cmdline: "}, want: historyOpen},
		"reverting":               {reverted: []string{web}, updating: true, want: historyUndoing},
		"between reverts":         {reverted: []string{web}, want: historyUndoAbandoned},
		"failed after milestone":  {milestone: []int{2, 2}, reverted: []string{web}, want: historyUndoAbandoned},
		"all reverted":            {reverted: []string{web, api}, want: historyUndone},
	} {
		t.Run(name, func(t *testing.T) {
			var d deployment
			records := &v1.Deployment{WasReady: test.wasReady, Sizes: map[string]int{api: 1, web: 1}}
			for _, name := range []string{"api", "web"} {
				s := newStep(&task.Job{Role: "r", Environment: "prod", Name: name, Service: true, Instances: 1}, false)
				s.status = &v1.JobStatus{Job: v1.Job{NewestRevision: 3, Instances: 1}}
				s.diff = &v1.Diff{MatchingRevisions: []int{2}}
				d.steps = append(d.steps, s)
				change := v1.DeploymentChange{Job: s.Job, Previous: 1, Revision: 2}
				if slices.Contains(test.reverted, s.Job) {
					change.UndoRevision = 3
				}
				records.Changes = append(records.Changes, change)
			}
			d.steps[1].diff.Lines = test.diff
			d.steps[1].update = &v1.Update{Over: !test.updating}
			if test.milestone != nil {
				revisions := []v1.CompletedRevision{{Job: api, Revision: test.milestone[0]}, {Job: web, Revision: test.milestone[1]}}
				records.Milestones = []v1.Milestone{{Jobs: revisions}}
			}
			d.adopt(records)
			if got := d.judgeEarlierAttempts(records); got != test.want {
				t.Errorf("got history %d, want %d", got, test.want)
			}
		})
	}
}
