package jobutil

import (
	"context"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/scheduler/client"
)

// completionTimeout limits how long an unreachable scheduler blocks the shell.
const completionTimeout = 5 * time.Second

// AddCompletions adds shell completion for the KEY and HOST arguments in the usage lines of the
// subcommands of group. It ignores a command that NewGroup did not set up.
func AddCompletions(group *cobra.Command, getenv func(string) string) {
	flags := group.PersistentFlags()
	if flags.Lookup("scheduler") == nil {
		return
	}
	complete := func(cmd *cobra.Command, args []string, prefix string) ([]cobra.Completion, cobra.ShellCompDirective) {
		conn := &Connection{
			IO: &cmdio.IOStreams{ErrOut: io.Discard}, Getenv: getenv,
			URLs: flags.Lookup("scheduler").Value.String(), TokenFile: flags.Lookup("token-file").Value.String(), CAFile: flags.Lookup("ca-file").Value.String(),
		}
		parameter := parameterAt(cmd.Use, len(args))
		directive := cobra.ShellCompDirectiveNoFileComp
		if strings.Contains(parameter, "FILE") {
			directive = cobra.ShellCompDirectiveDefault
		}
		return slices.DeleteFunc(conn.candidates(cmd.Context(), parameter, prefix), func(candidate string) bool {
			return !strings.HasPrefix(candidate, prefix) || slices.Contains(args, candidate) || text.Printable(candidate) != candidate
		}), directive
	}
	for _, cmd := range group.Commands() {
		if cmd.ValidArgsFunction == nil && (strings.Contains(cmd.Use, "KEY") || strings.Contains(cmd.Use, "HOST")) {
			cmd.ValidArgsFunction = complete
		}
	}
}

// parameterAt returns the parameters that the alternatives of a usage line have at a position.
func parameterAt(usage string, position int) string {
	_, synopsis, _ := strings.Cut(usage, " ")
	var found []string
	for alternative := range strings.SplitSeq(synopsis, " | ") {
		for i, parameter := range strings.Fields(alternative) {
			if i == position || i < position && strings.Contains(parameter, "...") {
				found = append(found, parameter)
			}
		}
	}
	return strings.Join(found, " ")
}

// candidates returns the sorted values of a parameter. Errors cannot be shown during completion,
// so they only leave the result empty.
func (conn *Connection) candidates(ctx context.Context, parameter, prefix string) []string {
	c, err := conn.Client()
	if err != nil {
		return nil
	}
	c.RetryTimeout = time.Nanosecond // try each node once
	ctx, cancel := context.WithTimeout(ctx, completionTimeout)
	defer cancel()
	var values []string
	switch {
	case strings.Contains(parameter, "KEY"):
		values = keyCandidates(ctx, c, prefix != "")
	case strings.Contains(parameter, "HOST"):
		values = hostCandidates(ctx, c)
	}
	slices.Sort(values)
	return slices.Compact(values)
}

// keyCandidates returns the keys of all jobs and, optionally, their unique short names.
func keyCandidates(ctx context.Context, c *client.Client, withShortNames bool) []string {
	jobs, _ := c.ListJobs(ctx, "")
	values := keysOf(jobs)
	if !withShortNames {
		return values
	}
	uses := map[string]int{}
	for _, key := range values {
		for _, name := range shortNames(key) {
			uses[name]++
		}
	}
	for name, n := range uses {
		if n == 1 {
			values = append(values, name)
		}
	}
	return values
}

func hostCandidates(ctx context.Context, c *client.Client) []string {
	agents, _ := c.ListAgents(ctx)
	drains, _ := c.ListDrains(ctx)
	var hosts []string
	for _, agent := range agents {
		hosts = append(hosts, agent.Host)
	}
	for _, drain := range drains {
		hosts = append(hosts, drain.Host)
	}
	return hosts
}
