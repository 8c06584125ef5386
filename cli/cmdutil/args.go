package cmdutil

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/task"
)

// MinArgs requires at least n arguments. expected describes them in the error.
func MinArgs(n int, expected string) cobra.PositionalArgs {
	return RangeArgs(n, -1, expected)
}

// NoArgs rejects any argument.
func NoArgs(cmd *cobra.Command, args []string) error { return RangeArgs(0, 0, "")(cmd, args) }

// RangeArgs requires minArgs to maxArgs arguments; a maxArgs of -1 means no limit.
// expected describes them in the error for too few.
//
// Inlining would give each command a copy of the closure.
//
//go:noinline
func RangeArgs(minArgs, maxArgs int, expected string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		name := strings.TrimPrefix(cmd.CommandPath(), "dewar ")
		switch {
		case len(args) < minArgs:
			return fmt.Errorf(`%s requires %s; see "dewar help %s"`, name, expected, name)
		case maxArgs >= 0 && len(args) > maxArgs:
			return fmt.Errorf(`unexpected argument %s; see "dewar help %s"`, task.Quote(args[maxArgs]), name)
		}
		return nil
	}
}

// RequireSubcommand makes cmd print its help when it has no arguments, and reject
// unknown subcommands with a suggestion. It returns cmd.
func RequireSubcommand(cmd *cobra.Command) *cobra.Command {
	cmd.Args = cobra.ArbitraryArgs
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return cmd.Help()
		}
		return unknownCommand(cmd, args[0])
	}
	cmd.SetFlagErrorFunc(func(failed *cobra.Command, err error) error {
		if failed == cmd && cmd.Flags().NArg() > 0 { // the flag may belong to the misspelled subcommand
			return unknownCommand(cmd, cmd.Flags().Arg(0))
		}
		if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
			if hint := cmp.Or(singleDashHint(failed, unknown.GetSpecifiedShortnames()), foreignFlagHint(failed, unknown.GetSpecifiedName())); hint != "" {
				return fmt.Errorf("%w; %s", err, hint)
			}
		}
		return err
	})
	return cmd
}

func unknownCommand(parent *cobra.Command, name string) error {
	if hint := foreignCommands[hintKey(parent, name)]; hint != "" {
		return cmdio.UsageError(fmt.Errorf("unknown command %q; %s", name, hint))
	}
	var names, candidates []string
	for _, sub := range parent.Commands() {
		if sub.Hidden || sub.IsAdditionalHelpTopicCommand() {
			continue
		}
		if slices.Contains(sub.SuggestFor, name) {
			return cmdio.UsageError(fmt.Errorf("unknown command %s for %q; use %q", task.Quote(name), parent.CommandPath(), sub.CommandPath()))
		}
		names = append(names, sub.Name())
		if len(sub.Name()) > 2 { // gc and rm are close to every short word
			candidates = append(candidates, sub.Name())
		}
	}
	err := fmt.Errorf("unknown command %s for %q", task.Quote(name), parent.CommandPath())
	switch nearest := task.Nearest(name, candidates); {
	case nearest != "":
		err = fmt.Errorf("%w; did you mean %q?", err, nearest)
	case parent.HasParent():
		err = fmt.Errorf("%w; available commands: %s", err, strings.Join(names, ", "))
	default:
		err = fmt.Errorf(`%w; see "dewar --help"`, err)
	}
	return cmdio.UsageError(err)
}

// OptionalArg returns args[i], or "" if there is no such argument.
func OptionalArg(args []string, i int) string {
	if i < len(args) {
		return args[i]
	}
	return ""
}

// AddJSONFlag adds --json to cmd.
func AddJSONFlag(cmd *cobra.Command, value *bool) {
	cmd.Flags().BoolVar(value, "json", false, "print JSON")
}
