package wording

import (
	"encoding/json"
	"fmt"
	"strings"
)

// Code identifies a message that is stored as a code with arguments, so that its wording can
// change without a new format. Reword turns it into text.
type Code string

const (
	CodeTooFewReady     Code = "too_few_ready"
	CodeTooFewListed    Code = "too_few_listed"
	CodeMayRecover      Code = "may_recover"
	CodeBlocked         Code = "blocked"
	CodeInstancesFailed Code = "instances_failed"
	CodeNonePassed      Code = "none_passed"
	CodePinnedToDrain   Code = "pinned_to_drain"
	CodePinnedToLost    Code = "pinned_to_lost"
	CodeRunReplaced     Code = "run_replaced"
	CodeRunNeverPlaced  Code = "run_never_placed"
	CodeOnWatch         Code = "on_watch"
	CodeLastServing     Code = "last_serving"
	CodeCrashLoop       Code = "replacement_crash_loop"
	CodeStartTimeout    Code = "replacement_start_timeout"
	CodeRelapsed        Code = "replacement_relapsed"
	CodeFailedOnWatch   Code = "replacement_failed_on_watch"
	CodeNoAssignment    Code = "no_assignment"
	CodeLastKnown       Code = "last_known"
	CodeUnknownTaken    Code = "unknown_taken"
	CodeHostsLost       Code = "hosts_lost"
	CodeNoneServes      Code = "none_serves"
	CodeHostReturned    Code = "host_returned"
	CodeUpdatedDown     Code = "updated_down"
	CodeLastStays       Code = "last_stays"
	CodeStayedDown      Code = "stayed_down"

	CodeRunBeforeRestore Code = "run_before_restore"
	CodeRunInBackup      Code = "run_in_backup"
	CodePendingInBackup  Code = "pending_in_backup"
	CodeRunLate          Code = "run_late"
	CodeRunInterrupted   Code = "run_interrupted"
)

// codeTexts holds a format string for each code. Its only verb is %v.
var codeTexts = map[Code]string{
	CodeRunBeforeRestore: "not started, because it may have run before a backup was restored",
	CodeRunInBackup:      "not retried, because it may have finished before a backup was restored",
	CodePendingInBackup:  "it was pending in a backup that has been restored",
	CodeRunLate:          "late: the scheduler had no leader",
	CodeRunInterrupted:   "killed because the next run was due",

	CodeTooFewReady:     "the %vsla_policy (%v) requires %v of %v instances to be ready%v (ready: %v)",
	CodeTooFewListed:    "the task is degraded but still listed, and the sla_policy requires %v of %v instances (listed: %v)",
	CodeMayRecover:      "the task was serving less than %v ago and may recover, and the sla_policy requires %v of %v instances (listed: %v)",
	CodeBlocked:         "no instance could be stopped within %v (start_timeout): %v",
	CodeInstancesFailed: "%v failed",
	CodeNonePassed:      "%v failed, %v could not run, and none passed",
	CodePinnedToDrain:   "instance %v has its volume on %v, which is drained, so it could not start again",
	CodePinnedToLost:    "instance %v has its volume on %v, which is unreachable, so it could not start again",
	CodeRunReplaced:     "replaced by a run that was %v",
	CodeRunNeverPlaced:  "replaced by the next run, because no task was placed and the job has changed",
	CodeOnWatch:         "the new task of instance %v has not passed its watch (overlap)",
	CodeLastServing:     "instance %v is the last one that serves, and instance %v still fails after its restart",
	CodeCrashLoop:       "the replacement of instance %v is in a crash loop: %v",
	CodeStartTimeout:    "the replacement of instance %v is not ready after %v (start_timeout): %v",
	CodeRelapsed:        "the replacement of instance %v did not stay ready",
	CodeFailedOnWatch:   "the replacement of instance %v failed during its watch: %v",
	CodeNoAssignment:    "replaced, because the scheduler has no record of its launch (for example after a restore)",
	CodeLastKnown:       "instance %v is the only one known to serve, and others are unreachable or unconfirmed; if their hosts are dead, drain them",
	CodeUnknownTaken:    "instance %v may still be serving on an unreachable or unconfirmed host, and a full batch of such instances awaits replacement",
	CodeHostsLost:       "hosts were lost or rebooted soon after starting the new revision: %v, then %v",
	CodeNoneServes:      "%v failed, and no task of the new revision became ready and stayed up within %v (start_timeout)",
	CodeHostReturned:    "instance %v is the only one known to serve; %v has returned, but instance %v does not serve yet",
	CodeUpdatedDown:     "instance %v has the new revision, but does not serve",
	CodeLastStays:       "instance %v is the last one that serves, and instance %v has the new revision, but does not serve; if its host is broken, drain it",
	CodeStayedDown:      "the update could not finish within %v (start_timeout): %v",
}

// codedMessage is the stored form of a message with a code.
type codedMessage struct {
	Code Code     `json:"code"`
	Args []string `json:"args,omitempty"` // may be stored messages themselves
}

// codedPrefix starts every encoded codedMessage.
const codedPrefix = `{"code":"`

// With returns the stored form of the message with these arguments.
func (c Code) With(args ...any) string {
	m := codedMessage{Code: c}
	for _, arg := range args {
		m.Args = append(m.Args, fmt.Sprint(arg))
	}
	data, err := json.Marshal(m)
	if err != nil {
		panic(err) // strings always encode
	}
	return string(data)
}

// Matches reports whether a stored message has the code.
func (c Code) Matches(stored string) bool {
	return strings.HasPrefix(stored, codedPrefix+string(c)+`"`)
}

// Decode returns the text of a stored message that has a code. A code from a newer version is
// shown as it is.
func Decode(stored string) (text string, ok bool) {
	var m codedMessage
	if !strings.HasPrefix(stored, codedPrefix) || json.Unmarshal([]byte(stored), &m) != nil {
		return "", false
	}
	var args []any
	for _, arg := range m.Args {
		args = append(args, Reword(arg))
	}
	if format, known := codeTexts[m.Code]; known && strings.Count(format, "%v") == len(args) {
		return fmt.Sprintf(format, args...), true
	}
	return fmt.Sprint(m.Code, " ", args), true
}
