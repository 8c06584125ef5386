package aurora

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/task"
)

// dewarCommand is the single-host dewar command that implements a verb of thermos.
type dewarCommand struct {
	program         *program
	flags           []string
	root, mesosRoot string
}

func (p *program) addThermosVerbs() {
	c := &dewarCommand{program: p}
	c.addRunFlags(c.addVerb("run FILE", c.forward("run")))

	flags := c.addVerb("simplerun COMMAND+", c.forward("simplerun"))
	c.addRunFlags(flags)
	c.forwardValue(flags, "name", "", "--task")

	var filter string
	flags = c.addVerb("status REGEX*", func(ctx context.Context, args arguments) error {
		return c.runOnMatches(ctx, "status", filter, args.rest, "--only="+filter, "--thermos")
	})
	flags.StringVar(&filter, "only", "", "")

	flags = c.addVerb("inspect FILE", c.forward("inspect"))
	c.addBindingFlags(flags)
	flags.StringP("port", "P", "", "") // ignored

	c.addVerb("kill REGEX+", func(ctx context.Context, args arguments) error {
		return c.runOnMatches(ctx, "kill", taskctl.FilterActive, args.rest, "--now")
	})
	c.addVerb("read TASK", c.forward("read"))
	c.forwardSwitch(c.addVerb("tail TASK PROCESS?", c.forward("tail", "--follow")), "stderr", "--stderr")
}

// addVerb adds a verb with the options that every verb of thermos accepts.
func (c *dewarCommand) addVerb(use string, run runFunc) *pflag.FlagSet {
	flags := c.program.addVerb(c.program.root, use, run)
	flags.StringVar(&c.root, "root", "", "")
	flags.StringVar(&c.mesosRoot, "mesos-root", "", "")
	flags.BoolVar(&c.program.loader.Files.AuroraJSON, "json", false, "")
	ignoreSwitches(flags, "simple")
	ignoreValues(flags, "verbosity")
	return flags
}

func (c *dewarCommand) addBindingFlags(flags *pflag.FlagSet) {
	c.forwardValue(flags, "environment", "E", "--bind")
	c.forwardValue(flags, "task", "", "--task")
}

func (c *dewarCommand) addRunFlags(flags *pflag.FlagSet) {
	c.addBindingFlags(flags)
	c.forwardValue(flags, "user", "", "--user")
	c.forwardValue(flags, "task_id", "", "--task-id")
	c.forwardSwitch(flags, "daemon", "--detach")
	flags.FuncP("port", "P", "", func(value string) error {
		c.flags = append(c.flags, "--port", strings.Replace(value, ":", "=", 1))
		return nil
	})
	flags.Func("sandbox", "", unsupported("the sandbox is always in the task's directory under --root"))
	flags.BoolFunc("enable_chroot", "", unsupported("set isolation in the task file instead"))
}

// forwardValue defines a flag whose value is passed to dewarFlag.
func (c *dewarCommand) forwardValue(flags *pflag.FlagSet, name, shorthand, dewarFlag string) {
	flags.FuncP(name, shorthand, "", func(value string) error {
		c.flags = append(c.flags, dewarFlag, value)
		return nil
	})
}

// forwardSwitch defines a flag without a value that sets dewarFlag.
func (c *dewarCommand) forwardSwitch(flags *pflag.FlagSet, name, dewarFlag string) {
	flags.BoolFunc(name, "", func(string) error {
		c.flags = append(c.flags, dewarFlag)
		return nil
	})
}

// forward returns a verb that passes its arguments to a dewar command.
func (c *dewarCommand) forward(name string, flags ...string) runFunc {
	return func(ctx context.Context, args arguments) error { return c.run(ctx, name, flags, args.rest) }
}

func (c *dewarCommand) run(ctx context.Context, name string, flags, args []string) error {
	line := slices.Concat([]string{name, "--root=" + c.root, "--mesos-root=" + c.mesosRoot}, flags, c.flags, []string{"--"}, args)
	return c.program.RunDewar(ctx, line, c.program.loader.Files.AuroraJSON)
}

// runOnMatches runs a dewar command on the tasks that pass filter and whose IDs start with a match
// of one of the regular expressions.
func (c *dewarCommand) runOnMatches(ctx context.Context, name, filter string, expressions []string, flags ...string) error {
	finder := &taskctl.Finder{Root: c.root, MesosRoot: c.mesosRoot, Getenv: c.program.Getenv}
	all, err := finder.Statuses(filter)
	if err != nil {
		return err
	}
	var ids []string
	for _, expression := range expressions {
		pattern, err := regexp.Compile("^(?:" + expression + ")")
		if err != nil {
			return fmt.Errorf("invalid regular expression %s: %w", task.Quote(expression), err)
		}
		for _, s := range all {
			if pattern.MatchString(s.ID) && !slices.Contains(ids, s.ID) {
				ids = append(ids, s.ID)
			}
		}
	}
	if len(all) == 0 || len(expressions) > 0 && len(ids) == 0 {
		return errors.New("no matching tasks found")
	}
	return c.run(ctx, name, flags, ids)
}
