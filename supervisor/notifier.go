package supervisor

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/dewarhq/dewar/healthcheck/command"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/supervisor/machine"
)

// notifier sends notifications when the task fails, keeps failing or recovers. The "notified"
// file records each receiver's delivery state. It is written before and after each attempt, so
// a supervisor crash neither loses a notification nor repeats it indefinitely.
type notifier struct {
	taskContext
	commands  func() *command.Runner
	receivers []*receiver
	results   chan deliveryResult
	wg        sync.WaitGroup
	due       int64 // boot time at which sync must be called; 0 if never
}

// deliveryState tracks the most recent notification to a receiver.
type deliveryState struct {
	Condition machine.Condition `json:"condition"`
	Attempts  int               `json:"attempts"`
	Throttled int               `json:"throttled,omitempty"` // attempts that the server deferred, which are not failures
	Done      bool              `json:"done"`
	Failure   string            `json:"failure,omitempty"` // why the last completed attempt failed, for dewar why
}

// deliveryResult is the result of one attempt to notify a receiver.
type deliveryResult struct {
	*receiver
	failure    string        // empty on success
	output     string        // of a failed command or server, as a suffix for failure
	retryAfter time.Duration // delay requested by the server, or 0
}

func newNotifier(t taskContext, probers *proberFactory) *notifier {
	n := &notifier{taskContext: t, commands: probers.commands, results: make(chan deliveryResult)}
	if t.machine == nil {
		return n
	}
	n.receivers = slices.Concat(taskReceivers(probers), hostReceivers(t.config.Notify))
	if len(n.receivers) > 0 {
		n.load()
	}
	return n
}

// sync sends the task's current condition to the receivers that lack it.
func (n *notifier) sync() {
	at := now()
	n.due = 0
	for _, r := range n.receivers {
		if r.busy {
			continue
		}
		condition, until := n.machine.Condition(at, r.Condition)
		if condition != r.Condition {
			r.deliveryState = deliveryState{Condition: condition}
			r.nextAttempt = r.notBefore
		}
		switch {
		case r.Done || r.exhausted():
			n.scheduleWakeup(until)
		case r.nextAttempt > at.Boot:
			n.scheduleWakeup(until)
			n.scheduleWakeup(r.nextAttempt)
		default:
			n.startDelivery(r, at)
		}
	}
}

func (n *notifier) scheduleWakeup(at int64) {
	if at != 0 && (n.due == 0 || at < n.due) {
		n.due = at
	}
}

// startDelivery notifies a receiver in a goroutine, which sends to results.
func (n *notifier) startDelivery(r *receiver, at machine.Instant) {
	r.Attempts++
	r.busy = true
	n.save()
	var commands *command.Runner
	if r.command != "" {
		commands = n.commands()
	}
	m := n.newNotification(r.Condition, at)
	causes := n.machine.Why(at)
	n.wg.Go(func() {
		m.setExplanation(n.explanation(causes))
		result := r.notify(n.lifetime, m, commands)
		select {
		case n.results <- result:
		case <-n.lifetime.Done():
		}
	})
}

// completed returns the channel of delivery results. Each must be passed to handleResult.
func (n *notifier) completed() <-chan deliveryResult { return n.results }

// handleResult updates a receiver's state after an attempt.
func (n *notifier) handleResult(result deliveryResult) {
	r := result.receiver
	r.busy = false
	r.Done = result.failure == ""
	r.Failure = ""
	if !r.Done {
		next := "giving up"
		if delay, ok := r.recordFailure(result.retryAfter); ok {
			r.nextAttempt = now().Boot + int64(delay)
			next = "retrying in " + delay.Round(100*time.Millisecond).String()
			if result.retryAfter > 0 {
				r.notBefore = r.nextAttempt
			}
		}
		failure := fmt.Sprintf("cannot notify the %s that the task %s: %s", r.name, conditionText[r.Condition], result.failure)
		n.config.logf("%s%s; %s", failure, result.output, next)
		if !r.ofHost { // the output could reveal the host's tokens to the owner of a job
			failure += result.output
		}
		r.Failure = text.RedactWebhooks(failure)
	}
	n.save()
}

// pending reports whether a notification is in progress or scheduled.
func (n *notifier) pending() bool {
	return n.due != 0 || slices.ContainsFunc(n.receivers, func(r *receiver) bool { return r.busy })
}

// timer returns a channel that fires when sync is due, or nil if nothing is scheduled.
func (n *notifier) timer() <-chan time.Time {
	if n.due == 0 {
		return nil
	}
	return time.After(time.Duration(n.due - now().Boot))
}

// abandon leaves the outstanding notifications to the next supervisor, if any.
func (n *notifier) abandon() {
	n.receivers = nil
	n.due = 0
}

// load reads the delivery state saved by earlier supervisors.
func (n *notifier) load() {
	known := make(map[string]deliveryState)
	data, err := os.ReadFile(n.launch.dir.Notified())
	if err == nil {
		err = json.Unmarshal(data, &known)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		n.config.logf("notifications may be repeated: %v", err)
	}
	for _, r := range n.receivers {
		if last, ok := known[r.name]; ok {
			r.deliveryState = last
		}
	}
}

// save writes the delivery state. A failure does not block notifications, which may be about
// the full disk itself.
func (n *notifier) save() {
	states := make(map[string]deliveryState)
	for _, r := range n.receivers {
		states[r.name] = r.deliveryState
	}
	data, err := json.Marshal(states)
	if err == nil {
		err = safefile.Replace(n.launch.dir.Notified(), append(data, '\n'), 0o640, safefile.Durability(n.launch.Sync))
	}
	if err != nil {
		n.config.logf("notifications may be repeated: %v", err)
	}
}
