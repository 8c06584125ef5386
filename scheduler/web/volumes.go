package web

import (
	"slices"
	"sync"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/view/format"
	"github.com/dewarhq/dewar/view/web"
)

// volumeList is the table of volumes on a page.
type volumeList struct {
	Table web.Table
	More  int // volumes that are not in it
}

// volumesOf returns the volumes of a job, or of all jobs if the key is empty.
func (req *pageRequest) volumesOf(key fsm.Key) []v1.Volume {
	all, _ := req.svc.Volumes(req.visitor.Principal, string(key)) // the visitor may read, or there would be no page
	return all.Volumes
}

// listVolumes returns the selected volumes, with the space of those whose task has been measured.
func (req *pageRequest) listVolumes(key fsm.Key, selected func(v1.Volume) bool) volumeList {
	volumes := slices.DeleteFunc(req.volumesOf(key), func(v v1.Volume) bool { return !selected(v) })
	list := volumeList{More: max(0, len(volumes)-maxRows)}
	if key == service.NoJob { // the other pages have measured their tasks
		req.measureVolumes(volumes[:len(volumes)-list.More])
	}
	list.Table.Head = []string{"INSTANCE", "NAME", "STATE", "SIZE", "USED", "FREE", "HOST", "ID"}
	for _, v := range volumes[:len(volumes)-list.More] {
		slot, used, free := fsm.Slot{Job: fsm.Key(v.Job), Instance: v.Instance}, "", ""
		if measured := req.usage.volume(v); measured.Used != nil {
			used = format.Size(*measured.Used)
			free = format.Size(*measured.Free)
		}
		row := web.Cells(sanitize(slot.String()), sanitize(v.Name), v.State, task.Size(v.Size).String(), used, free, sanitize(v.Host), sanitize(v.ID))
		if v.State == v1.VolumeAttached { // otherwise the instance may not exist
			row[0].To = instancePath(slot.Job, slot.Instance)
		}
		row[6].To = hostURL(v.Host)
		list.Table.Rows = append(list.Table.Rows, row)
	}
	list.Table = list.Table.WithoutEmpty()
	return list
}

// measureVolumes measures the tasks that use volumes, which may belong to different jobs.
func (req *pageRequest) measureVolumes(volumes []v1.Volume) {
	byJob := map[fsm.Key][]*fsm.Task{}
	req.reader.View(func(s *fsm.State) {
		for _, v := range volumes {
			if t := s.Tasks[v.Task]; t != nil {
				byJob[t.Job] = append(byJob[t.Job], t)
			}
		}
	})
	var wg sync.WaitGroup
	for _, tasks := range byJob {
		wg.Go(func() { req.usage.get(req.visitor.Principal, tasks) })
	}
	wg.Wait()
}

// volume returns v with the space that was last measured together with its task, if any.
func (c *usageCache) volume(v v1.Volume) v1.Volume {
	c.mu.Lock()
	defer c.mu.Unlock()
	if u := c.tasks[v.Task]; u != nil && u.Volumes != nil {
		for _, measured := range *u.Volumes {
			if measured.ID == v.ID {
				return measured
			}
		}
	}
	return v
}
