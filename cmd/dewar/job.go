package main

import (
	"encoding/json"
	"fmt"
	"net/url"
	"os/exec"
	"time"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/internal/cli/jobs"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
)

const longJob = `Jobs are what a scheduler keeps running on a cluster. KEY is ROLE/ENVIRONMENT/NAME,
as www/prod/web. Each part may contain the wildcards * and ?, and the cluster's name
may come first. KEY/0,3-5 are some of the job's instances.`

func (a *app) jobCommand() *cobra.Command {
	return a.group("job", "Create, change and explain jobs of a cluster", longJob, func(f *schedulerFlags) []*cobra.Command {
		return []*cobra.Command{
			a.jobCreateCommand(f), a.jobUpdateCommand(f), a.jobListCommand(f), a.jobStatusCommand(f), a.jobScaleCommand(f), a.jobRestartCommand(f), a.jobKillCommand(f),
			a.jobHistoryCommand(f), a.jobWhyCommand(f), a.jobDiffCommand(f), a.jobInspectCommand(f), a.jobOpenCommand(f), a.jobImportCommand(f),
		}
	})
}

func (a *app) jobListCommand(f *schedulerFlags) *cobra.Command {
	var asJSON bool
	c := &cobra.Command{
		Use:   "list [KEY]",
		Short: "List jobs",
		Args:  between(0, 1, "at most one KEY"),
		RunE: func(c *cobra.Command, args []string) error {
			s, err := a.client(f)
			if err != nil {
				return err
			}
			path := "/v1/jobs"
			if len(args) == 1 {
				j, err := parseJob(args[0])
				if err != nil {
					return err
				}
				path += "?job=" + url.QueryEscape(j.pattern)
			}
			var list v1.Jobs
			if err := s.Do(c.Context(), "GET", path, nil, &list); err != nil {
				return answered(err)
			}
			if asJSON {
				return each(list.Jobs, func(j v1.Job) error { return a.json(j) })
			}
			if len(list.Jobs) == 0 {
				a.note("there are no such jobs")
				return nil
			}
			return a.print("%s", jobs.List(list.Jobs, time.Now()))
		},
	}
	jsonFlag(c, &asJSON)
	return c
}

// each calls do for every item until one fails.
func each[T any](list []T, do func(T) error) error {
	for _, v := range list {
		if err := do(v); err != nil {
			return err
		}
	}
	return nil
}

// queryCommand returns a command that prints the responses for each named job. paths returns
// the paths below that of the job; only removes from a response what was not asked
// for.
func queryCommand[T any](a *app, f *schedulerFlags, c *cobra.Command, paths func(chosen) []string, only func(chosen, *T) error, text func(*T) string) *cobra.Command {
	var asJSON bool
	c.Args = atLeast(1, "KEY…")
	c.RunE = func(c *cobra.Command, args []string) error {
		between := ""
		return a.each(c.Context(), f, args, func(s *client.Client, j chosen) error {
			return each(paths(j), func(path string) error {
				var answer T
				if err := s.Do(c.Context(), "GET", client.At(j.key)+path, nil, &answer); err != nil {
					return err
				}
				if err := only(j, &answer); err != nil {
					return err
				}
				if asJSON {
					return a.json(answer)
				}
				defer func() { between = "\n" }()
				return a.print("%s%s", between, text(&answer))
			})
		})
	}
	jsonFlag(c, &asJSON)
	return c
}

func (a *app) jobStatusCommand(f *schedulerFlags) *cobra.Command {
	return queryCommand(a, f, &cobra.Command{Use: "status KEY[/INSTANCES]…", Short: "Show the state of jobs and their instances"},
		func(chosen) []string { return []string{""} }, func(of chosen, j *v1.JobStatus) (err error) {
			j.Each, err = of.among(j.Each)
			return err
		}, func(j *v1.JobStatus) string { return jobs.Status(j, time.Now()) })
}

// whole keeps the whole response.
func whole[T any](chosen, *T) error { return nil }

// instancesAt returns a path for each instance that the KEY names, or the path for all
// instances if it names none.
func instancesAt(path string) func(chosen) []string {
	return func(j chosen) (all []string) {
		for _, i := range j.instances {
			all = append(all, fmt.Sprintf("%s?instance=%d", path, i))
		}
		if len(all) == 0 {
			all = []string{path}
		}
		return all
	}
}

func (a *app) jobHistoryCommand(f *schedulerFlags) *cobra.Command {
	return queryCommand(a, f, &cobra.Command{Use: "history KEY[/INSTANCE]…", Short: "Show the history of a job's instances, the newest task first"},
		instancesAt("/history"), whole, func(t *v1.Tasks) string { return jobs.History(t.Tasks) })
}

func (a *app) jobWhyCommand(f *schedulerFlags) *cobra.Command {
	return queryCommand(a, f, &cobra.Command{
		Use:   "why KEY[/INSTANCE]…",
		Short: "Explain why instances do not run, or the state of one",
		Long: `Why explains for a waiting instance why none of the agents that have made offers in the
last ten minutes fits, and for an instance that has ended the chain of causes.`,
	}, instancesAt("/why"), whole, jobs.Why)
}

func (a *app) jobInspectCommand(f *schedulerFlags) *cobra.Command {
	var bind []string
	var asJSON bool
	c := &cobra.Command{
		Use:   "inspect FILE [KEY…] | KEY…",
		Short: "Show jobs with every default filled in: of a file, or as they are to run",
		Args:  atLeast(1, "a FILE or a KEY"),
		RunE: func(c *cobra.Command, args []string) error {
			show := func(v any) error {
				if asJSON {
					return a.json(v)
				}
				return a.yaml(v)
			}
			if isFile(args[0]) {
				entries, err := a.jobsOf(args[0], args[1:], bind)
				if err != nil {
					return err
				}
				return show(fileOf(entries...))
			}
			return a.each(c.Context(), f, args, func(s *client.Client, j chosen) error {
				var file json.RawMessage
				if err := s.Do(c.Context(), "GET", client.At(j.key)+"/config", nil, &file); err != nil {
					return err
				}
				return show(file)
			})
		},
	}
	c.Flags().StringArrayVar(&bind, "bind", nil, "`NAME=VALUE` of a template variable, as profile.size=3")
	jsonFlag(c, &asJSON)
	return c
}

func (a *app) jobOpenCommand(f *schedulerFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "open FILE|KEY",
		Short: "Show jobs in a browser, as status does, or print their addresses",
		Args:  between(1, 1, "a FILE or a KEY"),
		RunE: func(c *cobra.Command, args []string) error {
			if isFile(args[0]) {
				entries, err := a.jobsOf(args[0], nil, nil)
				if err != nil {
					return err
				}
				args = nil
				for _, e := range entries {
					args = append(args, keyOf(e.Job))
				}
			}
			return a.each(c.Context(), f, args, func(s *client.Client, j chosen) error {
				address := s.URLs[0] + client.At(j.key)
				if opener := a.opener(); opener != "" {
					return exec.CommandContext(c.Context(), opener, address).Run()
				}
				return a.print("%s\n", address)
			})
		},
	}
}
