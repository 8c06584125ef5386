package main

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/internal/cli/aurora"
	"github.com/dewarhq/dewar/internal/cli/jobs"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/task"
)

// formerQueries returns the verbs of aurora that change nothing.
func (a *app) formerQueries(f *schedulerFlags) []*cobra.Command {
	diff := a.jobDiffCommand(f)
	compare := diff.RunE
	diff.RunE = func(c *cobra.Command, args []string) error {
		if err := compare(c, args); exitCode(err) != exitFailed { // for aurora a difference is no failure
			return err
		}
		return nil
	}
	return []*cobra.Command{
		diff, a.formerJobsCommand(f), a.formerConfigCommand(), a.formerUpdatesCommand(f), a.formerUpdateCommand(f), a.formerWaitCommand(f),
		a.formerSLACommand(f, "up-count", "durations", "1m,10m,1h,12h,7d", aurora.UpCount),
		a.formerSLACommand(f, "uptime", "percentiles", "99,95,90,85,75,60,50,30,10", aurora.Uptime),
	}
}

// formerJobsCommand prints the keys of active jobs, which scripts pass to other verbs.
func (a *app) formerJobsCommand(f *schedulerFlags) *cobra.Command {
	c := a.jobListCommand(f)
	asDewar := c.RunE
	c.Use = "jobs"
	c.RunE = func(c *cobra.Command, args []string) error {
		s, err := a.client(f)
		if err != nil || c.Flags().Changed("json") {
			return asDewar(c, args)
		}
		var list v1.Jobs
		if err := s.Do(c.Context(), "GET", "/v1/jobs?job="+url.QueryEscape(args[0]), nil, &list); err != nil {
			return err
		}
		return each(list.Jobs, func(j v1.Job) error {
			if j.Cron == "" && !aurora.Active(j.Tasks) {
				return nil
			}
			return a.print("%s/%s\n", a.former.Cluster, j.Key)
		})
	}
	return c
}

func (a *app) formerConfigCommand() *cobra.Command {
	c := &cobra.Command{Use: "config"}
	bind := c.Flags().StringArray("bind", nil, "")
	c.RunE = func(_ *cobra.Command, args []string) error {
		entries, err := a.jobsOf(args[0], nil, *bind)
		if err != nil {
			return err
		}
		var keys []string
		for _, e := range entries {
			keys = append(keys, e.Job.Key())
		}
		return a.print("jobs=[%s]\n", strings.Join(keys, ", "))
	}
	return c
}

func (a *app) formerUpdatesCommand(f *schedulerFlags) *cobra.Command {
	c := &cobra.Command{Use: "updates"}
	statuses, user := c.Flags().StringArray("status", nil, ""), c.Flags().String("user", "", "")
	return queryCommand(a, f, c, func(chosen) []string { return []string{"/updates"} }, func(_ chosen, all *v1.Updates) error {
		wanted, err := aurora.UpdateStatuses(*statuses)
		if err != nil {
			return misuse(err)
		}
		all.Updates = slices.DeleteFunc(all.Updates, func(u v1.Update) bool {
			return wanted != nil && !slices.Contains(wanted, u.Status) || *user != "" && u.Steps[0].By != *user
		})
		return nil
	}, func(u *v1.Updates) string { return jobs.Updates(u.Updates, time.Now()) })
}

// update returns the update whose revision is the verb's argument, or without one the last.
func (j formerJob) update(ctx context.Context) (*v1.Update, error) {
	var all v1.Updates
	if err := j.get(ctx, "/updates", &all); err != nil {
		return nil, err
	}
	for _, u := range all.Updates {
		if len(j.args) == 0 || j.args[0] == strconv.Itoa(u.Revision) {
			return &u, nil
		}
	}
	return nil, misuse(fmt.Errorf("the job %s has no such update: the id of one is its revision in aurora update list", j.key))
}

func (a *app) formerUpdateCommand(f *schedulerFlags) *cobra.Command {
	var asJSON bool
	c := a.formerVerb(f, "update", func(ctx context.Context, j formerJob) error {
		u, err := j.update(ctx)
		switch {
		case err != nil:
			return err
		case asJSON:
			return a.json(u)
		}
		return a.print("%s", jobs.Update(u))
	})
	jsonFlag(c, &asJSON)
	return c
}

// formerWaitCommand waits for the end of an update, also while that is paused.
func (a *app) formerWaitCommand(f *schedulerFlags) *cobra.Command {
	var good string
	c := a.formerVerb(f, "wait", func(ctx context.Context, j formerJob) error {
		var u *v1.Update
		var failed error
		view := a.progressView(1, false)
		err := awaitJob(ctx, j.scheduler, j.key, func(*v1.JobStatus) bool {
			if u, failed = j.update(ctx); failed != nil {
				return true
			}
			j.args = []string{strconv.Itoa(u.Revision)} // another one may follow at once
			view.show(0, j.key, jobs.UpdateProgress(u))
			return u.Over
		})
		if err = errors.Join(err, failed); err != nil || u.Status == good {
			return err
		}
		return &exitError{exitFailed, fmt.Errorf("the update of %s is %s; aurora update info says more", j.key, u.Status)}
	})
	c.Flags().StringVar(&good, "for", "ROLLED_FORWARD", "")
	return c
}

// formerSLACommand prints a line about the uptimes of a job's instances for each value of an option.
func (a *app) formerSLACommand(f *schedulerFlags, name, option, values string, line func([]time.Duration, string) (string, error)) *cobra.Command {
	c := a.formerVerb(f, name, func(ctx context.Context, j formerJob) error {
		var status v1.JobStatus
		if err := j.get(ctx, "", &status); err != nil {
			return err
		}
		var uptimes []time.Duration
		for _, i := range status.Each {
			if i.Task != nil && i.Task.Status == "RUNNING" {
				uptimes = append(uptimes, time.Since(i.Task.Since))
			}
		}
		return each(strings.Split(values, ","), func(value string) error {
			text, err := line(uptimes, value)
			if err != nil {
				return misuse(fmt.Errorf("--%s has %s: %w", option, task.Quote(value), err))
			}
			return a.print("%s\n", text)
		})
	})
	c.Flags().StringVar(&values, option, values, "")
	return c
}
