package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/task"
)

// otherVariables lists the variables that are not options: those read by dewar, those set for
// task processes, and those used internally between Dewar's programs.
const otherVariables = `
	DEWAR_ROOT DEWAR_MESOS_ROOT DEWAR_LIBEXEC DEWAR_SCHEDULER DEWAR_TOKEN DEWAR_TOKEN_FILE DEWAR_CA_FILE DEWAR_PATH
	DEWAR_TASK_ID DEWAR_PROCESS DEWAR_RUN DEWAR_PID DEWAR_STOP_REASON
	DEWAR_SHIM_TUNED DEWAR_SHIM_SCAN DEWAR_BRAIN_RETRY DEWAR_BRAIN_WORKED DEWAR_SHUTDOWN_PATIENCE DEWAR_MAX_SUSPENSION`

// CheckSpelling returns a warning for each unknown variable in environ (NAME=value) that
// resembles an option.
func CheckSpelling(options []Option, environ []string) (warnings []string) {
	known := strings.Fields(otherVariables)
	var names []string
	for _, o := range options {
		names = append(names, strings.TrimPrefix(Variable(o.Name), "DEWAR_"))
		known = append(known, Variable(o.Name))
	}
	for _, e := range environ {
		name, _, _ := strings.Cut(e, "=")
		suffix, ok := strings.CutPrefix(name, "DEWAR_")
		if !ok || slices.Contains(known, name) {
			continue
		}
		if n := task.Nearest(suffix, names); n != "" {
			warnings = append(warnings, fmt.Sprintf("ignoring unknown environment variable %s; did you mean DEWAR_%s?", name, n))
		}
	}
	return warnings
}
