package main

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/internal/cli/jobs"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
)

func (a *app) jobUpdateCommand(f *schedulerFlags) *cobra.Command {
	w := &waiting{}
	var bind []string
	var reason string
	c := &cobra.Command{
		Use:   "update FILE [KEY[/INSTANCES]…]",
		Short: "Bring services to what a file says, a few instances at a time",
		Long: `Update replaces the instances of running services that differ from FILE, as the job's
update_config says. If a job is not there yet, it is created in the same way. With
INSTANCES only these are updated.

With --wait it goes on until the update is over, or waits for a user. The exit status is
0 if all instances are as the file says, 1 if not, and 5 if the update is paused.`,
		Args: atLeast(1, "a FILE"),
		RunE: func(c *cobra.Command, args []string) error {
			only := map[string][]int{}
			for i, arg := range args[1:] {
				if j, err := parseJob(arg); err == nil && len(j.instances) > 0 {
					args[i+1], only[j.pattern] = strings.TrimPrefix(j.cluster+"/"+j.pattern, "/"), j.instances
				}
			}
			entries, err := a.boundJobsOf(c.Context(), args[0], args[1:], bind)
			if err != nil {
				return err
			}
			for _, e := range entries {
				if len(entries) > 1 && !e.Job.Service && e.Job.CronSchedule == "" {
					return misuse(fmt.Errorf("the job %s is no service and has no cron_schedule, so it cannot be updated: name the other jobs after the file", keyOf(e.Job)))
				}
			}
			s, err := a.client(f)
			if err != nil {
				return err
			}
			var keys []string
			for _, e := range entries {
				key, query := keyOf(e.Job), url.Values{}
				if reason != "" {
					query.Set("reason", reason)
				}
				if only[key] != nil {
					query.Set("instances", strings.Trim(strings.ReplaceAll(fmt.Sprint(only[key]), " ", ","), "[]"))
				}
				if err := a.change(c.Context(), s, strings.TrimSuffix(client.At(key)+"/update?"+query.Encode(), "?"), fileOf(e), w.json); err != nil {
					return err
				}
				keys = append(keys, key)
			}
			return a.awaitUpdates(c.Context(), s, w, keys, rolledForward)
		},
	}
	c.Flags().StringArrayVar(&bind, "bind", nil, "`NAME=VALUE` of a template variable, as profile.size=3")
	c.Flags().StringVar(&reason, "reason", "", "the reason, which is stored with the update")
	w.addWithin(c, 0) // an update has limits of its own, and with the defaults takes 45 s for each instance
	return c
}

func (a *app) updateCommand() *cobra.Command {
	const long = `An update brings a service to another configuration: see dewar job update. KEY is
ROLE/ENVIRONMENT/NAME, as www/prod/web.`
	return a.group("update", "Watch updates of jobs, and decide on them", long, func(f *schedulerFlags) []*cobra.Command {
		return []*cobra.Command{
			a.updateStatusCommand(f), a.updateListCommand(f),
			a.updateActionCommand(f, "pause", "_PAUSED", "Begin with no further instances until the update is resumed"),
			a.updateActionCommand(f, "resume", rolledForward, "Go on with a paused update, or after its canaries"),
			a.updateActionCommand(f, "abort", "ABORTED", "End an update; each instance stays as it is"),
			a.updateActionCommand(f, "rollback", "ROLLED_BACK", "Bring all instances back to what they were before the update"),
			a.updateActionCommand(f, "pulse", rolledForward, "Let an update with a pulse_interval go on for that long"),
		}
	})
}

func (a *app) updateStatusCommand(f *schedulerFlags) *cobra.Command {
	return queryCommand(a, f, &cobra.Command{Use: "status KEY…", Short: "Show the last update of jobs, with its history"},
		func(chosen) []string { return []string{"/updates"} }, func(j chosen, u *v1.Updates) error {
			if len(u.Updates) == 0 {
				return held(fmt.Errorf("the job %s has had no update", j.key))
			}
			u.Updates = u.Updates[:1]
			return nil
		}, func(u *v1.Updates) string { return jobs.Update(&u.Updates[0]) })
}

func (a *app) updateListCommand(f *schedulerFlags) *cobra.Command {
	return queryCommand(a, f, &cobra.Command{Use: "list KEY…", Short: "List the updates of jobs, the newest first"},
		func(chosen) []string { return []string{"/updates"} }, whole, func(u *v1.Updates) string { return jobs.Updates(u.Updates, time.Now()) })
}

// updateActionCommand returns a command for a decision on updates in progress. For goal see
// awaitUpdates.
func (a *app) updateActionCommand(f *schedulerFlags, action, goal, short string) *cobra.Command {
	w := &waiting{}
	c := &cobra.Command{Use: action + " KEY…", Short: short, Args: atLeast(1, "KEY…")}
	reason := c.Flags().String("reason", "", "the reason, which is stored with the update")
	c.RunE = func(c *cobra.Command, args []string) error {
		var keys []string
		var s *client.Client
		err := a.each(c.Context(), f, args, func(to *client.Client, j chosen) error {
			s, keys = to, append(keys, j.key)
			return a.change(c.Context(), to, client.At(j.key)+"/update/"+action, v1.Reason{Reason: *reason}, w.json)
		})
		if err != nil {
			return err
		}
		return a.awaitUpdates(c.Context(), s, w, keys, goal)
	}
	w.addWithin(c, 0)
	return c
}

const rolledForward = "ROLLED_FORWARD"

// awaitUpdates waits until updates are over, or wait for a user. It fails unless their statuses
// then end with goal.
func (a *app) awaitUpdates(ctx context.Context, s *client.Client, w *waiting, keys []string, goal string) error {
	if !w.wait {
		return nil
	}
	ctx, stop := w.context(ctx)
	defer stop()
	view := a.progressView(len(keys), w.json)
	return errors.Join(inParallel(len(keys), func(i int) error {
		var last v1.Update
		var failed error
		err := awaitJob(ctx, s, keys[i], func(*v1.JobStatus) bool {
			var all v1.Updates
			if failed = s.Do(ctx, "GET", client.At(keys[i])+"/updates", nil, &all); failed != nil || len(all.Updates) == 0 {
				return true
			}
			last = all.Updates[0]
			view.show(i, keys[i], jobs.UpdateProgress(&last))
			return last.Over || strings.HasSuffix(last.Status, "_PAUSED")
		})
		switch err = errors.Join(err, failed); {
		case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
			return fmt.Errorf("the update of %s goes on, but dewar no longer waits for it: dewar update status %[1]s", keys[i])
		case err != nil:
			return answered(err)
		case strings.HasSuffix(last.Status, goal) || last.Status == "":
			return nil
		case !last.Over:
			return held(fmt.Errorf("the update of %s is %s: dewar update resume %[1]s goes on with it, and rollback back", keys[i], last.Status))
		}
		why := last.Steps[len(last.Steps)-1].Message
		if n := len(last.Failures); n > 0 {
			why = fmt.Sprintf("instance %d: %s", last.Failures[0].Instance, last.Failures[0].Message)
		}
		return &exitError{exitFailed, fmt.Errorf("the update of %s is %s: %s; dewar update status %[1]s says more", keys[i], last.Status, why)}
	})...)
}
