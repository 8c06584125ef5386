package core

import (
	"fmt"
	"regexp"
	"strings"
)

// storedMessage is a message that Apply writes into the State. Nodes of all versions must store
// the same bytes, so the legacy text is used until the log is upgraded to wordingFormat. Both
// texts are format strings whose only verb is %v, and take the same arguments. Both are released
// and cannot change; a new message gets a messageCode instead.
type storedMessage struct{ legacy, current string }

// wordingFormat is the first format that stores the current text of a storedMessage.
const wordingFormat = 3

// storedMessages lists every storedMessage, for Reword.
var storedMessages []storedMessage

func newStoredMessage(legacy, current string) storedMessage {
	m := storedMessage{legacy, current}
	storedMessages = append(storedMessages, m)
	return m
}

// Messages about tasks.
var (
	msgCrashLoop        = newStoredMessage("its ancestors ended too soon, %v in a row", "crash loop: %v consecutive early failures")
	msgLaunchTimeout    = newStoredMessage("nothing was heard of it for five minutes", "no status update within 5 minutes of launch")
	msgKillTimeout      = newStoredMessage("its end was not reported in time", "timed out waiting for Mesos to confirm the kill")
	msgPartitionTimeout = newStoredMessage("its agent could not be reached in time", "agent unreachable for longer than the partition_policy allows")
	msgStillRunning     = newStoredMessage("it lives, and was to end: %v", "still running after it was killed: %v")
	msgNotReady         = newStoredMessage("it does not serve: %v", "not ready: %v")
	msgReadinessFails   = newStoredMessage("a readiness check does not pass", "a readiness check is failing")
	msgScaledDown       = newStoredMessage("its job has fewer instances by now", "the job was scaled down")
	msgInstanceUnwanted = newStoredMessage("its instance is %v", "the instance is %v")
	msgSuperseded       = newStoredMessage("people have asked for a new one since", "superseded by a restart or update")
	msgReplacedByUpdate = newStoredMessage("updated: %v runs in its place", "updated: replaced by %v")
	msgDuplicate        = newStoredMessage("%v is kept in its place", "duplicate of task %v")
	msgColocated        = newStoredMessage("another instance of its job is on the same machine", "another instance of the job runs on the same host")
	msgPreempted        = newStoredMessage("preempted: %v needs its room", "preempted by %v")
	msgPreemptingOne    = newStoredMessage("a task is being ended on %v to make room for it", "preempting 1 task on %v")
	msgPreemptingMany   = newStoredMessage("%v tasks are being ended on %v to make room for it", "preempting %v tasks on %v")
	msgRemovedByUpdate  = newStoredMessage("the update leaves it out", "removed by the update")
	msgNextRunDue       = newStoredMessage("the next run of its job is due", "the next cron run is due")
)

// Messages about cron runs.
var (
	msgRunMissed      = newStoredMessage("no scheduler led at that time (misfire: skip)", "missed: the scheduler had no leader (misfire: skip)")
	msgRunLate        = newStoredMessage("late: no scheduler led at that time", "late: the scheduler had no leader")
	msgRunCollided    = newStoredMessage("the run before it went on", "the previous run was still in progress")
	msgRunQueueFull   = newStoredMessage("another one waited already", "another run was already queued")
	msgRunOvertaken   = newStoredMessage("the run before it had not ended when the next one was due", "the previous run was still stopping when the next run was due")
	msgRunInterrupted = newStoredMessage("ended, because the next one was due", "killed because the next run was due")
)

// Messages about updates.
var (
	msgInstanceFailed  = newStoredMessage("an instance has failed", "1 instance failed")
	msgInstancesFailed = newStoredMessage("%v instances have failed", "%v instances failed")
	msgNoPulse         = newStoredMessage("no pulse has come within %v (pulse_interval); dewar update pulse goes on with it", `no pulse within %v (pulse_interval); run "dewar update pulse" to continue`)
	msgBatchDone       = newStoredMessage("a batch is done; dewar update resume begins with the next", `batch complete; run "dewar update resume" to start the next batch`)
	msgCanariesHealthy = newStoredMessage("the canaries are good; dewar update resume goes on, and rollback goes back", `canaries are healthy; run "dewar update promote" or "dewar update rollback"`)
	msgCanaryFailed    = newStoredMessage("a canary has failed; dewar update resume goes on all the same, and rollback goes back", `a canary has failed; run "dewar update rollback", or "dewar update promote" to continue anyway`)
	msgStartTimeout    = newStoredMessage("it was not RUNNING within %v (start_timeout)", "not RUNNING within %v (start_timeout)")
	msgReadyTimeout    = newStoredMessage("it is RUNNING, and after %v (start_timeout) %v", "timed out after %v (start_timeout): %v")
	msgPlaceTimeout    = newStoredMessage("it has found no place within %v (start_timeout)", "not placed within %v (start_timeout)")
	msgBlockedTimeout  = newStoredMessage("no instance of the job could be taken down within %v (start_timeout): %v", "no instance could be stopped within %v (start_timeout): %v")
)

// message returns the text of m that the State's format stores.
func (s *State) message(m storedMessage, args ...any) string {
	if s.Format < wordingFormat {
		return fmt.Sprintf(m.legacy, args...)
	}
	return fmt.Sprintf(m.current, args...)
}

// legacyPatterns has a pattern for each element of storedMessages. It captures the arguments, and
// then any details that follow the message.
var legacyPatterns = compileLegacyPatterns()

func compileLegacyPatterns() []*regexp.Regexp {
	var patterns []*regexp.Regexp
	for _, m := range storedMessages {
		pattern := regexp.QuoteMeta(m.legacy)
		if head, ok := strings.CutSuffix(pattern, "%v"); ok {
			pattern = head + "(.+)"
		}
		pattern = strings.ReplaceAll(pattern, "%v", `(\S+)`)
		patterns = append(patterns, regexp.MustCompile(`(?s)^`+pattern+`(: .*)?$`))
	}
	return patterns
}

// Reword returns the current wording of a stored message, for display: one with a code, or one that
// was stored in format 1 or 2. It returns any other text unchanged.
func Reword(stored string) string {
	if text, ok := decodeMessage(stored); ok {
		return text
	}
	if reason, ok := strings.CutPrefix(stored, strings.TrimSuffix(msgStillRunning.current, "%v")); ok { // it embeds a stored message
		return fmt.Sprintf(msgStillRunning.current, Reword(reason))
	}
	for i, m := range storedMessages {
		// This function runs for every step of every listed task, and few are legacy messages.
		prefix, rest, _ := strings.Cut(m.legacy, "%v")
		infix, _, _ := strings.Cut(rest, "%v")
		if !strings.HasPrefix(stored, prefix) || !strings.Contains(stored, infix) {
			continue
		}
		match := legacyPatterns[i].FindStringSubmatch(stored)
		if match == nil {
			continue
		}
		var args []any
		for _, arg := range match[1 : len(match)-1] {
			args = append(args, Reword(arg))
		}
		return fmt.Sprintf(m.current, args...) + match[len(match)-1]
	}
	return stored
}
