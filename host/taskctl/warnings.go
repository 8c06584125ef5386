package taskctl

import (
	"slices"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/taskview"
)

// Warn prints a warning for each requested setting of a task that does not take effect, and one about
// the owner of its storage, unless they are in known. It returns known with those warnings added.
func Warn(streams *cmdio.IOStreams, v *taskdir.View, known []string) []string {
	warnings := []string{sandbox.StorageWarning(v.Dir, v.Launch)}
	for _, setting := range v.Cgroups.NotApplied() {
		warnings = append(warnings, "not applied: "+setting)
	}
	return printNewWarnings(streams, warnings, known)
}

// WarnAboutRedirects is like Warn for the checks that pass only through a redirect.
func WarnAboutRedirects(streams *cmdio.IOStreams, v *taskdir.View, known []string) []string {
	var warnings []string
	for _, r := range taskview.Redirects(v) {
		warnings = append(warnings, r.String())
	}
	return printNewWarnings(streams, warnings, known)
}

// WarnAboutOOMKills prints a warning for each process that has lost a child to the OOM killer, unless
// its name is in known. It returns known with those names added.
func WarnAboutOOMKills(streams *cmdio.IOStreams, v *taskdir.View, known []string) []string {
	for _, kill := range taskview.ChildKills(v) {
		if !slices.Contains(known, kill.Process) {
			streams.Logf("warning: %s", text.Printable(kill.String()))
			known = append(known, kill.Process)
		}
	}
	return known
}

func printNewWarnings(streams *cmdio.IOStreams, warnings, known []string) []string {
	for _, warning := range warnings {
		if warning != "" && !slices.Contains(known, warning) {
			streams.Logf("warning: %s", text.Printable(warning))
			known = append(known, warning)
		}
	}
	return known
}
