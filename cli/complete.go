package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dewarhq/dewar/host/taskctl"
)

// addTaskCompletion adds shell completion for the TASK and PROCESS arguments in cmd's usage line.
func addTaskCompletion(cmd *cobra.Command, finder *taskctl.Finder) {
	if !strings.Contains(cmd.Use, "TASK") {
		return
	}
	directive := cobra.ShellCompDirectiveNoFileComp
	if strings.Contains(cmd.Use, "FILE") {
		directive = cobra.ShellCompDirectiveDefault
	}
	cmd.ValidArgsFunction = func(cmd *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
		switch {
		case len(args) == 1 && strings.Contains(cmd.Use, "PROCESS"):
			return completeProcesses(finder, args[0]), directive
		case len(args) == 0 || strings.Contains(cmd.Use, "TASK..."):
			return completeTasks(finder), directive
		}
		return nil, directive
	}
}

func completeTasks(finder *taskctl.Finder) []cobra.Completion {
	statuses, err := finder.Statuses("")
	if err != nil {
		return nil
	}
	var completions []cobra.Completion
	for _, s := range statuses {
		completions = append(completions, cobra.CompletionWithDesc(s.ID, string(s.State)))
		if s.Name != "" && s.Name != s.ID {
			completions = append(completions, s.Name)
		}
	}
	slices.Sort(completions)
	return slices.Compact(completions)
}

func completeProcesses(finder *taskctl.Finder, query string) []cobra.Completion {
	v, err := finder.View(query)
	if err != nil {
		return nil
	}
	var completions []cobra.Completion
	for _, p := range v.State.Processes {
		completions = append(completions, cobra.CompletionWithDesc(p.Name, string(p.State)))
	}
	return completions
}
