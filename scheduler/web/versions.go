package web

import (
	"fmt"
	"net/http"
	"slices"

	"github.com/dewarhq/dewar/internal/web"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/file"
	"github.com/dewarhq/dewar/view/jobs"
)

// updateView is a job update as pages show it.
type updateView struct {
	*core.Update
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
	j := req.withJob(func(s *core.State, j *core.Job) { list = service.RevisionsOf(s, j) })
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
func (req *pageRequest) diffRevisions(j *core.Job, from, to int) []fieldDiff {
	if j.Configs[from] == nil || j.Configs[to] == nil {
		return nil
	}
	return fieldDiffs(service.CompareConfigs(req.visitor.Principal, j.Configs[from].Job, j.Configs[to].Job))
}

// diffRevert returns what reverting a job would change.
func (req *pageRequest) diffRevert(t target) []fieldDiff {
	var others []v1.RevisionUse
	req.reader.View(func(s *core.State) {
		if s.Jobs[t.job.Key] == t.job {
			others = service.OtherRevisions(s, t.job)
		}
	})
	return fieldDiffs(service.CompareRevert(req.visitor.Principal, t.job, t.revision, others))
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

func (req *pageRequest) newUpdateView(j *core.Job, u *core.Update) *updateView {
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
	out.Buttons = req.buttons(target{job: j}, "pause", "resume", "force-resume", "rollback", "abort")
	out.Progress = service.FormatUpdateProgress(u)
	x := 0.0
	for i, n := range []int{countDone(u), u.Failed, u.InFlight} {
		width := 100 * float64(n) / float64(max(1, len(u.Order)))
		out.Bar = append(out.Bar, segment{[]string{"is-success", "is-failed", "is-starting"}[i], x, width})
		x += width
	}
	return out
}

// State returns the state that pages show for the update.
func (v *updateView) State() string { return service.UpdateStates[v.Status] }

func countDone(u *core.Update) int { return u.Next - u.InFlight - u.Failed }

func describeFailure(f core.Failure) string {
	return fmt.Sprintf("instance %d: %s", f.Instance, sanitize(storedMessage(f.Message)))
}
