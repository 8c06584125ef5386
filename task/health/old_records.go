package health

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/logscan"
)

// This file is the only one that recognizes the stored sentences about a task. Its patterns describe what was
// released, so they never follow a change of the wording.
//
// Releases up to 0.15 stored and sent some causes only as sentences, and the first part derives values from
// those. The second part, around Reword, serves only the display. It also applies to new records, because a
// task's final message and an update's failures and steps are still stored in the released words.

// exitPattern matches how a stored sentence describes the exit of a run that has a reason.
const exitPattern = `(?:exited with status \d+|was killed by SIG\w+(?: \(core dumped\))?): `

var (
	oldCheckProblemRE = regexp.MustCompile(`^check (?:(\S+)/)?([^\s/]+) (has not passed yet$|is failing$|is failing: |is inconclusive: )`)
	oldStoppingRE     = regexp.MustCompile(`^(.+) is being stopped$`)
	oldUnreadyStepRE  = regexp.MustCompile(`^not ready: [Cc]heck (\S+) `)

	// oldExitRE captures the reason that follows the exit status in a Failure.Exit.
	oldExitRE = regexp.MustCompile(`(?s)^` + exitPattern + `(.*)`)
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

// processExitPattern is exitPattern with its subject, which it captures.
const processExitPattern = `(?:process )?(\S+) ` + exitPattern

var (
	checkStopRE    = regexp.MustCompile(processExitPattern + `(check \S+ is unhealthy)`)
	readyTimeoutRE = regexp.MustCompile(processExitPattern + `(not (?:ready|healthy) within )`)
	maxRuntimeRE   = regexp.MustCompile(processExitPattern + `(exceeded max_runtime )`)

	hostSuffixRE   = regexp.MustCompile(` \(on \S+\)$`)                                       // follows the output in the failure of a restart
	capitalCheckRE = regexp.MustCompile(`Check (\S+ is (?:unhealthy|failing|misconfigured))`) // the executor capitalizes its messages

	// canaryPauseRE matches why an update has paused after its canaries.
	canaryPauseRE   = regexp.MustCompile(`^(?:canaries are healthy|a canary has failed); `)
	updateCommandRE = regexp.MustCompile(`"dewar update (promote|rollback)\b`)

	// After an OOM, Mesos appends the cgroup's memory.stat. This captures the summary, and any host suffix.
	memoryStatsRE = regexp.MustCompile(`(?s)(Memory limit exceeded.*?)\W*MEMORY STATISTICS.*?( \(on \S+\))?$`)
)

// Reword returns a stored message as a printable line without escaped quotes, color codes or the kernel's
// memory statistics, and decodes the JSON log lines that it quotes. If the supervisor has stopped a run, the
// reason replaces the exit status, which is only its consequence:
//
//	web exited with status 0: check web/up is unhealthy  →  check web/up is unhealthy
//	web was killed by SIGTERM: not ready within 5s       →  web was not ready within 5s
func Reword(message string) string {
	cause, output, hasOutput := strings.Cut(message, OutputLabel)
	host := hostSuffixRE.FindString(output)
	output = strings.TrimSuffix(output, host)
	if checkStopRE.MatchString(cause) {
		cause = checkStopRE.ReplaceAllString(cause, "$2")
		output = loggedError(output)
		hasOutput = output != ""
	}
	message = decodeQuotations(cause)
	if hasOutput {
		message += OutputLabel + DecodeOutput(output)
	}
	message += host
	message = readyTimeoutRE.ReplaceAllString(message, "$1 was $2")
	message = maxRuntimeRE.ReplaceAllString(message, "$1 $2")
	message = capitalCheckRE.ReplaceAllString(message, "check $1")
	message = memoryStatsRE.ReplaceAllString(message, "$1$2")
	return PlainText(message)
}

// quotedJSONRE matches a phrase of machine.Run.QuoteOutput that may quote a JSON log line. It captures the
// label and the quotation.
var quotedJSONRE = regexp.MustCompile(`((?:on|last line of) std(?:err|out): )("\{(?:[^"\\]|\\.)*")`)

// decodeQuotations decodes the JSON log lines in the final message of a task.
func decodeQuotations(message string) string {
	return quotedJSONRE.ReplaceAllStringFunc(message, func(phrase string) string {
		match := quotedJSONRE.FindStringSubmatch(phrase)
		line, err := strconv.Unquote(match[2])
		if err != nil || !logscan.IsJSON(line) {
			return phrase
		}
		return match[1] + `"` + logscan.Quote(line) + `"`
	})
}

// RewordCanaryPause returns the message of an update that has paused after its canaries with the commands that
// the guides use. It returns any other message as it is, so commands in a task's output keep their spelling.
func RewordCanaryPause(message string) string {
	if !canaryPauseRE.MatchString(message) {
		return message
	}
	return updateCommandRE.ReplaceAllString(message, `"dewar job $1`)
}

// RewordUnreadyStep returns the scheduler's message for a task that is not ready without the capital letter of
// the executor's message in it.
func RewordUnreadyStep(message string) string {
	return strings.Replace(message, "not ready: Check ", "not ready: check ", 1)
}

// IsResponseTimeout reports whether the reason of a probe says that the server has not responded in time.
func IsResponseTimeout(reason string) bool {
	return strings.HasPrefix(reason, "timed out waiting for a response")
}

// quotationLabelRE matches what precedes a quotation of output in the message of a failure.
var quotationLabelRE = regexp.MustCompile(`; (?:last line of|on) (stderr|stdout): |; last (output): |(?::| \|) (stderr|stdout): `)

// Quotation is the output that a message quotes from one stream.
type Quotation struct {
	Stream string // "stderr" or "stdout", or "output" if the message does not name it
	Text   string
}

// SplitQuotations separates the message of a failure from the labeled quotations that follow it.
func SplitQuotations(message string) (cause string, quotations []Quotation) {
	parts := quotationLabelRE.Split(message, -1)
	for i, label := range quotationLabelRE.FindAllStringSubmatch(message, -1) {
		stream := strings.Join(label[1:], "") // only one group has matched
		quotations = append(quotations, Quotation{Stream: stream, Text: parts[i+1]})
	}
	return parts[0], quotations
}
