package service

import (
	"fmt"

	"github.com/dewarhq/dewar/internal/text"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/view/jobs"
)

// Comparison is how two configurations of a job differ.
type Comparison struct {
	Differences []task.Difference
	Scripts     []v1.ScriptDiff // see jobs.DiffScripts
}

// CompareConfigs compares two configurations of a job, without the secrets that p may not see.
// It applies r, which may be nil, to those that p may see.
func CompareConfigs(p Principal, from, to task.Job, r *task.Redaction) Comparison {
	if !p.Can(Deploy, fsm.KeyOf(&to)) {
		HideSecrets(p, &from, &to)
		r = nil
	}
	c := Comparison{Differences: r.CompareJobs(from, to), Scripts: jobs.DiffScripts("task.", &from.Task, &to.Task)}
	if r != nil {
		c.Scripts = jobs.RedactScripts(c.Scripts)
	}
	return c
}

// storedRedaction returns what a diff between two revisions of a job hides.
func storedRedaction(from, to *fsm.Config) *task.Redaction {
	isUnknown := from.EnvFileNames == nil || to.EnvFileNames == nil
	return &task.Redaction{EnvFileNames: to.EnvFileNames, OldEnvFileNames: from.EnvFileNames, AllEnv: isUnknown}
}

// CompareRevert returns what a revert to a retained revision changes in a job's configuration, and in
// the instances that run other revisions. If redact is set, it applies a task.Redaction.
func CompareRevert(p Principal, j *fsm.Job, revision int, others []v1.RevisionUse, redact bool) Comparison {
	redactionFrom := func(from int) *task.Redaction {
		if !redact {
			return nil
		}
		return storedRedaction(j.Configs[from], j.Configs[revision])
	}
	target := revertEvent(j, revision).Job
	c := CompareConfigs(p, j.CurrentJob(), target, redactionFrom(j.Revision))
	for _, use := range others {
		for _, d := range CompareConfigs(p, revertEvent(j, use.Revision).Job, target, redactionFrom(use.Revision)).Differences {
			d.Field = fmt.Sprintf("%s with revision %d, %s", text.Count(len(use.Instances), "instance"), use.Revision, d.Field)
			c.Differences = append(c.Differences, d)
		}
	}
	return c
}

// toDiff returns the comparison as the API reports it.
func (c Comparison) toDiff(key fsm.Key) *v1.Diff {
	diff := &v1.Diff{Job: string(key), Lines: []string{}, Scripts: c.Scripts}
	for _, d := range c.Differences {
		diff.Lines = append(diff.Lines, d.String())
	}
	return diff
}
