package service

import (
	"context"
	"slices"

	"github.com/dewarhq/dewar/sandbox/disk"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/leader"
	"github.com/dewarhq/dewar/task"
)

// VolumeReader measures volumes on their hosts.
type VolumeReader interface {
	// ReadVolumes returns an element for each path, which is relative to the agent's work directory.
	// It must return when ctx is done.
	ReadVolumes(ctx context.Context, host string, paths []string) ([]disk.VolumeSpace, error)
}

// MeasureVolumes is like Volumes, and adds their used and free space. Nothing is stored.
func (s *Service) MeasureVolumes(ctx context.Context, p Principal, pattern string) (v1.Volumes, error) {
	out, err := s.Volumes(p, pattern)
	if err != nil {
		return v1.Volumes{}, err
	}
	s.measureVolumes(ctx, out.Volumes)
	return redacted(p, NoJob, out), nil
}

// measureVolumes sets the space or the error of each volume that exists, unless access to the observers
// is not configured.
func (s *Service) measureVolumes(ctx context.Context, volumes []v1.Volume) {
	byHost := map[string][]*v1.Volume{}
	for i := range volumes {
		if v := &volumes[i]; v.State != v1.VolumeCreating && s.config.Volumes != nil {
			byHost[v.Host] = append(byHost[v.Host], v)
		}
	}
	failed := queryHosts(ctx, s.usageSlots, byHost, func(ctx context.Context, host string, volumes []*v1.Volume) error {
		var paths []string
		for _, v := range volumes {
			paths = append(paths, leader.VolumePath(v.Role, v.ID))
		}
		spaces, err := s.config.Volumes.ReadVolumes(ctx, host, paths)
		for i, space := range spaces {
			v := volumes[i]
			v.Error = task.TruncateMessage(space.Error)
			if space.Error == "" {
				v.Used = new(space.Used)
				v.Free = new(space.Free(v.Size))
			}
		}
		return err
	})
	for host, err := range failed {
		for _, v := range byHost[host] {
			v.Error = task.TruncateMessage(err.Error())
		}
	}
}

// measureVolumesOf returns the measured volumes that the selected tasks have, by task ID.
func (s *Service) measureVolumesOf(ctx context.Context, match func(fsm.Key) bool, instances []int) map[string][]v1.Volume {
	volumes := slices.DeleteFunc(listVolumes(s.store, match).Volumes, func(v v1.Volume) bool {
		return v.Task == "" || (len(instances) > 0 && !slices.Contains(instances, v.Instance))
	})
	s.measureVolumes(ctx, volumes)
	byTask := map[string][]v1.Volume{}
	for _, v := range volumes {
		byTask[v.Task] = append(byTask[v.Task], v)
	}
	return byTask
}
