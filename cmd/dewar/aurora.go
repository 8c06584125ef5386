package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/internal/cli/aurora"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/file"
)

// formerly runs a command line of aurora or thermos, and returns the exit status that these
// have.
func (a *app) formerly(ctx context.Context, program string, args []string) int {
	c, err := aurora.Translate(program, args)
	if err == nil && c.Cluster != "" {
		var address string
		env := a.env
		address, err = aurora.Scheduler(c.Cluster, env)
		a.env = func(name string) string {
			if name == "DEWAR_SCHEDULER" {
				return cmp.Or(address, env(name))
			}
			return env(name)
		}
	}
	if err != nil {
		fmt.Fprintf(a.err, "%s: %v\n", program, err)
		return formerStatus(program, misuse(err))
	}
	if c.Help != "" {
		return formerStatus(program, a.print("%s\n", c.Help))
	}
	a.former = c
	if err = a.main(ctx, program, c.Args); err == nil && c.Then != nil {
		err = a.main(ctx, program, c.Then)
	}
	return formerStatus(program, err)
}

// formerStatus returns the exit status that aurora or thermos has for an error. Aurora's are
// listed in its client's source.
func formerStatus(program string, err error) int {
	_, wrong := errors.AsType[file.Errors](err)
	refused, _ := errors.AsType[*client.Refused](err)
	switch {
	case err == nil:
		return exitSuccess
	case program == "thermos":
		return 1
	case wrong:
		return 3 // an invalid configuration
	case errors.Is(err, aurora.ErrNoVerb):
		return 5 // an invalid command
	case refused != nil && (refused.Code == 401 || refused.Code == 403):
		return 30 // no authorisation
	case refused != nil:
		return 10 // the scheduler has refused it
	case errors.Is(err, aurora.ErrNoLeader), exitCode(err) == exitSystem:
		return 7 // the network
	case exitCode(err) == exitMisuse:
		return 6 // an invalid parameter
	}
	return 4 // the command has failed
}

// formerCommand has the verbs of aurora and thermos that no command of dewar equals. It exists
// only under these names, and package aurora has checked its arguments.
func (a *app) formerCommand() *cobra.Command {
	return a.group("former", "", "", func(f *schedulerFlags) []*cobra.Command {
		return slices.Concat(a.formerChanges(f), a.formerQueries(f), []*cobra.Command{
			a.matching("status-matching", a.statusCommand(), ""), a.matching("kill-matching", a.killCommand(), "active"),
		})
	})
}

// matching lets a command take regular expressions for the beginnings of task ids, as thermos
// does. only is as for statuses; empty: as the flag says.
func (a *app) matching(name string, c *cobra.Command, only string) *cobra.Command {
	run := c.RunE
	c.Use = name
	c.RunE = func(c *cobra.Command, args []string) error {
		if only == "" {
			only = c.Flag("only").Value.String()
		}
		all, err := a.statuses(only)
		if err != nil {
			return err
		}
		var ids []string
		for _, arg := range args {
			pattern, err := regexp.Compile("^(?:" + arg + ")")
			if err != nil {
				return fmt.Errorf("%s is no regular expression: %w", task.Quote(arg), err)
			}
			for _, s := range all {
				if pattern.MatchString(s.ID) && !slices.Contains(ids, s.ID) {
					ids = append(ids, s.ID)
				}
			}
		}
		if len(all) == 0 || len(args) > 0 && len(ids) == 0 {
			return errors.New("there are no such tasks")
		}
		return run(c, ids)
	}
	return c
}

// formerJob is the job that a verb of aurora names.
type formerJob struct {
	*app
	chosen
	scheduler *client.Client
	args      []string // those after the key
}

// formerVerb returns a command that calls do for each job that its first argument names.
func (a *app) formerVerb(f *schedulerFlags, name string, do func(context.Context, formerJob) error) *cobra.Command {
	return &cobra.Command{Use: name, RunE: func(c *cobra.Command, args []string) error {
		return a.each(c.Context(), f, args[:1], func(s *client.Client, j chosen) error {
			return do(c.Context(), formerJob{a, j, s, args[1:]})
		})
	}}
}

func (j formerJob) get(ctx context.Context, path string, answer any) error {
	return j.scheduler.Do(ctx, "GET", client.At(j.key)+path, nil, answer)
}

func (j formerJob) post(ctx context.Context, path string, body any) error {
	return j.change(ctx, j.scheduler, client.At(j.key)+path, body, false)
}
