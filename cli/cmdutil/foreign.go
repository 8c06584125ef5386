package cmdutil

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

const (
	removeHint    = `use "dewar stop TASK" to stop a task and "dewar rm TASK" to remove it`
	deployHint    = `use "dewar job run FILE" for a cluster, or "dewar deploy FILE" for this host`
	impliedHint   = "it is not needed: the command always replaces the task atomically, in the background, and waits"
	removeJobHint = `use "dewar job stop KEY" and then "dewar job rm KEY"`
	activateHint  = `use "dewar cluster activate HOST"`
	countHint     = `use "dewar job scale KEY COUNT"`
	goBackHint    = `use "dewar start --replace ID" with an ID from "dewar history NAME" for this host, or "dewar job revert KEY" for a cluster`
)

// foreignCommands maps commands of similar tools, without the program name, to Dewar's equivalents.
var foreignCommands = map[string]string{
	"alloc":            `use "dewar job status KEY", "dewar job logs KEY" or "dewar job exec KEY/0 -- COMMAND"`,
	"apply":            deployHint,
	"cluster uncordon": activateHint,
	"cluster undrain":  activateHint,
	"delete":           removeHint,
	"deployment":       `use "dewar update status KEY", "dewar job promote KEY" or "dewar job rollback KEY"`,
	"down":             removeHint,
	"drain":            `use "dewar cluster drain HOST"`,
	"get":              `use "dewar job list" for jobs, or "dewar job status KEY" for their instances`,
	"job delete":       removeJobHint,
	"job describe":     `use "dewar job status KEY"`,
	"job init":         `use "dewar init --job"`,
	"job plan":         `use "dewar job run --dry-run FILE"`,
	"job validate":     `use "dewar validate FILE"`,
	"node":             `use "dewar cluster agents" to list hosts, or "dewar cluster drain HOST"`,
	"revert":           goBackHint,
	"rollback":         goBackHint,
	"up":               `use "dewar deploy FILE" to start or update a task`,
}

// foreignFlags is like foreignCommands, for the flags of one command.
var foreignFlags = map[string]string{
	"deploy --atomic":      impliedHint,
	"deploy --d":           impliedHint,
	"deploy --detach":      impliedHint,
	"deploy --replace":     impliedHint,
	"deploy --wait":        impliedHint,
	"job history --p":      `use "dewar job revisions --diff KEY"`,
	"job logs --stderr":    `it is not needed: lines from stderr are included, and marked with "!"`,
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

// singleDashHint returns what to use instead of a long flag with one dash, as nomad has them, or "".
// rest is the argument without its leading letters that are valid shorthands, such as the v of -var.
func singleDashHint(cmd *cobra.Command, rest string) string {
	rest, _, _ = strings.Cut(rest, "=")
	if len(rest) < 2 || cmd.Name() == "exec" { // there it may belong to the user's command
		return ""
	}
	for _, name := range []string{rest, "v" + rest} {
		if cmd.Flag(name) != nil {
			return "use --" + name
		}
		if hint := foreignFlagHint(cmd, name); hint != "" {
			return hint
		}
	}
	return ""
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
