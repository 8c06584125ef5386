package taskctl

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/supervisor/claim"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// Orphans returns the user's orphans under --mesos-root. That includes tasks whose directory the
// agent has removed, and tasks of releases that did not register them. The result may be partial
// if there is an error.
func (f *Finder) Orphans(ctx context.Context) ([]*claim.OrphanedTask, error) {
	root := taskdir.MesosRoot(f.MesosRoot, f.Getenv)
	orphans, findErr := claim.FindOrphanedTasks(ctx, root)
	dirs, listErr := taskdir.Locations{Mesos: root}.Dirs()
	for _, dir := range dirs {
		g, _, err := sandbox.ReadCgroups(dir) // cheaper than reading the task
		if err != nil || !g.Used() || !cgroup.Open(g.Location).Exists() || launch.CheckOwner(dir) != nil {
			continue
		}
		v, err := taskdir.Read(dir)
		if err != nil || v.Orphan == nil {
			continue
		}
		isSame := func(o *claim.OrphanedTask) bool { return o.ID == v.Orphan.ID && o.Launched == v.Orphan.Launched }
		if !slices.ContainsFunc(orphans, isSame) {
			orphans = append(orphans, v.Orphan)
		}
	}
	return orphans, errors.Join(findErr, listErr)
}

// StopOrphans stops all orphans at once, and returns an error or nil for each. It skips nil entries.
func StopOrphans(ctx context.Context, orphans []*claim.OrphanedTask) []error {
	errs := make([]error, len(orphans))
	var wg sync.WaitGroup
	for i, o := range orphans {
		if o != nil {
			wg.Go(func() { errs[i] = o.Stop(ctx) })
		}
	}
	wg.Wait()
	return errs
}

// orphanSearchInterval is how often KillOrphans looks for new orphans while it waits for one with
// a long stop_timeout. The timer does not run the command again meanwhile.
const orphanSearchInterval = 30 * time.Second

// KillOrphans stops the user's registered orphans, under any agent, and prints the results. It also
// frees the shared memory of destroyed containers.
func (c *Controller) KillOrphans(ctx context.Context, opts KillOptions) error {
	orphans, findErr := claim.FindOrphanedTasks(ctx, "")
	results := make([]killResult, len(orphans))
	for i, o := range orphans {
		results[i] = killResult{ID: o.ID, State: machine.Lost, AlreadyFinished: true}
		opts.prepareOrphan(o, &results[i])
	}
	roundCtx, cancel := context.WithTimeout(ctx, orphanSearchInterval)
	defer cancel()
	errs := StopOrphans(roundCtx, orphans)
	for i := range errs {
		if errs[i] == nil {
			errs[i] = c.printKillResult(results[i], opts)
		}
	}
	if roundCtx.Err() != nil && ctx.Err() == nil {
		return c.KillOrphans(ctx, opts) // it finds those that were not stopped again
	}
	return errors.Join(append(errs, findErr, claim.RemoveAbandonedShm(""))...)
}

// prepareOrphan applies the options to an orphan that is about to be stopped, and describes its
// processes while they exist.
func (o *KillOptions) prepareOrphan(orphan *claim.OrphanedTask, result *killResult) {
	if o.Now {
		orphan.StopTimeout = 0
	} else if o.Exact {
		orphan.StopTimeout = min(orphan.StopTimeout, task.Duration(o.Grace))
	}
	result.Survivors = orphan.Pids
	result.survivorNames = orphan.Processes()
}
