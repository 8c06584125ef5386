package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/internal/cli/jobs"
	"github.com/dewarhq/dewar/internal/launch"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/file"
)

func keyOf(j *task.Job) string { return j.Role + "/" + j.Environment + "/" + j.Name }

// jobsOf returns the jobs of a file, or only those that keys name.
func (a *app) jobsOf(path string, keys, bind []string) ([]file.Entry, error) {
	bindings, err := parseBindings(bind)
	if err != nil {
		return nil, misuse(err)
	}
	f, err := a.parseFile(path, bindings)
	if err != nil {
		return nil, wrongFile{err}
	}
	if len(keys) > 0 {
		f = f.Only(keys...)
	}
	c, err := f.Jobs(bindings)
	if err != nil {
		return nil, wrongFile{misuse(err)}
	}
	a.warn(launch.UnusedBindings(bindings, c.Variables))
	for _, w := range c.Warnings {
		a.fault(path, "warning: ", faultOf(path, w))
	}
	return c.Entries, nil
}

// fileOf returns the content of a file with these jobs.
func fileOf(entries ...file.Entry) map[string][]*task.Job {
	list := []*task.Job{}
	for _, e := range entries {
		list = append(list, e.Job)
	}
	return map[string][]*task.Job{"jobs": list}
}

func (a *app) jobCreateCommand(f *schedulerFlags) *cobra.Command {
	w := &waiting{}
	var bind []string
	c := &cobra.Command{
		Use:   "create FILE [KEY…]",
		Short: "Create all jobs of a file, or some of them",
		Long: `Create asks the scheduler for the jobs of FILE, or for those that are named. If one
of them would be refused, none is created.

With --wait it goes on until all instances run, or, of a job that is no service,
have ended.`,
		Args: atLeast(1, "a FILE"),
		RunE: func(c *cobra.Command, args []string) error {
			entries, err := a.boundJobsOf(c.Context(), args[0], args[1:], bind)
			if err != nil {
				return err
			}
			s, err := a.client(f)
			if err != nil {
				return err
			}
			if len(entries) > 1 {
				var errs []error
				for _, e := range entries {
					errs = append(errs, s.Do(c.Context(), "POST", "/v1/jobs?check=true", fileOf(e), nil))
				}
				if err := errors.Join(errs...); err != nil {
					return answered(err)
				}
			}
			var made []chosen
			for _, e := range entries {
				if err := a.change(c.Context(), s, "/v1/jobs", fileOf(e), w.json); err != nil {
					return err
				}
				made = append(made, chosen{key: keyOf(e.Job)})
			}
			return a.awaitJobs(c.Context(), s, w, jobs.Settled, made)
		},
	}
	c.Flags().StringArrayVar(&bind, "bind", nil, "`NAME=VALUE` of a template variable, as profile.size=3")
	w.add(c)
	return c
}

// change sends a request to change a job and prints what was done.
func (a *app) change(ctx context.Context, s *client.Client, path string, body any, asJSON bool) error {
	var done v1.Done
	if err := s.Do(ctx, "POST", path, body, &done); err != nil {
		return answered(err)
	}
	if asJSON {
		return a.json(done)
	}
	return a.print("job %s: %s\n", done.Job, done.Said)
}

// changing calls change for each named job and, if --wait is set, waits for the
// result.
func (a *app) changing(ctx context.Context, f *schedulerFlags, w *waiting, goal jobs.Goal, args []string, path string, body func(chosen) any) error {
	var done []chosen
	var s *client.Client
	err := a.each(ctx, f, args, func(c *client.Client, j chosen) error {
		err := a.change(ctx, c, client.At(j.key)+path, body(j), w.json)
		if s = c; err == nil {
			done = append(done, j)
		}
		return err
	})
	if len(done) == 0 {
		return err
	}
	return errors.Join(err, a.awaitJobs(ctx, s, w, goal, done))
}

func (a *app) jobScaleCommand(f *schedulerFlags) *cobra.Command {
	w := &waiting{}
	c := &cobra.Command{
		Use:   "scale KEY INSTANCES",
		Short: "Change the number of instances of a job",
		Args:  between(2, 2, "a KEY and a number of INSTANCES"),
		RunE: func(c *cobra.Command, args []string) error {
			n, err := strconv.Atoi(args[1])
			if err != nil || n < 1 {
				return misuse(fmt.Errorf("%s is no number of instances: write 1 or more; dewar job kill ends a job", task.Quote(args[1])))
			}
			if j, err := parseJob(args[0]); err == nil && len(j.instances) > 0 {
				return misuse(fmt.Errorf("%s is an instance, and only a job can be scaled: write %s", task.Quote(args[0]), j.pattern))
			}
			return a.changing(c.Context(), f, w, jobs.Settled, args[:1], "/scale", func(chosen) any { return v1.Scale{Instances: n} })
		},
	}
	w.add(c)
	return c
}

// ending returns a command that ends tasks of jobs or of some of their instances.
// request makes the body from the instances and the reason.
func (a *app) ending(f *schedulerFlags, c *cobra.Command, goal jobs.Goal, request func(instances []int, reason string) any) *cobra.Command {
	w := &waiting{}
	reason := c.Flags().String("reason", "", "the reason, which is stored with the change")
	c.Args = atLeast(1, "KEY…")
	c.RunE = func(c *cobra.Command, args []string) error {
		return a.changing(c.Context(), f, w, goal, args, "/"+c.Name(), func(j chosen) any { return request(j.instances, *reason) })
	}
	w.add(c)
	return c
}

func (a *app) jobRestartCommand(f *schedulerFlags) *cobra.Command {
	c := &cobra.Command{Use: "restart KEY[/INSTANCES]…", Short: "Replace tasks by new ones, one after the other"}
	atOnce := c.Flags().Int("at-once", 1, "replace at most this many instances at a time")
	c.PreRunE = func(*cobra.Command, []string) error {
		if *atOnce < 1 {
			return misuse(fmt.Errorf("--at-once %d: it must be at least 1", *atOnce))
		}
		return nil
	}
	return a.ending(f, c, jobs.Settled, func(instances []int, reason string) any {
		return v1.Restart{Instances: instances, AtOnce: *atOnce, Reason: reason}
	})
}

func (a *app) jobKillCommand(f *schedulerFlags) *cobra.Command {
	c := &cobra.Command{Use: "kill KEY[/INSTANCES]…", Short: "End jobs, or some of their instances, until they are restarted",
		Long: "Kill ends jobs, or some of their instances. A job with a cron_schedule is not due any more,\nunless only instances of it are killed."}
	return a.ending(f, c, jobs.Gone, func(instances []int, reason string) any { return v1.Kill{Instances: instances, Reason: reason} })
}

func (a *app) jobDiffCommand(f *schedulerFlags) *cobra.Command {
	var bind []string
	var asJSON bool
	c := &cobra.Command{
		Use:   "diff FILE [KEY…]",
		Short: "Show how the jobs of a file differ from the scheduler's",
		Long:  `Diff prints a line for each difference. Exit status: 0 if there is none, 1 if there are.`,
		Args:  atLeast(1, "a FILE"),
		RunE: func(c *cobra.Command, args []string) error {
			entries, err := a.boundJobsOf(c.Context(), args[0], args[1:], bind)
			if err != nil {
				return err
			}
			s, err := a.client(f)
			if err != nil {
				return err
			}
			code := exitSuccess
			for _, e := range entries {
				var d v1.Diff
				if err := s.Do(c.Context(), "POST", client.At(keyOf(e.Job))+"/diff", fileOf(e), &d); err != nil {
					return answered(err)
				}
				if d.New || len(d.Lines) > 0 {
					code = exitFailed
				}
				if err := a.tellDiff(&d, asJSON); err != nil {
					return err
				}
			}
			return silent(code)
		},
	}
	c.Flags().StringArrayVar(&bind, "bind", nil, "`NAME=VALUE` of a template variable, as profile.size=3")
	jsonFlag(c, &asJSON)
	return c
}

func (a *app) tellDiff(d *v1.Diff, asJSON bool) error {
	switch {
	case asJSON:
		return a.json(d)
	case d.New:
		return a.print("job %s is not there yet\n", d.Job)
	case len(d.Lines) == 0:
		return a.print("job %s is the same\n", d.Job)
	}
	if err := a.print("job %s differs\n", d.Job); err != nil {
		return err
	}
	return each(d.Lines, func(line string) error { return a.print("  %s\n", line) })
}
