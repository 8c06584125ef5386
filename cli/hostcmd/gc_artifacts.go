package hostcmd

import (
	"errors"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/sorting"
	"github.com/dewarhq/dewar/sandbox/image"
	"github.com/dewarhq/dewar/task"
)

// removeArtifacts removes the cached artifacts that were not used within the age limit. Of those that
// no task has, it also removes the least recently used ones that exceed the size limit. Finished tasks
// already use taskBytes of it.
func (o *gcOptions) removeArtifacts(now time.Time, taskBytes int64, removedIDs map[string]bool) error {
	store := image.DefaultStore()
	cached := store.Artifacts()
	if len(cached) == 0 {
		return nil
	}
	lastUses, err := o.lastArtifactUses(now, removedIDs)
	if err != nil {
		return err
	}
	sorting.Stable(cached, func(a, b image.CachedArtifact) int { return b.Used.Compare(a.Used) })
	var errs []error
	size := taskBytes
	for _, a := range cached {
		lastUse, hasTask := lastUses[a.Entry()]
		if !hasTask {
			size += a.Size
		}
		var reason string
		switch {
		case o.policy.Age > 0 && min(now.Sub(a.Used), now.Sub(lastUse)) > o.policy.Age:
			reason = "not used recently"
		case o.policy.Size > 0 && size > o.policy.Size && !hasTask:
			reason = "exceeds the size limit of " + task.Size(o.policy.Size).String()
		default:
			continue
		}
		removed, err := store.RemoveArtifact(a, o.dryRun)
		if removed {
			err = o.printOther("artifact "+a.Name, reason)
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// lastArtifactUses returns, by cache entry, when the tasks that remain last used each artifact. A task uses
// its artifacts until it finishes: its replacement needs them, and by then their URLs may have expired.
func (o *gcOptions) lastArtifactUses(now time.Time, removedIDs map[string]bool) (map[string]time.Time, error) {
	views, err := o.finder.List()
	if err != nil {
		return nil, err
	}
	lastUses := make(map[string]time.Time)
	for _, v := range views {
		if v.Launch == nil || (v.Finished() && removedIDs[v.ID]) { // a dry run leaves its directory
			continue
		}
		used := now
		if v.Finished() {
			used = time.Unix(0, v.State.Since.Wall)
		}
		for _, a := range v.Launch.Task.Artifacts {
			for _, entry := range []string{image.ArtifactEntry(a), strings.ToLower(a.SHA256)} { // the name that 0.15 gave it
				if used.After(lastUses[entry]) {
					lastUses[entry] = used
				}
			}
		}
	}
	return lastUses, nil
}
