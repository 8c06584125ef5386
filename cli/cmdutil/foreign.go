package cmdutil

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

const (
	removeHint    = `use "dewar stop TASK" to stop a task and "dewar rm TASK" to remove it`
	deployHint    = `use "dewar job run FILE" for a cluster, or "dewar run FILE" for this host`
	removeJobHint = `use "dewar job stop KEY" and then "dewar job rm KEY"`
	activateHint  = `use "dewar cluster activate HOST"`
	countHint     = `use "dewar job scale KEY COUNT"`
)

// foreignCommands maps commands of similar tools, without the program name, to Dewar's equivalents.
var foreignCommands = map[string]string{
	"apply":            deployHint,
	"cluster uncordon": activateHint,
	"cluster undrain":  activateHint,
	"delete":           removeHint,
	"deploy":           deployHint,
	"down":             removeHint,
	"drain":            `use "dewar cluster drain HOST"`,
	"get":              `use "dewar job list" for jobs, or "dewar job status KEY" for their instances`,
	"job delete":       removeJobHint,
	"job describe":     `use "dewar job status KEY"`,
	"job init":         `use "dewar init --job"`,
	"job plan":         `use "dewar job run --dry-run FILE"`,
	"job validate":     `use "dewar validate FILE"`,
	"node":             `use "dewar cluster agents" to list hosts, or "dewar cluster drain HOST"`,
	"up":               `use "dewar run --detach FILE" to start a task, adding --replace if it is already running`,
}

// foreignFlags is like foreignCommands, for the flags of one command.
var foreignFlags = map[string]string{
	"job run --detach":     `use "dewar job update FILE", which does not wait`,
	"job run --prune":      `use "dewar job stop KEY" for each job that has left the file`,
	"job run --wait":       "it is not needed: the command always waits",
	"job scale --count":    countHint,
	"job scale --replicas": countHint,
	"job stop --purge":     removeJobHint,
}

// hintKey returns the key of a command followed by a word in foreignCommands or foreignFlags.
func hintKey(cmd *cobra.Command, word string) string {
	return strings.TrimPrefix(cmd.CommandPath()+" "+word, "dewar ")
}

// foreignFlagHint returns what to use instead of a flag of docker, kubectl or nomad, or "".
func foreignFlagHint(cmd *cobra.Command, name string) string {
	switch {
	case name == "tail" && cmd.Flag("lines") != nil:
		return "use -n N for the last N lines"
	case (name == "o" || name == "output" || name == "format") && cmd.Flag("json") != nil:
		return "use --json for JSON"
	case slices.Contains([]string{"i", "t", "interactive", "tty", "stdin"}, name) && cmd.Name() == "exec":
		return "it is not needed: the command always gets stdin, and a terminal if you have one"
	case (name == "f" || name == "file" || name == "filename") && strings.HasPrefix(cmd.Use, cmd.Name()+" FILE"):
		return "specify the file without a flag"
	case (name == "var" || name == "set") && cmd.Flag("bind") != nil:
		return "use --bind NAME=VALUE"
	case (name == "var-file" || name == "values") && cmd.Flag("bind-file") != nil:
		return "use --bind-file FILE"
	case cmd.Name() == "exec" && cmd.Flags().NArg() > 1:
		return "put -- before the command"
	}
	return foreignFlags[hintKey(cmd, "--"+name)]
}
