package wording

import (
	"fmt"
	"strings"
)

// Text is a message that is stored as prose. Nodes of all versions must store the same bytes, so
// the scheduler stores Legacy until its log is upgraded to format 3, and Current from then on. Both
// are format strings whose only verb is %v, and take the same arguments. Both are released and
// cannot change; a new message gets a Code instead.
type Text struct{ Legacy, Current string }

func newText(legacy, current string) Text { return Text{legacy, current} }

// Matches reports whether a stored message is m, which must have no arguments.
func (m Text) Matches(stored string) bool { return stored == m.Current || stored == m.Legacy }

// Messages about tasks.
var (
	CrashLoop        = newText("its ancestors ended too soon, %v in a row", "crash loop: %v consecutive early failures")
	LaunchTimeout    = newText("nothing was heard of it for five minutes", "no status update within 5 minutes of launch")
	KillTimeout      = newText("its end was not reported in time", "timed out waiting for Mesos to confirm the kill")
	PartitionTimeout = newText("its agent could not be reached in time", "agent unreachable for longer than the partition_policy allows")
	StillRunning     = newText("it lives, and was to end: %v", "still running after it was killed: %v")
	NotReady         = newText("it does not serve: %v", "not ready: %v")
	ReadinessFails   = newText("a readiness check does not pass", "a readiness check is failing")
	ScaledDown       = newText("its job has fewer instances by now", "the job was scaled down")
	InstanceUnwanted = newText("its instance is %v", "the instance is %v")
	Superseded       = newText("people have asked for a new one since", "superseded by a restart or update")
	ReplacedByUpdate = newText("updated: %v runs in its place", "updated: replaced by %v")
	Duplicate        = newText("%v is kept in its place", "duplicate of task %v")
	Colocated        = newText("another instance of its job is on the same machine", "another instance of the job runs on the same host")
	Preempted        = newText("preempted: %v needs its room", "preempted by %v")
	PreemptingOne    = newText("a task is being ended on %v to make room for it", "preempting 1 task on %v")
	PreemptingMany   = newText("%v tasks are being ended on %v to make room for it", "preempting %v tasks on %v")
	RemovedByUpdate  = newText("the update leaves it out", "removed by the update")
	NextRunDue       = newText("the next run of its job is due", "the next cron run is due")
)

// Messages about cron runs.
var (
	RunMissed      = newText("no scheduler led at that time (misfire: skip)", "missed: the scheduler had no leader (misfire: skip)")
	RunLate        = newText("late: no scheduler led at that time", "late: the scheduler had no leader")
	RunCollided    = newText("the run before it went on", "the previous run was still in progress")
	RunQueueFull   = newText("another one waited already", "another run was already queued")
	RunOvertaken   = newText("the run before it had not ended when the next one was due", "the previous run was still stopping when the next run was due")
	RunInterrupted = newText("ended, because the next one was due", "killed because the next run was due")
)

// Messages about updates.
var (
	InstanceFailed  = newText("an instance has failed", "1 instance failed")
	InstancesFailed = newText("%v instances have failed", "%v instances failed")
	NoPulse         = newText("no pulse has come within %v (pulse_interval); dewar update pulse goes on with it", `no pulse within %v (pulse_interval); run "dewar update pulse" to continue`)
	BatchDone       = newText("a batch is done; dewar update resume begins with the next", `batch complete; run "dewar update resume" to start the next batch`)
	CanariesHealthy = newText("the canaries are good; dewar update resume goes on, and rollback goes back", `canaries are healthy; run "dewar update promote" or "dewar update rollback"`)
	CanaryFailed    = newText("a canary has failed; dewar update resume goes on all the same, and rollback goes back", `a canary has failed; run "dewar update rollback", or "dewar update promote" to continue anyway`)
	StartTimeout    = newText("it was not RUNNING within %v (start_timeout)", "not RUNNING within %v (start_timeout)")
	ReadyTimeout    = newText("it is RUNNING, and after %v (start_timeout) %v", "timed out after %v (start_timeout): %v")
	PlaceTimeout    = newText("it has found no place within %v (start_timeout)", "not placed within %v (start_timeout)")
	BlockedTimeout  = newText("no instance of the job could be taken down within %v (start_timeout): %v", "no instance could be stopped within %v (start_timeout): %v")
)

// Reword returns the text of a stored message that has a code, for display. It returns any other message
// as it was stored.
func Reword(stored string) string {
	if text, ok := Decode(stored); ok {
		return text
	}
	if reason, ok := strings.CutPrefix(stored, strings.TrimSuffix(StillRunning.Current, "%v")); ok { // it embeds a stored message
		return fmt.Sprintf(StillRunning.Current, Reword(reason))
	}
	return stored
}
