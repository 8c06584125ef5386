package service

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/scheduler/query"
	"github.com/dewarhq/dewar/task"
)

// joinWarnings joins the warnings that are not empty.
func joinWarnings(warnings ...string) string {
	return strings.Join(slices.DeleteFunc(warnings, func(w string) bool { return w == "" }), "; ")
}

// volumeChangeWarning returns how an update to a job would conflict with its volumes, or "".
func (s *Service) volumeChangeWarning(desired *task.Job) string {
	key := fsm.KeyOf(desired)
	var current *task.Job
	var volumes []*fsm.Volume
	agents := map[string]place.Agent{}
	s.store.View(func(state *fsm.State) {
		j := state.Jobs[key]
		if j == nil {
			return
		}
		current = &j.Configs[j.Revision].Job
		for i := range j.Size {
			volumes = append(volumes, query.CurrentVolumes(fsm.StorageOf(state, fsm.Slot{Job: key, Instance: i}), current)...)
		}
		for _, v := range volumes {
			if a := state.Agents[v.Agent]; a != nil {
				agents[a.ID] = place.Agent{ID: a.ID, Host: a.Host, Attributes: a.Attributes}
			}
		}
	})
	var warnings []string
	var kept []*fsm.Volume
	for _, v := range volumes {
		if !slices.ContainsFunc(desired.Task.Storage, func(entry task.Storage) bool { return entry.Name == v.Name }) {
			warnings = append(warnings, fmt.Sprintf("this update removes or renames storage %s, so job %s loses access to that data, which stays in unused volumes", v.Name, key))
		} else if v.Instance < desired.Instances {
			kept = append(kept, v)
		}
	}
	slices.Sort(warnings)
	warnings = slices.Compact(warnings)
	if len(kept) > 0 {
		if from, to := describeUsers(current), describeUsers(desired); from != to {
			warnings = append(warnings, fmt.Sprintf("this update changes the user of job %s from %s to %s, but the files in its volumes keep their owner", key, from, to))
		}
		warnings = append(warnings, constraintWarning(desired, kept, agents))
	}
	return joinWarnings(warnings...)
}

// describeUsers returns the users that the processes of a job run as, and those that own its storage.
func describeUsers(j *task.Job) string {
	fallback := j.Role
	if len(j.Task.ImageNames()) > 0 && !j.Task.PrivateUsers() {
		fallback = "the image's user"
	}
	users := map[string]bool{}
	for _, p := range j.Task.Processes {
		users[cmp.Or(p.User, j.Task.User, fallback)] = true
	}
	for _, s := range j.Task.Storage {
		if s.User != "" {
			users[s.User] = true
		}
	}
	return strings.Join(slices.Sorted(maps.Keys(users)), " and ")
}

// constraintWarning names the first instance whose volumes do not meet the constraints of a job. The
// volumes are sorted by instance. agents, by ID, lacks those that have run no task recently.
func constraintWarning(j *task.Job, volumes []*fsm.Volume, agents map[string]place.Agent) string {
	volumes = slices.CompactFunc(volumes, func(a, b *fsm.Volume) bool { return a.Instance == b.Instance })
	volumes = slices.DeleteFunc(volumes, func(v *fsm.Volume) bool { return agents[v.Agent].ID == "" })
	var hosts []place.Agent
	for _, v := range volumes {
		hosts = append(hosts, agents[v.Agent])
	}
	i, reason := place.FindViolation(j, hosts)
	if reason == "" {
		return ""
	}
	return fmt.Sprintf("instance %s stays with its volumes on %s, which does not meet the constraints (%s)", volumes[i].Slot(), volumes[i].Host, reason)
}

// SharedHostWarning returns a warning if instances of a service have their volumes on one host, or "".
func SharedHostWarning(state *fsm.State, j *fsm.Job) string {
	config := &j.Configs[j.Revision].Job
	if !config.Service || len(config.Task.Storage) == 0 {
		return ""
	}
	byHost := map[string][]int{}
	worst := ""
	for i := range j.Size {
		if volumes := query.CurrentVolumes(fsm.StorageOf(state, fsm.Slot{Job: j.Key, Instance: i}), config); len(volumes) > 0 {
			host := volumes[0].Host
			byHost[host] = append(byHost[host], i)
			if len(byHost[host]) > len(byHost[worst]) {
				worst = host
			}
		}
	}
	if len(byHost[worst]) < 2 {
		return ""
	}
	return fmt.Sprintf("%d of %d instances have their volumes on %s, and are lost together if it fails", len(byHost[worst]), j.Size, worst)
}
