package service

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/internal/health"
	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/scheduler/wording"
)

// The stored steps of a task have some facts only in the sentences of its executor. This file is where
// the service reads those, for display.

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

// onlyStepHasResult reports whether a step has the result of a failing check, and the task's summary,
// which must not be nil, lacks it.
func onlyStepHasResult(t *core.Task, step core.Step) bool {
	lacksResult := t.Health.HasCause(health.CauseCheck) && t.Health.Reason == t.Health.BriefReason()
	return t.ChecksFail && lacksResult && slices.Contains(strings.Fields(step.Message), "check")
}

// stepMessage returns the message of a step in the current wording.
func stepMessage(step core.Step) string {
	return strings.Replace(wording.Reword(step.Message), "not ready: Check ", "not ready: check ", 1) // the executor capitalizes its messages
}
