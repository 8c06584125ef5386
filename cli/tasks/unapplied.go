package tasks

import (
	"slices"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/taskdir"
)

// WarnNotApplied prints a warning for each requested setting of a task that does not take effect,
// unless it is in known. It returns known with those settings added.
func WarnNotApplied(streams *cmdutil.IOStreams, v *taskdir.View, known []string) []string {
	for _, setting := range v.Cgroups.NotApplied() {
		if !slices.Contains(known, setting) {
			streams.Logf("warning: not applied: %s", text.Printable(setting))
			known = append(known, setting)
		}
	}
	return known
}
