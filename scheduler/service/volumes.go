package service

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/leader"
	"github.com/dewarhq/dewar/scheduler/store"
	"github.com/dewarhq/dewar/task"
)

// Volumes lists the volumes of the jobs that match a pattern, whether or not the jobs exist.
func (s *Service) Volumes(p Principal, pattern string) (v1.Volumes, error) {
	match, err := authorizeList(p, pattern)
	if err != nil {
		return v1.Volumes{}, err
	}
	return listVolumes(s.store, match), nil
}

func listVolumes(st *store.Store, match func(fsm.Key) bool) v1.Volumes {
	out := v1.Volumes{Volumes: []v1.Volume{}}
	st.View(func(state *fsm.State) {
		out.Restored = state.Restored != nil
		for _, v := range state.Volumes {
			if v.State != fsm.VolumeDiscarded && match(v.Job) {
				out.Volumes = append(out.Volumes, convertVolume(state, v))
			}
		}
	})
	slices.SortFunc(out.Volumes, func(a, b v1.Volume) int {
		return cmp.Or(cmp.Compare(a.Job, b.Job), a.Instance-b.Instance, cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID))
	})
	return out
}

func convertVolume(state *fsm.State, v *fsm.Volume) v1.Volume {
	out := v1.Volume{
		ID: v.ID, Job: string(v.Job), Instance: v.Instance, Name: v.Name, Size: int64(v.Size),
		Host: v.Host, Agent: v.Agent, Role: v.Role, State: v1.VolumeUnused, Created: v.Created, Adopted: v.Adopted,
	}
	storage := fsm.StorageOf(state, v.Slot())
	if t := storage.TaskOn(v); t != nil {
		out.Task = t.ID
	}
	switch {
	case v.State == fsm.VolumeCreating:
		out.State = v1.VolumeCreating
	case v.State == fsm.VolumeDeleting:
		out.State = v1.VolumeDeleting
	case out.Task != "" || (storage.IsAttached(v) && storage.Rival(v) == nil):
		out.State = v1.VolumeAttached
	}
	return out
}

// RemoveVolume deletes a volume and its data or, with abandon, forgets it.
func (s *Service) RemoveVolume(ctx context.Context, c Caller, id string, abandon bool) (v1.Done, error) {
	v, err := s.findVolume(c, id)
	if err != nil {
		return v1.Done{}, err
	}
	message := fmt.Sprintf("deleting volume %s of instance %d on %s", v.Name, v.Instance, v.Host)
	if abandon {
		message = fmt.Sprintf("abandoned volume %s of instance %d on %s", v.Name, v.Instance, v.Host)
	}
	return s.propose(ctx, c, fsm.Event{VolumeRemoved: &fsm.VolumeRemoved{Job: v.Job, Volume: id, Abandon: abandon}}, message)
}

// UseVolume makes an instance use one of its volumes.
func (s *Service) UseVolume(ctx context.Context, c Caller, id string) (v1.Done, error) {
	v, err := s.findVolume(c, id)
	if err != nil {
		return v1.Done{}, err
	}
	message := fmt.Sprintf("instance %d now uses volume %s on %s", v.Instance, v.Name, v.Host)
	return s.propose(ctx, c, fsm.Event{VolumeSelected: &fsm.VolumeSelected{Job: v.Job, Volume: id}}, message)
}

// findVolume returns the volume that a change is about. It may be an abandoned one.
func (s *Service) findVolume(c Caller, id string) (v *fsm.Volume, _ error) {
	if err := cmp.Or(c.AuthorizeAny(Deploy), s.node.RequireLeader()); err != nil {
		return nil, err
	}
	s.store.View(func(state *fsm.State) { v = cmp.Or(state.Volumes[id], state.Abandoned[id]) })
	if v == nil || v.State == fsm.VolumeDiscarded {
		return nil, errorf(NotFound, "", `volume %s not found; run "dewar volume list"`, task.Quote(id))
	}
	return v, nil
}

// ConfirmVolumes allows instances without a known volume to get an empty one after a restore.
func (s *Service) ConfirmVolumes(ctx context.Context, c Caller, in v1.VolumeConfirmation) (v1.Done, error) {
	selectsJob := in.Job != "" && !in.All
	selectsAll := in.All && in.Job == "" && in.Instances == nil
	if !selectsJob && !selectsAll {
		return v1.Done{}, errorf(Invalid, "job", "specify either a job, with optional instances, or all")
	}
	if err := checkInstanceList(in.Instances); err != nil {
		return v1.Done{}, err
	}
	message := "new volumes are allowed for " + DescribeInstances(in.Instances)
	if in.All {
		message = "new volumes no longer require a confirmation"
	}
	return s.propose(ctx, c, fsm.Event{VolumesConfirmed: &fsm.VolumesConfirmed{Job: fsm.Key(in.Job), Instances: in.Instances}}, message)
}

// checkStorage rejects a job, which may be nil, whose storage this scheduler cannot provide.
func checkStorage(c *Config, job *task.Job) error {
	if job == nil || len(job.Task.Storage) == 0 || c.CanReserve {
		return nil
	}
	return errorf(Invalid, "jobs[0].task.storage", `storage requires a Mesos role, because Mesos cannot reserve resources for the default role "*"; start every dewar-scheduler node with --role NAME, or set "role" in /etc/dewar/scheduler.yaml`)
}

// storageWarning returns what the submitter of a job should know about its data, or "".
func storageWarning(st *store.Store, job *task.Job) (warning string) {
	key := fsm.KeyOf(job)
	if leader.HasHostData(job) {
		return fmt.Sprintf("job %s writes to host volumes (isolation.volumes); an instance prefers its previous host, but may start on another one without its data; use storage to keep it with its data", key)
	}
	if len(job.Task.Storage) == 0 {
		return ""
	}
	st.View(func(state *fsm.State) {
		for i := range job.Instances {
			if leader.NeedsConfirmation(fsm.StorageOf(state, fsm.Slot{Job: key, Instance: i}), job) {
				warning = fmt.Sprintf(`a backup was restored, so instances without a known volume wait for a confirmation; check "dewar volume list", then run "dewar volume create %s"`, key)
				return
			}
		}
	})
	return warning
}

// addPinnedInstances lists in each drain, by host, the instances that cannot leave the host.
func addPinnedInstances(state *fsm.State, drains map[string]*v1.Drain) {
	slots := map[string][]fsm.Slot{}
	for _, v := range state.Volumes {
		if drains[v.Host] != nil && fsm.StorageOf(state, v.Slot()).IsAttached(v) {
			slots[v.Host] = append(slots[v.Host], v.Slot())
		}
	}
	for host, pinned := range slots {
		slices.SortFunc(pinned, func(a, b fsm.Slot) int { return cmp.Or(cmp.Compare(a.Job, b.Job), a.Instance-b.Instance) })
		for _, slot := range slices.Compact(pinned) {
			drains[host].Down = append(drains[host].Down, slot.String())
		}
	}
}
