package web

import (
	"fmt"
	"net/http"
	"slices"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/file"
	"github.com/dewarhq/dewar/view/jobs"
	"github.com/dewarhq/dewar/view/web"
)

// updateView is a job update as pages show it.
type updateView struct {
	*fsm.Update
	Progress string
	Bar      []segment // empty once the update has finished
	Buttons  []web.Link
	Diff     []fieldDiff
	History  web.Table
	Causes   []web.Link // instance failures, with links to their logs
}

// segment is a part of a bar, in percent of its width.
type segment struct {
	Class    string
	X, Width float64
}

// fieldDiff is a field that differs between two revisions.
type fieldDiff struct {
	Field string
	Lines []jobs.DiffLine
}

type version struct {
	Revision, Before, Tasks int
	Created, File           string
	Current                 bool
	Result, Reason          string
	RevertsTo               int
	Buttons                 []web.Link
	Diff                    []fieldDiff // from the revision Before
}

type versionsPage struct {
	Versions []version
	Updates  []*updateView
}

func (req *pageRequest) serveVersions() {
	var list v1.Revisions
	j := req.withJob(func(s *fsm.State, j *fsm.Job) { list = service.RevisionsOf(s, j) })
	if j == nil {
		return
	}
	list, _ = service.Redact(req.visitor.Principal, j.Key, list)
	const maxVersions = 20
	var p versionsPage
	for _, r := range list.Revisions {
		n, isDefault := r.Revision, r.Revision == list.RevertTarget
		if len(p.Versions) >= maxVersions && !r.Current && !isDefault {
			continue
		}
		view := version{
			Revision: n, Tasks: r.Tasks, Created: formatTime(r.At) + byUser(r.By), Current: r.Current, File: req.jobYAML(j.Configs[n].Job),
			Result: revisionState(r), RevertsTo: r.RevertsTo,
			Reason: sanitize(r.Reason), Before: r.Base, Diff: req.diffRevisions(j, r.Base, n),
		}
		if !r.Current || isDefault {
			view.Buttons = req.buttons(target{job: j, revision: n}, "revert")
		}
		p.Versions = append(p.Versions, view)
	}
	for _, u := range slices.Backward(append(slices.Clip(j.RecentUpdates), j.Update)) {
		if u != nil {
			view := req.newUpdateView(j, u)
			view.Diff = nil // already shown with the revision
			p.Updates = append(p.Updates, view)
		}
	}
	req.render(http.StatusOK, "versions.html", "Revisions of "+string(j.Key), p, homeLink, jobLink(j.Key))
}

// jobYAML returns a job as YAML, or the error message if encoding fails.
func (req *pageRequest) jobYAML(j task.Job) string {
	service.HideSecrets(req.visitor.Principal, &j)
	text, err := file.JobYAML(j)
	if err != nil {
		return err.Error()
	}
	return text
}

// diffRevisions compares two revisions. It returns nil unless both are retained.
func (req *pageRequest) diffRevisions(j *fsm.Job, from, to int) []fieldDiff {
	if j.Configs[from] == nil || j.Configs[to] == nil {
		return nil
	}
	return fieldDiffs(service.CompareConfigs(req.visitor.Principal, j.Configs[from].Job, j.Configs[to].Job, nil))
}

// diffRevert returns what reverting a job would change.
func (req *pageRequest) diffRevert(t target) []fieldDiff {
	var others []v1.RevisionUse
	req.reader.View(func(s *fsm.State) {
		if s.Jobs[t.job.Key] == t.job {
			others = service.OtherRevisions(s, t.job)
		}
	})
	return fieldDiffs(service.CompareRevert(req.visitor.Principal, t.job, t.revision, others, false))
}

func fieldDiffs(c service.Comparison) (diffs []fieldDiff) {
	for _, d := range c.Differences {
		_, lines := jobs.ScriptLines(c.Scripts, d.String())
		if lines == nil {
			lines = valueLines(d)
		}
		for i := range lines {
			lines[i].Text = sanitize(jobs.ShortenTemplates(lines[i].Text))
		}
		diffs = append(diffs, fieldDiff{sanitize(d.Field), lines})
	}
	return diffs
}

// valueLines returns a line for each of the two values that is set.
func valueLines(d task.Difference) (lines []jobs.DiffLine) {
	if d.Old != "" {
		lines = append(lines, jobs.DiffLine{Mark: "-", Text: d.Old})
	}
	if d.New != "" {
		lines = append(lines, jobs.DiffLine{Mark: "+", Text: d.New})
	}
	if lines == nil {
		return []jobs.DiffLine{{Mark: " ", Text: "more lines differ"}}
	}
	return lines
}

func (req *pageRequest) newUpdateView(j *fsm.Job, u *fsm.Update) *updateView {
	out := &updateView{Update: u, Diff: req.diffRevisions(j, j.Revision, u.Revision)}
	rows := [][]string{{"TIME", "STATE", "BY", ""}}
	for _, s := range slices.Backward(u.Steps) {
		rows = append(rows, []string{formatTime(s.At), service.UpdateStates[s.Status], sanitize(s.By), sanitize(storedStepMessage(s))})
	}
	out.History = web.NewTable(rows[:min(len(rows), maxRows)], nil).WithoutEmpty()
	for _, f := range u.Failures {
		out.Causes = append(out.Causes, web.Link{Text: describeFailure(f), To: buildURL(instancePath(j.Key, f.Instance), "task", f.Task)})
	}
	if u != j.Update {
		return out
	}
	out.Buttons = req.buttons(target{job: j}, slices.Concat([]string{"pause"}, req.resumeActions(j), []string{"rollback", "abort"})...)
	out.Progress = service.FormatUpdateProgress(u)
	x := 0.0
	for i, n := range []int{countDone(u), u.Failed, u.InFlight} {
		width := 100 * float64(n) / float64(max(1, len(u.Order)))
		out.Bar = append(out.Bar, segment{[]string{"is-success", "is-failed", "is-starting"}[i], x, width})
		x += width
	}
	return out
}

// resumeActions returns the ways to continue the update of a job that are worth offering.
func (req *pageRequest) resumeActions(j *fsm.Job) []string {
	var unhealthy []int
	req.reader.View(func(s *fsm.State) {
		if current := s.Jobs[j.Key]; current != nil {
			unhealthy = s.UnhealthyCanaries(current)
		}
	})
	switch {
	case len(unhealthy) > 0: // a plain resume would be rejected
		return []string{"force-resume"}
	case len(j.Update.Failures) > 0:
		return []string{"resume", "force-resume"}
	}
	return []string{"resume"}
}

// State returns the state that pages show for the update.
func (v *updateView) State() string { return service.UpdateStates[v.Status] }

func countDone(u *fsm.Update) int { return u.Next - u.InFlight - u.Failed }

func describeFailure(f fsm.Failure) string {
	return fmt.Sprintf("instance %d: %s", f.Instance, sanitize(storedMessage(f.Message)))
}
