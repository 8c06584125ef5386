package aurora

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/cli/show"
	"github.com/dewarhq/dewar/scheduler/api/v1"
)

// What scripts read of Aurora's client has its keys and its columns.

type object = map[string]any

// JobStatus returns an item of what job status prints with --write-json.
func JobStatus(cluster, key string, tasks []v1.Task) any {
	sort.SliceStable(tasks, func(a, b int) bool { return tasks[a].Instance < tasks[b].Instance })
	active, inactive := []object{}, []object{}
	for _, t := range tasks {
		if Active(map[string]int{t.Status: 1}) {
			active = append(active, scheduledTask(&t))
		} else {
			inactive = append(inactive, scheduledTask(&t))
		}
	}
	return object{"job": cluster + "/" + key, "active": active, "inactive": inactive}
}

func scheduledTask(t *v1.Task) object {
	role, rest, _ := strings.Cut(t.Job, "/")
	environment, name, _ := strings.Cut(rest, "/")
	assigned := object{"taskId": t.ID, "instanceId": t.Instance, "assignedPorts": object{},
		"task": object{"job": object{"role": role, "environment": environment, "name": name}}}
	if t.Host != "" {
		assigned["slaveHost"], assigned["slaveId"] = t.Host, t.Agent
	}
	if t.Ports != nil {
		assigned["assignedPorts"] = t.Ports
	}
	events := []object{}
	for _, e := range t.Events {
		events = append(events, object{"timestamp": e.At.UnixMilli(), "status": e.Status, "message": e.Message})
	}
	all := object{"status": t.Status, "assignedTask": assigned, "taskEvents": events}
	if t.Ancestor != "" {
		all["ancestorId"] = t.Ancestor
	}
	return all
}

// UpdateLine is an update in a list.
type UpdateLine struct {
	Job     string `json:"job"`
	ID      string `json:"id"`
	Status  string `json:"status"`
	User    string `json:"user"`
	Started string `json:"started"`
	Changed string `json:"last_modified"`
}

// LineOf returns the line of an update.
func LineOf(cluster string, u *v1.Update) UpdateLine {
	stamp := func(s v1.UpdateStep) string { return s.At.UTC().Format("2006-01-02T15:04:05") }
	return UpdateLine{cluster + "/" + u.Job, strconv.Itoa(u.Revision), u.Status, u.Steps[0].By, stamp(u.Steps[0]), stamp(u.Steps[len(u.Steps)-1])}
}

// UpdateTable returns lines under a header; without lines, nothing.
func UpdateTable(lines []UpdateLine) string {
	if len(lines) == 0 {
		return ""
	}
	rows := show.Table{{"JOB", "UPDATE ID", "STATUS", "CREATED BY", "STARTED", "LAST MODIFIED"}}
	for _, l := range lines {
		rows = append(rows, []string{l.Job, l.ID, l.Status, cmp.Or(l.User, "-"), l.Started, l.Changed})
	}
	return rows.String()
}

// UpdateHead returns the lines with which update info begins.
func UpdateHead(cluster string, u *v1.Update) string {
	first, last := u.Steps[0].At.Local(), u.Steps[len(u.Steps)-1].At.Local()
	return fmt.Sprintf("Job: %s/%s, UpdateID: %d\nStarted %s, last activity: %s\nCurrent status: %s\n",
		cluster, u.Job, u.Revision, first.Format(time.ANSIC), last.Format(time.ANSIC), u.Status)
}

// UpdateInfo returns what update info prints with --write-json. Of instances it has only failures.
func UpdateInfo(cluster string, u *v1.Update) any {
	steps, failures := []object{}, []object{}
	for _, s := range u.Steps {
		steps = append(steps, object{"status": s.Status, "timestampMs": s.At.UnixMilli(), "message": s.Message})
	}
	for _, f := range u.Failures {
		action := "INSTANCE_UPDATE_FAILED"
		if slices.ContainsFunc(u.Steps, func(s v1.UpdateStep) bool { return s.Status == "ROLLING_BACK" && s.At.Before(f.At) }) {
			action = "INSTANCE_ROLLBACK_FAILED"
		}
		failures = append(failures, object{"instance": f.Instance, "timestamp": f.At.UnixMilli(), "action": action})
	}
	l := LineOf(cluster, u)
	return object{"job": l.Job, "updateId": l.ID, "status": l.Status, "started": u.Steps[0].At.UnixMilli(), "last_modified": l.Changed,
		"update_events": steps, "instance_update_events": failures}
}
