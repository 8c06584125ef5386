package supervisor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/supervisor/claim"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// storageGuard claims the task's volumes unless they have vanished, and checks that their links in the
// sandbox are intact.
type storageGuard struct {
	taskContext
	claims   []*claim.Claim // one for each storage entry
	waiting  time.Time      // when the wait for the claims began; zero if there is none
	due      int64          // boot time of the next poll; 0 if there is none
	unusable bool           // a volume may have been away at the last check
}

const (
	minClaimInterval  = 50 * time.Millisecond
	linkCheckInterval = 3 * time.Second // also the maximum interval between attempts to claim
)

// open claims the volumes that are free. It returns the records that must precede any start.
func (g *storageGuard) open(ctx context.Context, bootID string, shimPid int, cgroups *cgroup.Location) ([]machine.Record, error) {
	if len(g.launch.Task.Storage) == 0 {
		return nil, nil
	}
	if g.claims == nil {
		launch := g.launch.Launch
		self, err := claim.NewHolder(g.config.Dir, launch, bootID, shimPid, cgroups)
		if err != nil {
			return nil, fmt.Errorf("claim the task's storage: %w", err)
		}
		g.unusable = g.machine.StorageWait != "" // under the previous supervisor
		self.Users = g.listUsers()
		sandbox.RecordUsers(g.config.Dir, &launch)
		if warning := sandbox.StorageWarning(g.config.Dir, &launch); warning != "" {
			g.config.logf("%s", warning)
		}
		for _, s := range g.launch.Task.Storage {
			g.claims = append(g.claims, claim.New(self, s))
		}
	}
	g.waiting = time.Now()
	return g.poll(ctx, false), nil // there may be a pending request to kill this task
}

// listUsers returns the UIDs of the task's processes.
func (g *storageGuard) listUsers() (uids []int) {
	for _, p := range g.launch.processes {
		if u, err := g.launch.user(p); err == nil { // otherwise the process cannot start
			uids = append(uids, u.UID)
		}
	}
	slices.Sort(uids)
	return slices.Compact(uids)
}

// poll tries to get the missing claims, checks the links, and returns what has changed. If evict
// is true, it also works toward stopping the tasks that have the claims.
func (g *storageGuard) poll(ctx context.Context, evict bool) (facts []machine.Record) {
	g.verifyClaims()
	if !g.waiting.IsZero() {
		facts = g.tryClaims(ctx, evict)
	}
	switch {
	case !g.waiting.IsZero():
		g.due = now().Boot + int64(min(minClaimInterval+time.Since(g.waiting)/8, linkCheckInterval))
	case g.launch.Task.Isolation.Enabled() && !slices.ContainsFunc(g.claims, (*claim.Claim).IsVolatile):
		g.due = 0
	default:
		g.due = now().Boot + int64(linkCheckInterval)
	}
	return append(facts, g.checkLinks()...)
}

// verifyClaims arranges for claims whose files were deleted to be made again.
func (g *storageGuard) verifyClaims() {
	for _, c := range g.claims {
		if !c.IsVolatile() {
			continue
		}
		if exists, err := c.Verify(); !exists {
			g.config.logf("%v", errors.Join(errors.New("the claim to a volume was deleted; claiming it again"), err))
			g.waiting = time.Now()
		}
	}
}

func (g *storageGuard) tryClaims(ctx context.Context, evict bool) (facts []machine.Record) {
	started := g.machine.HasStarted()
	reason := g.checkVolumes()
	done := true
	for i := 0; i < len(g.claims) && reason == ""; i++ {
		name := g.launch.Task.Storage[i].Name
		switch conflict, err := g.claims[i].Try(ctx, started); {
		case conflict != nil:
			reason = machine.SanitizeLine(fmt.Sprintf("storage %s is %s", name, conflict))
			facts = g.resolve(ctx, g.claims[i], conflict, reason, evict)
		case err == nil:
		case !started:
			reason = machine.SanitizeLine(fmt.Sprintf("cannot claim storage %s: %v", name, err))
		case errors.As(err, new(*filelock.HeldError)): // another task is looking at this one's record
			done = false
		default:
			g.config.logf("the task keeps running without a claim to storage %s: %v", name, err)
		}
	}
	if done && reason == "" {
		g.waiting = time.Time{}
	}
	if reason != g.machine.StorageWait {
		facts = append(facts, machine.StorageWaiting{Reason: reason})
	}
	return facts
}

// checkVolumes returns why no process may start with the directories that the volumes have now, or "".
func (g *storageGuard) checkVolumes() string {
	dir := g.config.Dir
	for _, s := range g.launch.Task.Storage {
		identity, err := sandbox.IdentifyVolume(dir, s, sandbox.RecordedIdentity(dir, s))
		if err != nil {
			g.unusable = true
			return machine.SanitizeLine(g.describeUnusable(s, err))
		}
		if err := sandbox.RecordIdentity(dir, s, identity); err != nil { // a database must be able to start on a full disk
			g.config.logf("%v", err)
		}
	}
	hasReturned := g.unusable
	g.unusable = false
	if hasReturned && len(g.machine.Live())+len(g.machine.Orphans()) == 0 {
		if err := sandbox.ChownStorage(dir, new(g.launch.Launch)); err != nil {
			g.config.logf("%v", err)
		}
	}
	return ""
}

// describeUnusable explains an error of sandbox.IdentifyVolume.
func (g *storageGuard) describeUnusable(s task.Storage, err error) string {
	if !errors.As(err, new(*sandbox.VanishedError)) {
		return fmt.Sprintf("cannot check storage %s: %v", s.Name, err)
	}
	reason := err.Error() + "; its disk is probably not mounted or was replaced"
	if g.config.Callbacks.Contained {
		return reason
	}
	return fmt.Sprintf(`%s; the task starts when it is back, or with an empty volume after "dewar volume rm --local %s %s"`, reason, text.ShellQuote(g.launch.VolumeOwner()), s.Name)
}

// resolve stops the older of two tasks that have one volume, unless this one is already stopping.
func (g *storageGuard) resolve(ctx context.Context, c *claim.Claim, conflict *claim.Conflict, reason string, evict bool) []machine.Record {
	switch {
	case g.machine.Kill != nil || g.machine.Result != "":
	case conflict.Superseded:
		return []machine.Record{machine.KillRequested{Grace: g.launch.defaultGrace(), By: "the supervisor", Reason: reason}}
	case evict:
		if err := c.Evict(ctx, conflict); err != nil {
			g.config.logf("cannot stop task %s: %v", conflict.Holder.ID, err)
		}
	}
	return nil
}

// checkLinks restores missing links, and returns a record if one has been replaced or repaired.
// An isolated process cannot replace its storage, which is a mount point.
func (g *storageGuard) checkLinks() []machine.Record {
	if len(g.claims) == 0 || g.launch.Task.Isolation.Enabled() || g.machine.Detached.Fatal {
		return nil
	}
	var found machine.StorageDetached
	for _, s := range g.launch.Task.Storage {
		err := sandbox.CheckStorageLink(g.config.Dir, s)
		if errors.As(err, new(*sandbox.DetachedError)) {
			found = machine.StorageDetached{Reason: err.Error(), Fatal: g.launch.StrictStorage}
			break
		}
		if err != nil {
			g.config.logf("%v", err)
		}
	}
	if found == g.machine.Detached {
		return nil
	}
	return []machine.Record{found}
}

// release gives up the claims of a task that has finished. The next task need not wait until the
// result is acknowledged.
func (g *storageGuard) release() {
	for _, c := range g.claims {
		if err := c.Release(g.lifetime); err != nil {
			g.config.logf("cannot release the claim to a volume: %v", err)
		}
	}
}

func (g *storageGuard) close() error {
	var errs []error
	for _, c := range g.claims {
		errs = append(errs, c.Close())
	}
	return errors.Join(errs...)
}
