package taskcmd

import (
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/task"
)

// NewEvidenceCommand returns "dewar evidence".
func NewEvidenceCommand(deps Deps) *cobra.Command {
	opts := &actionOptions{Deps: deps}
	cmd := &cobra.Command{
		Use:   "evidence TASK PROCESS",
		Short: "Capture diagnostics from a hung process",
		Long: `Save the state of a running process: its threads and what they are blocked on, open
files, sockets, cgroups, recent health check results, the end of its logs, and the output
of the first capture command among its checks and the task's.

The process keeps running. Within three seconds, the command prints the evidence
directory and each process's wait channel.`,
		Example: "  dewar evidence web server",
		Args:    cmdutil.RangeArgs(2, 2, "TASK PROCESS"),
		RunE: func(cmd *cobra.Command, args []string) error {
			action := taskctl.Action{Command: "evidence", Process: args[1], Done: true}
			return opts.send(cmd.Context(), args[0], control.PathEvidence, control.Evidence{Process: args[1]}, action)
		},
	}
	cmdutil.AddJSONFlag(cmd, &opts.json)
	return cmd
}

// readWaitChannels returns the first table of procs.txt in an evidence directory, which shows
// the kernel function in which each process is waiting. It returns "" on error.
func readWaitChannels(dir task.Dir, evidenceDir string) string {
	const maxSize = 2 << 20
	data, _, err := safefile.Read(string(dir), filepath.Join(evidenceDir, "procs.txt"), maxSize)
	table, _, found := strings.Cut(string(data), "\n\n")
	if err != nil || !found {
		return ""
	}
	var b strings.Builder
	for line := range strings.Lines(table) {
		b.WriteString(text.Printable(strings.TrimRight(line, "\n")) + "\n")
	}
	return b.String()
}
