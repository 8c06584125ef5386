package pages

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/internal/web"
	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/file"
)

// update is an update of a job as pages show it.
type update struct {
	*core.Update
	Progress string
	Bar      []segment // none when it is over
	Buttons  []web.Link
	Diff     []difference
	History  web.Table
	Causes   []web.Link // how instances have failed, with links to their logs
}

// segment is a part of a bar, in percent.
type segment struct {
	Class    string
	X, Width float64
}

// difference is a field that two revisions do not have in common.
type difference struct{ Field, Was, Is string }

type version struct {
	Revision, Before, Tasks int
	Made, File              string
	Current                 bool
	Diff                    []difference // from the revision Before
}

type versionsPage struct {
	Versions []version
	Updates  []*update
}

func (v *visit) versions() {
	tasks := map[int]int{}
	j := v.withJob(func(s *core.State, j *core.Job) {
		for _, t := range s.TasksOf(j.Key) {
			if t.Status.Active() {
				tasks[t.Revision]++
			}
		}
	})
	if j == nil {
		return
	}
	const most = 20
	var p versionsPage
	revisions := slices.Sorted(maps.Keys(j.Configs))
	for i, n := range slices.Backward(revisions) {
		if len(p.Versions) >= most && n != j.Revision {
			continue
		}
		c := j.Configs[n]
		one := version{Revision: n, Tasks: tasks[n], Made: when(c.At) + by(c.By), Current: n == j.Revision, File: v.fileOf(c.Job)}
		if i > 0 {
			one.Before, one.Diff = revisions[i-1], v.diff(j, revisions[i-1], n)
		}
		p.Versions = append(p.Versions, one)
	}
	for _, u := range slices.Backward(append(slices.Clip(j.Past), j.Update)) {
		if u != nil {
			one := v.updateOf(j, u)
			one.Diff = nil // it is above
			p.Updates = append(p.Updates, one)
		}
	}
	v.write(http.StatusOK, "versions.html", "Versions of "+string(j.Key), p, top, jobLink(j.Key))
}

// fileOf returns a job as YAML, or why it cannot.
func (v *visit) fileOf(j task.Job) string {
	v.who.HideSecrets(&j)
	text, err := json.Marshal(map[string][]task.Job{"jobs": {j}})
	if err != nil {
		return err.Error()
	}
	f, err := file.Parse("job", text)
	if err != nil {
		return err.Error()
	}
	return f.YAML()
}

// diff compares two revisions, if both are remembered.
func (v *visit) diff(j *core.Job, from, to int) (all []difference) {
	if j.Configs[from] == nil || j.Configs[to] == nil {
		return nil
	}
	a, b := j.Configs[from].Job, j.Configs[to].Job
	v.who.HideSecrets(&a, &b)
	for _, line := range task.DiffJobs(a, b) {
		field, values, _ := strings.Cut(plain(line), ": ")
		was, is, _ := strings.Cut(values, " → ")
		all = append(all, difference{field, was, is})
	}
	return all
}

func (v *visit) updateOf(j *core.Job, u *core.Update) *update {
	out := &update{Update: u, Diff: v.diff(j, j.Revision, u.Revision)}
	rows, reached := [][]string{{"TIME", "STATE", "BY", ""}}, "good"
	for _, s := range slices.Backward(u.Steps) {
		rows = append(rows, []string{when(s.At), string(s.Status), plain(s.By), plain(s.Message)})
		if s.Status == core.RollingBack {
			reached = "as they were"
		}
	}
	out.History = web.NewTable(rows[:min(len(rows), mostRows)], nil).WithoutEmpty()
	for _, f := range u.Failures {
		out.Causes = append(out.Causes, web.Link{Text: fmt.Sprintf("Instance %d: %s", f.Instance, plain(f.Message)), To: address(instancePath(j.Key, f.Instance), "task", f.Task)})
	}
	if u != j.Update {
		return out
	}
	out.Buttons = v.buttons(target{job: j}, "pause", "resume", "rollback", "abort")
	done, x := u.Next-u.Flight-u.Failed, 0.0
	out.Progress = fmt.Sprintf("%d of %d %s, %d in progress, %d failed", done, len(u.Order), reached, u.Flight, u.Failed)
	for i, n := range []int{done, u.Failed, u.Flight} {
		width := 100 * float64(n) / float64(max(1, len(u.Order)))
		out.Bar = append(out.Bar, segment{[]string{"is-success", "is-failed", "is-starting"}[i], x, width})
		x += width
	}
	return out
}
