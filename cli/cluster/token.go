package cluster

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
)

type tokenOptions struct {
	streams    *cmdio.IOStreams
	name, role string
	jobRoles   []string // nil without --roles
	json       bool
}

// tokenOutput is what "dewar cluster token --json" prints.
type tokenOutput struct {
	Token string `json:"token"`
	Line  string `json:"line"` // to be added to the scheduler's token file
}

func newTokenCommand(streams *cmdio.IOStreams) *cobra.Command {
	opts := &tokenOptions{streams: streams}
	cmd := &cobra.Command{
		Use:   "token NAME read|deploy|admin",
		Short: "Generate an API token and an entry for the scheduler's token file",
		Example: `  dewar cluster token alice admin
  dewar cluster token ci deploy --roles www,api`,
		Args: cmdutil.RangeArgs(2, 2, "a NAME and a role (read, deploy or admin)"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("roles") && len(opts.jobRoles) == 0 {
				return jobutil.UsageErrorf("--roles must not be empty (example: --roles www,api)")
			}
			opts.name, opts.role = args[0], args[1]
			return runToken(opts)
		},
	}
	cmd.Flags().StringSliceVar(&opts.jobRoles, "roles", nil, "limit a deploy token to the jobs of these comma-separated `ROLES`")
	cmdutil.AddJSONFlag(cmd, &opts.json)
	return cmd
}

func runToken(opts *tokenOptions) error {
	if !slices.Contains([]string{v1.RoleRead, v1.RoleDeploy, v1.RoleAdmin}, opts.role) {
		return jobutil.UsageErrorf("invalid role %s: expected read, deploy or admin", task.Quote(opts.role))
	}
	if name := opts.name; name == "" || text.Printable(name) != name || strings.ContainsFunc(name, unicode.IsSpace) || strings.Contains(name, "#") {
		return jobutil.UsageErrorf("invalid token name %s: must not be empty or contain spaces, control characters or #", task.Quote(name))
	}
	token, line, err := newToken(opts)
	if err != nil {
		return jobutil.UsageErrorf("%v", err)
	}
	if opts.json {
		return opts.streams.PrintJSON(tokenOutput{token, line})
	}
	opts.streams.Logf("token for %s (use it with --token-file or DEWAR_TOKEN): %s", opts.name, token)
	opts.streams.Logf("add this line to the scheduler's token file:")
	return opts.streams.Printf("%s\n", line)
}

func newToken(opts *tokenOptions) (token, line string, err error) {
	switch {
	case len(opts.jobRoles) == 0:
		token, line = client.NewToken(opts.name, opts.role)
		return token, line, nil
	case opts.role != v1.RoleDeploy:
		return "", "", fmt.Errorf("--roles applies only to deploy tokens, not to %s tokens", opts.role)
	}
	return client.NewLimitedToken(opts.name, opts.jobRoles)
}
