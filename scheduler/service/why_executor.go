package service

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/scheduler/core"
)

// formatRejection matches the message of an executor that cannot read a task's format, in the
// wordings of all releases. It captures the newest version that the executor reads.
var formatRejection = regexp.MustCompile(`read the assignment: (?:its format is version \d+, and this program knows only (?:1 and )?|unsupported format version \d+ \(supported: 1 to )(\d+)`)

// explainOldExecutor returns a cause if the instance's last attempt to start failed because the
// agent's executor is too old for the task, and "" otherwise. t is the newest task.
func explainOldExecutor(state *core.State, t *core.Task) string {
	if t.Status.Active() && t.Ran.IsZero() {
		t = state.Tasks[t.Ancestor]
	}
	if t == nil || t.Status != core.TaskFailed {
		return ""
	}
	match := formatRejection.FindStringSubmatch(ExplainingStep(t).Message)
	if match == nil {
		return ""
	}
	features := ""
	if version, err := strconv.Atoi(match[1]); err == nil && state.Config(t) != nil {
		features = strings.Join(state.Config(t).Job.FeaturesAfter(version), ", ")
	}
	return fmt.Sprintf("dewar-executor%s is too old for %s, and rejected the task; upgrade Dewar on the agents, or remove that from the job", hostSuffix(t), cmp.Or(features, "a feature"))
}
