package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
)

// remote holds the flags of commands that use ssh to reach a task's host.
type remote struct {
	user    string
	config  string // ssh's configuration file; "": the default
	options string // further ones of ssh or scp
	dry     bool
}

func (a *app) taskCommand() *cobra.Command {
	return a.group("task", "Open shells and run commands in the sandboxes of a cluster's tasks", longJob, func(f *schedulerFlags) []*cobra.Command {
		return []*cobra.Command{a.taskSSHCommand(f), a.taskRunCommand(f), a.taskSCPCommand(f)}
	})
}

func (r *remote) add(c *cobra.Command) {
	c.Flags().StringVar(&r.user, "user", "", "the user to log in as; default: the task's user")
	c.Flags().StringVarP(&r.config, "ssh-config", "F", "", "ssh's configuration `file`; default: the user's")
	c.Flags().StringVar(&r.options, "ssh-options", "", "further `options` of ssh or scp, separated by spaces")
	c.Flags().BoolVarP(&r.dry, "dry-run", "n", false, "only print the command")
}

func (a *app) taskSSHCommand(f *schedulerFlags) *cobra.Command {
	r := &remote{}
	var tunnels []string
	var command string
	c := &cobra.Command{
		Use:   "ssh KEY/INSTANCE",
		Short: "Open a shell in the sandbox of an instance",
		Args:  between(1, 1, "a KEY/INSTANCE"),
		RunE: func(c *cobra.Command, args []string) error {
			placed := a.placedOne
			if a.former != nil {
				placed = a.placedAny
			}
			t, err := placed(c.Context(), f, args[0])
			if err != nil {
				return err
			}
			ssh := []string{"ssh", "-t"}
			for _, tunnel := range tunnels {
				local, name, _ := strings.Cut(tunnel, ":")
				if t.Ports[name] == 0 {
					return misuse(fmt.Errorf("the tunnel %s leads to no port of %s: write PORT:NAME, with a name from dewar job status", task.Quote(tunnel), args[0]))
				}
				ssh = append(ssh, "-L", fmt.Sprintf("%s:%s:%d", local, t.Host, t.Ports[name]))
			}
			then := ` && exec "${SHELL:-/bin/sh}" -l`
			if command != "" {
				then = " || exit; " + a.commandFor(t, command)
			}
			return a.execute(c.Context(), r, append(ssh, "--", r.host(t), "cd "+quoted(t.Directory)+then)...)
		},
	}
	c.Flags().StringArrayVarP(&tunnels, "tunnel", "L", nil, "`PORT:NAME`: let a port here lead to a named port of the task")
	c.Flags().StringVarP(&command, "command", "c", "", "run this instead of a shell")
	r.add(c)
	return c
}

func (a *app) taskRunCommand(f *schedulerFlags) *cobra.Command {
	r := &remote{}
	c := &cobra.Command{
		Use:   "run KEY[/INSTANCES] COMMAND…",
		Short: "Run a shell command in the sandboxes of instances, one after the other",
		Args:  atLeast(2, "a KEY and a COMMAND"),
		RunE: func(c *cobra.Command, args []string) error {
			found, err := a.placed(c.Context(), f, args[0])
			if err != nil {
				return err
			}
			command := args[1:]
			if command[0] == "--" && len(command) > 1 {
				command = command[1:]
			}
			var errs []error
			for i := range found {
				t := &found[i]
				if len(found) > 1 && !r.dry {
					a.note("%s/%d on %s:", t.Job, t.Instance, t.Host)
				}
				errs = append(errs, a.execute(c.Context(), r, "ssh", "--", r.host(t), "cd "+quoted(t.Directory)+" || exit; "+a.commandFor(t, strings.Join(command, " "))))
			}
			return errors.Join(errs...)
		},
	}
	c.Flags().SetInterspersed(false) // flags after the command belong to it
	r.add(c)
	return c
}

func (a *app) taskSCPCommand(f *schedulerFlags) *cobra.Command {
	r := &remote{}
	c := &cobra.Command{
		Use:   "scp FROM… TO",
		Short: "Copy files from or to the sandbox of an instance, as KEY/INSTANCE:PATH",
		Args:  atLeast(2, "FROM… and TO"),
		RunE: func(c *cobra.Command, args []string) error {
			command := []string{"scp", "-r", "--"}
			for _, arg := range args {
				key, file, remote := strings.Cut(arg, ":")
				if !remote {
					command = append(command, arg)
					continue
				}
				t, err := a.placedOne(c.Context(), f, key)
				if err != nil {
					return err
				}
				if !path.IsAbs(file) {
					file = path.Join(t.Directory, file)
				}
				command = append(command, r.host(t)+":"+file)
			}
			return a.execute(c.Context(), r, command...)
		},
	}
	r.add(c)
	return c
}

// commandFor binds the templates that aurora binds in a command.
func (a *app) commandFor(t *v1.Task, command string) string {
	if a.former != nil {
		launch := task.Launch{ID: t.ID, Instance: t.Instance, Hostname: t.Host, Ports: t.Ports}
		command, _ = launch.All().Expand(command) // others are the command's own text
	}
	return command
}

// host returns the destination for ssh. A job may have a user whose name looks like an
// option, so it must follow --.
func (r *remote) host(t *v1.Task) string { return cmp.Or(r.user, t.User, "root") + "@" + t.Host }

// placed returns the latest task of each named instance that has, or had, a host.
func (a *app) placed(ctx context.Context, f *schedulerFlags, arg string) ([]v1.Task, error) {
	var found []v1.Task
	err := a.each(ctx, f, []string{arg}, func(s *client.Client, j chosen) error {
		var status v1.JobStatus
		if err := s.Do(ctx, "GET", client.At(j.key), nil, &status); err != nil {
			return err
		}
		named, err := j.among(status.Each)
		for _, i := range named {
			if t := i.Task; t != nil && t.Host != "" {
				found = append(found, *t)
			}
		}
		return err
	})
	switch {
	case err != nil:
		return nil, err
	case len(found) == 0:
		return nil, held(fmt.Errorf("%s is on no host; dewar job why says why", arg))
	case found[0].Directory == "":
		return nil, errors.New("the scheduler does not know where its tasks have their sandboxes")
	}
	return found, nil
}

// placedOne is placed for commands that need exactly one instance.
func (a *app) placedOne(ctx context.Context, f *schedulerFlags, arg string) (*v1.Task, error) {
	found, err := a.placed(ctx, f, arg)
	if err != nil {
		return nil, err
	}
	if len(found) != 1 {
		return nil, misuse(fmt.Errorf("%s are %d instances: say which, as %s/%d", arg, len(found), found[0].Job, found[0].Instance))
	}
	return &found[0], nil
}

// execute runs a command with this program's streams and returns its exit status. With
// --dry-run it only prints the command.
func (a *app) execute(ctx context.Context, r *remote, command ...string) error {
	command = slices.Insert(command, 1, strings.Fields(r.options)...)
	if r.config != "" {
		command = slices.Insert(command, 1, "-F", r.config)
	}
	if r.dry {
		return a.print("%s\n", commandLine(command))
	}
	c := exec.CommandContext(ctx, command[0], command[1:]...)
	c.Stdin, c.Stdout, c.Stderr = a.in, a.out, a.err
	err := c.Run()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() >= 0 {
		return silent(exit.ExitCode())
	}
	if errors.Is(err, exec.ErrNotFound) {
		return fmt.Errorf("find %s: it is not in %s", task.Quote(command[0]), os.Getenv("PATH"))
	}
	return err
}

// commandLine returns a command as it is typed into a shell.
func commandLine(command []string) string {
	words := make([]string, len(command))
	for i, w := range command {
		words[i] = quoted(w)
	}
	return strings.Join(words, " ")
}

// quoted quotes a word for a shell.
func quoted(word string) string {
	if word != "" && strings.Trim(word, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./:@%+=,") == "" {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
