package aurora

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/internal/sorting"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/view/jobs"
)

func (p *program) addUpdateVerbs() {
	noun := p.addNoun("update", "beta-update")
	p.addUpdateStart(noun)
	p.addUpdateControl(noun, v1.ActionPause, v1.UpdateForwardPaused, v1.UpdateBackPaused)
	p.addUpdateControl(noun, v1.ActionResume, v1.UpdateRollingForward, v1.UpdateRollingBack)
	p.addUpdateControl(noun, v1.ActionAbort)
	p.addUpdateControl(noun, v1.ActionRollback, v1.UpdateRollingBack)
	p.addUpdateList(noun)
	p.addUpdateInfo(noun, "info KEY ID?", true)
	p.addUpdateInfo(noun, "status KEY", false)
	p.addAuroraVerb(noun, "wait KEY ID?", func(ctx context.Context, args arguments) error {
		return p.waitForUpdates(ctx, args.key, func(string) string { return updateID(args) }, v1.UpdateRolledForward)
	})
}

// updateID returns the optional ID argument, or "".
func updateID(args arguments) string {
	if len(args.rest) == 0 {
		return ""
	}
	return args.rest[0]
}

func (p *program) addUpdateStart(noun *cobra.Command) {
	var message string
	var wait bool
	flags := p.addAuroraVerb(noun, "start KEY[/INSTANCES] FILE", func(ctx context.Context, args arguments) error {
		spec, t, err := p.loadNonCronJob(ctx, args)
		if err != nil {
			return err
		}
		done, err := t.client.UpdateJob(ctx, spec, client.UpdateOptions{Instances: t.Instances, Reason: message})
		if err := t.report(done, err); err != nil || !wait {
			return err
		}
		id := ""
		if !done.Unchanged {
			id = strconv.Itoa(done.Revision)
		}
		return p.waitForUpdates(ctx, args.key, func(string) string { return id }, v1.UpdateRolledForward)
	})
	addMessageFlag(flags, &message)
	flags.BoolVar(&wait, "wait", false, "")
}

// addUpdateControl adds a verb that applies action to the update in progress. The verb does nothing
// if the update already has one of the statuses in resulting.
func (p *program) addUpdateControl(noun *cobra.Command, action string, resulting ...string) {
	var message string
	var wait bool
	flags := p.addAuroraVerb(noun, action+" KEY", func(ctx context.Context, args arguments) error {
		ids := map[string]string{}
		err := p.forEachJob(ctx, args.key, func(t target) error {
			updates, err := t.client.ListUpdates(ctx, t.Key)
			if len(updates) > 0 {
				ids[t.Key] = strconv.Itoa(updates[0].Revision)
			}
			switch {
			case err != nil && !client.IsNotFound(err):
				return err
			case len(updates) == 0 || updates[0].Over:
				return jobutil.UsageErrorf("job %s has no update in progress", t.Key)
			case slices.Contains(resulting, updates[0].Status):
				return p.IO.Printf("job %s: its update is %s already\n", t.Key, updates[0].Status)
			}
			return t.report(t.client.ControlUpdate(ctx, t.Key, action, client.ControlOptions{Reason: message}))
		})
		if err != nil || !wait {
			return err
		}
		return p.waitForUpdates(ctx, args.key, func(job string) string { return ids[job] }, v1.UpdateRolledBack)
	})
	addMessageFlag(flags, &message)
	if action == v1.ActionRollback {
		flags.BoolVar(&wait, "wait", false, "")
	}
}

type updateListOptions struct {
	statuses []string
	user     string
	json     bool
}

func (p *program) addUpdateList(noun *cobra.Command) {
	opts := &updateListOptions{}
	flags := p.addAuroraVerb(noun, "list PATTERN", func(ctx context.Context, args arguments) error {
		return p.runUpdateList(ctx, args.key, opts)
	})
	flags.StringArrayVar(&opts.statuses, "status", nil, "")
	flags.StringVar(&opts.user, "user", "", "")
	addJSONFlag(flags, &opts.json)
}

func (p *program) runUpdateList(ctx context.Context, pattern string, opts *updateListOptions) error {
	c, matches, err := p.listJobs(ctx, pattern)
	if err != nil {
		return err
	}
	statuses, err := expandUpdateStatuses(opts.statuses)
	if err != nil {
		return cmdio.UsageError(err)
	}
	entries := []updateEntry{}
	for _, j := range matches {
		updates, err := c.ListUpdates(ctx, j.Key)
		if err != nil {
			return err
		}
		for _, u := range updates {
			entry := newUpdateEntry(p.cluster, &u)
			if (statuses == nil || slices.Contains(statuses, entry.Status)) && (opts.user == "" || opts.user == entry.User) {
				entries = append(entries, entry)
			}
		}
	}
	sorting.Stable(entries, func(a, b updateEntry) int { return cmp.Compare(b.LastModified, a.LastModified) })
	if opts.json {
		return p.IO.PrintJSON(entries)
	}
	return p.IO.Printf("%s", formatUpdateTable(entries))
}

// addUpdateInfo adds a verb that describes an update. Without an ID that is the latest one, which
// must be in progress if activeOnly is set.
func (p *program) addUpdateInfo(noun *cobra.Command, use string, activeOnly bool) {
	var asJSON bool
	flags := p.addAuroraVerb(noun, use, func(ctx context.Context, args arguments) error {
		return p.forEachJob(ctx, args.key, func(t target) error {
			u, err := t.findUpdate(ctx, updateID(args))
			switch {
			case client.IsNotFound(err):
				return jobutil.UsageErrorf("job %s has no updates", t.Key)
			case err != nil:
				return err
			case activeOnly && updateID(args) == "" && u.Over:
				return jobutil.UsageErrorf(`job %s has no update in progress; "aurora update list" shows the IDs of earlier ones`, t.Key)
			}
			id := cmp.Or(updateID(args), strconv.Itoa(u.Revision))
			if asJSON {
				return p.IO.PrintJSON(updateInfoJSON(p.cluster, id, u))
			}
			return p.IO.Printf("%s\n%s", formatUpdateHeader(p.cluster, id, u), formatUpdate(u))
		})
	})
	addJSONFlag(flags, &asJSON)
}

// findUpdate returns the update whose revision or Thrift ID is id, or the latest update if id is empty.
func (t target) findUpdate(ctx context.Context, id string) (*v1.Update, error) {
	updates, err := t.client.ListUpdates(ctx, t.Key)
	if err != nil {
		return nil, err
	}
	for _, u := range updates {
		if id == "" || strings.TrimPrefix(id, "revision-") == strconv.Itoa(u.Revision) || id == u.AuroraID {
			return &u, nil
		}
	}
	return nil, jobutil.UsageErrorf(`job %s has no such update; "aurora update list" shows the IDs`, t.Key)
}

// waitForUpdates waits for an update of each selected job to end, even while it is paused. It
// returns an error unless the final status is wanted. idOf returns the argument for findUpdate.
func (p *program) waitForUpdates(ctx context.Context, key string, idOf func(job string) string, wanted string) error {
	return p.forEachJob(ctx, key, func(t target) error {
		u, err := t.waitForUpdate(ctx, idOf(t.Key))
		switch {
		case err != nil || u.Status == wanted:
			return err
		case u.Status == v1.UpdateRolledForward || u.Status == v1.UpdateRolledBack:
			return jobutil.FailureErrorf(`update of %s is %s; see "aurora update info"`, t.Key, u.Status)
		}
		return fmt.Errorf(`update of %s is %s: %w; see "aurora update info"`, t.Key, u.Status, errUpdateIncomplete)
	})
}

func (t target) waitForUpdate(ctx context.Context, id string) (u *v1.Update, err error) {
	display := jobutil.NewProgressDisplay(t.streams, 1, false)
	err = jobutil.WatchJob(ctx, t.client, t.Key, func(*v1.JobStatus) (bool, error) {
		if u, err = t.findUpdate(ctx, id); err != nil {
			return false, err
		}
		id = strconv.Itoa(u.Revision) // another update may follow immediately
		display.Update(0, t.Key, jobs.UpdateProgress(u))
		return u.Over, nil
	})
	return u, err
}
