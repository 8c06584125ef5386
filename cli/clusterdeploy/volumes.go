package clusterdeploy

import (
	"context"
	"slices"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
)

// A migration that has succeeded is normally skipped. If the volumes of its database have since been replaced,
// its work is gone, so it must run again.

// findNewDatabase returns a service before a batch job in the file whose volumes were all created after
// the job had succeeded, or are about to be. It returns "" if there is none. The service need not be
// among the selected jobs.
func (d *deployment) findNewDatabase(ctx context.Context, batch *v1.JobStatus) (string, error) {
	earlier := d.fileKeys[:max(0, slices.Index(d.fileKeys, batch.Key))]
	if len(earlier) == 0 {
		return "", nil
	}
	list, err := d.client.ListVolumes(ctx, "")
	if client.IsNotFound(err) { // the scheduler is too old for volumes
		return "", nil
	}
	if err != nil {
		return "", err
	}
	hasNew := map[string]bool{}
	hasOld := map[string]bool{}
	for _, s := range d.steps {
		hasNew[s.Job] = len(s.spec.Task.Storage) > 0
	}
	for _, v := range list.Volumes {
		endedBefore := func(i v1.Instance) bool { return i.Task.Since.Before(v.Created) }
		switch {
		case v.State == v1.VolumeDeleting, isReplaced(v, list.Volumes):
		case !v.Adopted && slices.ContainsFunc(batch.Each, endedBefore):
			hasNew[v.Job] = true
		default:
			hasOld[v.Job] = true
		}
	}
	for _, key := range earlier {
		isOtherKind := func(s *step) bool { return s.Job == key && s.Kind != kindService }
		if hasNew[key] && !hasOld[key] && !slices.ContainsFunc(d.steps, isOtherKind) {
			return key, nil
		}
	}
	return "", nil
}

// isReplaced reports whether the instance of a volume uses another in its place, as after
// "volume rm --abandon".
func isReplaced(v v1.Volume, all []v1.Volume) bool {
	return v.State == v1.VolumeUnused && slices.ContainsFunc(all, func(other v1.Volume) bool {
		isSameInstance := other.Job == v.Job && other.Instance == v.Instance
		return isSameInstance && other.Name == v.Name && other.State == v1.VolumeAttached
	})
}
