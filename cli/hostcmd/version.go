package hostcmd

import (
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// BuildInfo holds the values that the linker sets.
type BuildInfo struct {
	Version string // see release.Version
	Commit  string
	Date    string // of the commit
}

// versionOutput is the output of "dewar version --json".
type versionOutput struct {
	Version      string         `json:"version"`
	Commit       string         `json:"commit,omitempty"`
	Date         string         `json:"date,omitempty"`
	Go           string         `json:"go"`
	Platform     string         `json:"platform"` // such as linux/amd64
	Formats      formatVersions `json:"formats"`
	Dependencies []dependency   `json:"dependencies"`
}

// dependency is a module linked into this binary.
type dependency struct {
	Module  string `json:"module"`
	Version string `json:"version"`
}

// formatVersions lists the versions of the files and protocols that running tasks use. A Dewar
// that supports only older ones cannot take over those tasks, so the package scripts
// (packaging/scripts) compare them before installing.
type formatVersions struct {
	Task    int `json:"task"`
	Journal int `json:"journal"`
	Shim    int `json:"shim"`
}

// NewVersionCommand returns "dewar version".
func NewVersionCommand(streams *cmdio.IOStreams, build BuildInfo) *cobra.Command {
	var asJSON bool
	cmd := &cobra.Command{
		Use:     "version",
		Short:   "Print the version",
		Example: "  dewar version --json",
		Args:    cmdutil.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			if asJSON {
				return streams.PrintJSON(newVersionOutput(build))
			}
			return streams.Printf("dewar %s\n", build.Version)
		},
	}
	cmdutil.AddJSONFlag(cmd, &asJSON)
	return cmd
}

func newVersionOutput(build BuildInfo) versionOutput {
	out := versionOutput{
		Version:  build.Version,
		Commit:   build.Commit,
		Date:     build.Date,
		Go:       runtime.Version(),
		Platform: runtime.GOOS + "/" + runtime.GOARCH,
		Formats:  formatVersions{task.LaunchVersion, machine.JournalFormat, protocol.Version},
	}
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, dep := range info.Deps {
			out.Dependencies = append(out.Dependencies, dependency{dep.Path, dep.Version})
		}
	}
	return out
}
