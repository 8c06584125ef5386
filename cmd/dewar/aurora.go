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
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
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
		return a.formerStatus(program, misuse(err))
	}
	if c.Help != "" {
		return a.formerStatus(program, a.print("%s\n", c.Help))
	}
	a.former = c
	if err = a.main(ctx, program, c.Args); err == nil && c.Then != nil {
		err = a.main(ctx, program, c.Then)
	}
	return a.formerStatus(program, err)
}

// wrongFile marks an error of the file that a command reads its jobs from.
type wrongFile struct{ error }

func (w wrongFile) Unwrap() error { return w.error }

// errUnfinished is in the error for an update that has neither rolled forward nor back.
var errUnfinished = errors.New("each instance stays as it is")

// formerStatus returns the exit status that aurora or thermos has for an error. Aurora's are
// listed in its client's source.
func (a *app) formerStatus(program string, err error) int {
	_, wrong := errors.AsType[wrongFile](err)
	exit, _ := errors.AsType[*exitError](err)
	refused, _ := errors.AsType[*client.Refused](err)
	switch {
	case err == nil:
		return exitSuccess
	case program == "thermos":
		return 1
	case exit != nil && exit.err == nil:
		return exit.code // of ssh or scp
	case wrong, errors.Is(err, aurora.ErrNoCluster):
		return 3 // an invalid configuration
	case errors.Is(err, aurora.ErrNoVerb):
		return 5 // an invalid command
	case refused != nil && (refused.Code == 401 || refused.Code == 403):
		return 30 // no authorisation
	case refused != nil:
		return cmp.Or(a.former.Refused, 10) // the scheduler has refused it
	case errors.Is(err, errUnfinished):
		return 20 // Aurora calls it unknown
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

// placedAny is placedOne for aurora task ssh, which takes any instance that runs if none is named.
func (a *app) placedAny(ctx context.Context, f *schedulerFlags, arg string) (*v1.Task, error) {
	found, err := a.placed(ctx, f, arg)
	if err != nil {
		return nil, err
	}
	return &found[max(0, slices.IndexFunc(found, func(t v1.Task) bool { return t.Status == "RUNNING" }))], nil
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
