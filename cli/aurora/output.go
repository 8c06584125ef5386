package aurora

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/view/format"
)

// Output that scripts parse keeps the keys and columns of Aurora's client.

type object = map[string]any

// jobStatusJSON returns an item of what job status prints with --write-json. A task's configuration
// contains only the job key.
func jobStatusJSON(cluster, key string, tasks []v1.Task) any {
	sort.SliceStable(tasks, func(a, b int) bool { return tasks[a].Instance < tasks[b].Instance })
	active, inactive := []object{}, []object{}
	for _, t := range tasks {
		if !v1.IsTerminal(t.Status) {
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
	result := object{"status": t.Status, "assignedTask": assigned, "taskEvents": events}
	if t.Ancestor != "" {
		result["ancestorId"] = t.Ancestor
	}
	return result
}

// updateEntry is one entry in the output of update list.
type updateEntry struct {
	Job          string `json:"job"`
	ID           string `json:"id"`
	Status       string `json:"status"`
	User         string `json:"user"`
	Started      string `json:"started"`
	LastModified string `json:"last_modified"`
}

// newUpdateEntry returns the list entry for an update.
func newUpdateEntry(cluster string, u *v1.Update) updateEntry {
	stamp := func(s v1.UpdateStep) string { return s.At.UTC().Format("2006-01-02T15:04:05") }
	return updateEntry{cluster + "/" + u.Job, strconv.Itoa(u.Revision), u.Status, u.Steps[0].By, stamp(u.Steps[0]), stamp(u.Steps[len(u.Steps)-1])}
}

// formatUpdateTable formats lines under a header. It returns "" if there are none.
func formatUpdateTable(lines []updateEntry) string {
	if len(lines) == 0 {
		return ""
	}
	rows := format.Table{{"JOB", "UPDATE ID", "STATUS", "CREATED BY", "STARTED", "LAST MODIFIED"}}
	for _, l := range lines {
		rows = append(rows, []string{l.Job, l.ID, l.Status, cmp.Or(l.User, "-"), l.Started, l.LastModified})
	}
	return rows.String()
}

// formatUpdateHeader returns the first lines of the output of update info.
func formatUpdateHeader(cluster, id string, u *v1.Update) string {
	first, last := u.Steps[0].At.Local(), u.Steps[len(u.Steps)-1].At.Local()
	return fmt.Sprintf("Job: %s/%s, UpdateID: %s\nStarted %s, last activity: %s\nCurrent status: %s\n",
		cluster, u.Job, id, first.Format(time.ANSIC), last.Format(time.ANSIC), u.Status)
}

// updateInfoJSON returns what update info prints with --write-json. Instance events include only
// failures.
func updateInfoJSON(cluster, id string, u *v1.Update) any {
	steps, failures := []object{}, []object{}
	for _, s := range u.Steps {
		steps = append(steps, object{"status": s.Status, "timestampMs": s.At.UnixMilli(), "message": s.Message})
	}
	for _, f := range u.Failures {
		action := "INSTANCE_UPDATE_FAILED"
		if slices.ContainsFunc(u.Steps, func(s v1.UpdateStep) bool { return s.Status == v1.UpdateRollingBack && s.At.Before(f.At) }) {
			action = "INSTANCE_ROLLBACK_FAILED"
		}
		failures = append(failures, object{"instance": f.Instance, "timestamp": f.At.UnixMilli(), "action": action})
	}
	l := newUpdateEntry(cluster, u)
	return object{"job": l.Job, "updateId": id, "status": l.Status, "started": u.Steps[0].At.UnixMilli(), "last_modified": l.LastModified,
		"update_events": steps, "instance_update_events": failures}
}
