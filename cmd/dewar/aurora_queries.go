package main

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/internal/cli/aurora"
	"github.com/dewarhq/dewar/internal/cli/jobs"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
)

// formerQueries returns the verbs of aurora that change nothing.
func (a *app) formerQueries(f *schedulerFlags) []*cobra.Command {
	diff := a.jobDiffCommand(f)
	compare := diff.RunE
	diff.RunE = func(c *cobra.Command, args []string) error {
		args[1] = strings.Join(strings.Split(args[1], "/")[:4], "/") // all instances are compared
		if err := compare(c, args); exitCode(err) != exitFailed {    // for aurora a difference is no failure
			return err
		}
		return nil
	}
	return []*cobra.Command{
		diff, a.formerJobsCommand(f), a.formerStatusCommand(f), a.formerInspectCommand(), a.formerConfigCommand(),
		a.formerUpdatesCommand(f), a.formerUpdateCommand(f), a.formerWaitCommand(f),
		a.formerSLACommand(f, "up-count", "durations", "1m,10m,1h,12h,7d", aurora.UpCount),
		a.formerSLACommand(f, "uptime", "percentiles", "99,95,90,85,75,60,50,30,10", aurora.Uptime),
	}
}

// formerList returns a command that calls do with the jobs that match its argument, which may be none.
func (a *app) formerList(f *schedulerFlags, name string, do func(context.Context, *client.Client, []v1.Job) error) *cobra.Command {
	return &cobra.Command{Use: name, RunE: func(c *cobra.Command, args []string) error {
		s, err := a.client(f)
		if err != nil {
			return err
		}
		var list v1.Jobs
		if err := s.Do(c.Context(), "GET", "/v1/jobs?job="+url.QueryEscape(args[0]), nil, &list); err != nil {
			return err
		}
		return do(c.Context(), s, list.Jobs)
	}}
}

// formerJobsCommand prints the keys of active jobs, which scripts pass to other verbs.
func (a *app) formerJobsCommand(f *schedulerFlags) *cobra.Command {
	return a.formerList(f, "jobs", func(_ context.Context, _ *client.Client, all []v1.Job) error {
		return each(all, func(j v1.Job) error {
			if j.Cron == "" && !aurora.Active(j.Tasks) {
				return nil
			}
			return a.print("%s/%s\n", a.former.Cluster, j.Key)
		})
	})
}

func (a *app) formerStatusCommand(f *schedulerFlags) *cobra.Command {
	var asJSON bool
	c := a.formerList(f, "status", func(ctx context.Context, s *client.Client, all []v1.Job) error {
		var out []any
		for _, j := range all {
			var history v1.Tasks
			if err := s.Do(ctx, "GET", client.At(j.Key)+"/history", nil, &history); err != nil {
				return err
			}
			out = append(out, aurora.JobStatus(a.former.Cluster, j.Key, history.Tasks))
		}
		if out == nil { // as in Aurora, that is an answer
			return a.json(map[string]string{"error": "No matching jobs found"})
		}
		return a.json(out)
	})
	jsonFlag(c, &asJSON)
	inJSON, inText := c.RunE, a.jobStatusCommand(f).RunE
	c.RunE = func(c *cobra.Command, args []string) error {
		if asJSON {
			return inJSON(c, args)
		}
		return inText(c, args)
	}
	return c
}

// formerInspectCommand prints JSON as aurora does: the job alone, with a field by which it is
// known when it is read again.
func (a *app) formerInspectCommand() *cobra.Command {
	var asJSON bool
	c := &cobra.Command{Use: "inspect"}
	bind := c.Flags().StringArray("bind", nil, "")
	c.RunE = func(_ *cobra.Command, args []string) error {
		entries, err := a.jobsOf(args[0], args[1:], *bind)
		if err != nil {
			return err
		}
		if !asJSON {
			return a.yaml(fileOf(entries...))
		}
		return a.json(struct {
			*task.Job
			Hooks bool `json:"enable_hooks"`
		}{Job: entries[0].Job})
	}
	jsonFlag(c, &asJSON)
	return c
}

func (a *app) formerConfigCommand() *cobra.Command {
	c := &cobra.Command{Use: "config"}
	bind := c.Flags().StringArray("bind", nil, "")
	c.RunE = func(_ *cobra.Command, args []string) error {
		bindings, err := parseBindings(*bind)
		if err != nil {
			return misuse(err)
		}
		f, err := a.parseFile(args[0], bindings)
		if err != nil {
			return wrongFile{err}
		}
		return a.print("jobs=[%s]\n", strings.Join(f.Keys(bindings), ", "))
	}
	return c
}

func (a *app) formerUpdatesCommand(f *schedulerFlags) *cobra.Command {
	var statuses []string
	var user string
	var asJSON bool
	c := a.formerList(f, "updates", func(ctx context.Context, s *client.Client, all []v1.Job) error {
		wanted, err := aurora.UpdateStatuses(statuses)
		if err != nil {
			return misuse(err)
		}
		lines := []aurora.UpdateLine{}
		for _, j := range all {
			var its v1.Updates
			if err := s.Do(ctx, "GET", client.At(j.Key)+"/updates", nil, &its); err != nil {
				return err
			}
			for _, u := range its.Updates {
				if l := aurora.LineOf(a.former.Cluster, &u); (wanted == nil || slices.Contains(wanted, l.Status)) && (user == "" || user == l.User) {
					lines = append(lines, l)
				}
			}
		}
		sort.SliceStable(lines, func(a, b int) bool { return lines[a].Changed > lines[b].Changed })
		if asJSON {
			return a.json(lines)
		}
		return a.print("%s", aurora.UpdateTable(lines))
	})
	c.Flags().StringArrayVar(&statuses, "status", nil, "")
	c.Flags().StringVar(&user, "user", "", "")
	jsonFlag(c, &asJSON)
	return c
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
			return a.json(aurora.UpdateInfo(a.former.Cluster, u))
		}
		return a.print("%s\n%s", aurora.UpdateHead(a.former.Cluster, u), jobs.Update(u))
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
		if !strings.HasPrefix(u.Status, "ROLLED_") {
			return fmt.Errorf("the update of %s is %s: %w; aurora update info says more", j.key, u.Status, errUnfinished)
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
