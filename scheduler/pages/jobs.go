package pages

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/internal/cli/jobs"
	"github.com/dewarhq/dewar/internal/web"
	"github.com/dewarhq/dewar/scheduler/core"
)

// jobsPage is the first page.
type jobsPage struct {
	Search, Role string
	Sum          sum
	Groups       []jobGroup
	More         int       // jobs that are not shown
	Roles        web.Table // if there are such jobs
	Events       []event
}

// sum counts jobs and their instances.
type sum struct {
	role                                             string
	Jobs, Unwell, Updates, Running, Waiting, Failing int
}

type jobGroup struct {
	Title string
	Jobs  []jobRow
}

type jobRow struct {
	web.Link
	Kind, State, Tally, Note string
	Squares                  squares
}

// rankedJob is a job, and how much attention it needs.
type rankedJob struct {
	*core.Job
	concern concern
}

func (v *visit) jobs() {
	p := &jobsPage{Search: v.r.FormValue("search"), Role: v.r.FormValue("role")}
	v.Store.View(p.read)
	p.Events, _ = v.events(eventFilter{brief: true}, 10)
	v.write(http.StatusOK, "jobs.html", "Jobs", p)
}

func (p *jobsPage) read(s *core.State) {
	var first []rankedJob
	words, roles := searchOf(p.Search), map[string]*sum{}
	for key, j := range s.Jobs {
		role, _, _ := key.Parts()
		if p.Role != "" && role != p.Role {
			continue
		}
		statuses := s.StatusesOf(j)
		state, c := stateOf(j, statuses)
		if c == failing && slices.Contains(statuses, core.TaskPending) {
			state += " PENDING" // the alert about instances that wait links to this search
		}
		if !words.finds(string(key), state) {
			continue
		}
		if roles[role] == nil {
			roles[role] = &sum{role: role}
		}
		roles[role].add(j, c, statuses)
		p.Sum.add(j, c, statuses)
		first = keepFirst(first, rankedJob{j, c}, func(a, b rankedJob) int {
			return cmp.Or(cmp.Compare(b.concern, a.concern), cmp.Compare(a.Key, b.Key))
		})
	}
	for _, j := range first {
		row, title := rowOf(s, j.Job, 24), "Needs attention"
		if role, environment, name := j.Key.Parts(); j.concern == fine {
			title, row.Text = role+" / "+environment, name
		}
		if len(p.Groups) == 0 || p.Groups[len(p.Groups)-1].Title != title {
			p.Groups = append(p.Groups, jobGroup{Title: title})
		}
		last := &p.Groups[len(p.Groups)-1]
		last.Jobs = append(last.Jobs, row)
	}
	if p.More = p.Sum.Jobs - len(first); p.More > 0 {
		p.Roles = rolesTable(roles)
	}
}

func (m *sum) add(j *core.Job, c concern, statuses []core.Status) {
	m.Jobs++
	if c > fine {
		m.Unwell++
	}
	if j.Update != nil {
		m.Updates++
	}
	for _, status := range statuses {
		switch {
		case status == core.TaskRunning:
			m.Running++
		case concernOf(status) == waiting:
			m.Waiting++
		case concernOf(status) == failing:
			m.Failing++
		}
	}
}

func rolesTable(roles map[string]*sum) web.Table {
	var first []*sum
	for _, m := range roles {
		first = keepFirst(first, m, func(a, b *sum) int { return cmp.Or(b.Unwell-a.Unwell, cmp.Compare(a.role, b.role)) })
	}
	rows := [][]string{{"ROLE", "JOBS", "NEED ATTENTION", "INSTANCES"}}
	for _, m := range first {
		rows = append(rows, []string{m.role, strconv.Itoa(m.Jobs), strconv.Itoa(m.Unwell), fmt.Sprintf("%d running, %d pending, %d failing", m.Running, m.Waiting, m.Failing)})
	}
	return web.NewTable(rows, func(role string) string { return address("/", "role", role) })
}

// stateOf returns one word for a job, and whether people should look at it.
func stateOf(j *core.Job, statuses []core.Status) (string, concern) {
	worst, runs, killed, killing := fine, false, false, false
	for _, status := range statuses {
		worst = max(worst, concernOf(status))
		runs, killed, killing = runs || status == core.TaskRunning, killed || status == core.TaskKilled, killing || status == core.TaskKilling
	}
	switch {
	case worst == failing:
		return "FAILING", failing
	case worst == waiting:
		return "PENDING", waiting
	case j.Update != nil && j.Update.Allows(core.Resume):
		return "PAUSED", moving
	case j.Update != nil:
		return "UPDATING", fine
	case runs:
		return "RUNNING", fine
	case killing:
		return "KILLING", fine
	case worst == moving:
		return "STARTING", fine
	case j.Cron != nil && j.Cron.Held == "":
		return "SCHEDULED", fine
	case killed || j.Cron != nil:
		return "STOPPED", fine
	}
	return "FINISHED", fine
}

func rowOf(s *core.State, j *core.Job, mostSquares int) jobRow {
	row := jobRow{Link: jobLink(j.Key), Kind: "batch", Squares: squaresOf(s, j, mostSquares), Tally: tally(s.Counts(j.Key))}
	row.State, _ = stateOf(j, s.StatusesOf(j))
	if config := &j.Configs[j.Revision].Job; config.Service {
		row.Kind = "service"
	} else if j.Cron != nil {
		row.Kind, row.Note = "cron", "due at "+config.CronSchedule
	}
	if u := lastUpdate(j); u != nil && u.Status != core.RolledForward {
		row.Note = fmt.Sprintf("update to revision %d: %s", u.Revision, strings.ToLower(strings.ReplaceAll(string(u.Status), "_", " ")))
	}
	for i, status := range s.StatusesOf(j) {
		if concernOf(status) == failing {
			row.Note = message(withLog(s, s.Tasks[s.Instances[core.Slot{Job: j.Key, Instance: i}].Task]))
			break
		}
	}
	return row
}

func tally(counts map[core.Status]int) string {
	named := map[string]int{}
	for status, n := range counts {
		named[string(status)] = n
	}
	return jobs.Tally(named)
}

// lastUpdate returns the update in progress, or the one that has ended last; nil if there was none.
func lastUpdate(j *core.Job) *core.Update {
	if j.Update == nil && len(j.Past) > 0 {
		return j.Past[len(j.Past)-1]
	}
	return j.Update
}
