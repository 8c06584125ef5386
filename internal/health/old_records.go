package health

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"strings"

	"github.com/dewarhq/dewar/task"
)

// Releases up to 0.15 stored and sent some causes only as sentences. This file is the only one that derives
// values from those. Its patterns describe what was released, so they never follow a change of the wording.

var (
	oldCheckProblemRE = regexp.MustCompile(`^check (?:(\S+)/)?([^\s/]+) (has not passed yet$|is failing$|is failing: |is inconclusive: )`)
	oldStoppingRE     = regexp.MustCompile(`^(.+) is being stopped$`)
	oldUnreadyStepRE  = regexp.MustCompile(`^not ready: [Cc]heck (\S+) `)

	// oldExitRE captures the reason that follows the exit status in a Failure.Exit.
	oldExitRE = regexp.MustCompile(`(?s)^(?:exited with status \d+|was killed by SIG\w+(?: \(core dumped\))?): (.*)`)
)

var oldCheckProblems = map[string]ProblemKind{
	"has not passed yet": CheckPending,
	"is failing":         CheckUnhealthy,
	"is failing: ":       ProbeFailed,
	"is inconclusive: ":  ProbeInconclusive,
}

var oldStopRules = map[StopRule]*regexp.Regexp{
	StoppedByCheck:        regexp.MustCompile(`^check \S+ is unhealthy`),
	StoppedByReadyTimeout: regexp.MustCompile(`^not (?:ready|healthy) within `),
	StoppedByMaxRuntime:   regexp.MustCompile(`^exceeded max_runtime `),
}

// convertReason returns the problem in a Summary.Reason. It knows only the kinds that some reader tells
// apart, and returns the zero value for the others.
func convertReason(reason string) Problem {
	switch reason {
	case "the task has ended":
		return Problem{Kind: TaskEnded}
	case "the task is being stopped":
		return Problem{Kind: TaskStopping}
	}
	if m := oldCheckProblemRE.FindStringSubmatch(reason); m != nil {
		return Problem{Kind: oldCheckProblems[m[3]], Process: m[1], Check: m[2]}
	}
	if m := oldStoppingRE.FindStringSubmatch(reason); m != nil {
		return Problem{Kind: ProcessStopping, Process: m[1]}
	}
	return Problem{}
}

// oldReasonFails is Summary.Fails for a Summary.Reason. The scheduler replays old logs with it.
func oldReasonFails(reason, process, check string) bool {
	return reason == "check "+path.Join(process, check)+" is failing"
}

// convertExit is Failure.Stop for a Failure.Exit.
func convertExit(exit string) (rule StopRule, reason string) {
	m := oldExitRE.FindStringSubmatch(exit)
	if m == nil {
		return "", ""
	}
	for rule, pattern := range oldStopRules {
		if pattern.MatchString(m[1]) {
			return rule, m[1]
		}
	}
	return "", ""
}

// ConvertUnreadyStep returns the name of the check with which the scheduler's message for a task that is
// not ready begins, or "".
func ConvertUnreadyStep(message string) (check string) {
	if m := oldUnreadyStepRE.FindStringSubmatch(message); m != nil {
		return m[1]
	}
	return ""
}

// ConvertForcedStops returns the forced stops in the message of a task that was killed.
func ConvertForcedStops(message string) []string {
	return strings.Split(message, "; forced stop: ")[1:]
}

// IsFormatRejection reports whether an executor's message says that the task's format is too new for it.
func IsFormatRejection(message string) bool {
	return strings.Contains(message, "read the assignment: unsupported format version")
}

// ConvertKillReason returns the cause in the reason of a kill request. Undos before 0.11 stored none.
func ConvertKillReason(reason string) KillCause {
	if reason == "restart requested" {
		return KillCause{Kind: KillForRestart}
	}
	verdict, finding, isUndo := strings.Cut(reason, ", so the deployment was undone: ")
	if !isUndo {
		return KillCause{Kind: KillOnRequest}
	}
	verdict, wasFirst := strings.CutSuffix(verdict, ", and had no previous task")
	failure, output, _ := strings.Cut(finding, "; last output: ")
	return KillCause{Kind: KillForUndo, Undo: Undo{Verdict: verdict, Failure: failure, Output: output, HadPrevious: !wasFirst}}
}

// ConvertUndoNote returns the ID of the failed task in the note of a task that was started again, or "".
func ConvertUndoNote(note string) (failedTask string) {
	if _, err := fmt.Sscanf(note, "the deployment of task %s failed, and was undone", &failedTask); err != nil {
		return ""
	}
	return failedTask
}

// IsUndoReason reports whether "dewar job run --atomic" has written the reason of a job's revert.
func IsUndoReason(reason string) bool { return strings.HasPrefix(reason, "--atomic undoes revision ") }

var oldNoCgroupsCauses = map[string]task.NoCgroupsCause{
	"the task was started with --isolation=none":                                                                 task.NoCgroupsRequested,
	"the Mesos agent does not allow cgroups inside its containers; only the limits of the whole container apply": task.NoCgroupsInMesosLeaf,
}

// WhyNoCgroups returns the GroupsCause of a task, also if an earlier release has launched it.
func WhyNoCgroups(l *task.Launch) task.NoCgroupsCause {
	return cmp.Or(l.GroupsCause, oldNoCgroupsCauses[l.GroupsWhy])
}

// IsDetachedReason reports whether the reason stored in a snapshot attributes a task's failure to its detached volume.
func IsDetachedReason(reason, detached string) bool { return strings.HasPrefix(reason, detached) }
