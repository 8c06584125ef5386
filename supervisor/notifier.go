package supervisor

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/dewarhq/dewar/healthcheck/command"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/supervisor/machine"
)

// notifier notifies people when the task fails, keeps failing, or is well again. The file
// notified says of what each receiver was notified. It is written before and after each
// attempt. So after a death of the supervisor nobody is left out, and nobody is notified
// for ever.
type notifier struct {
	drivenTask
	commands  func() *command.Runner
	receivers []*receiver
	results   chan attempted
	running   sync.WaitGroup
	due       int64 // boot time at which follow has to be called even if nothing happens; 0: never
}

// notified is the condition of which a receiver was notified last.
type notified struct {
	Condition machine.Condition `json:"condition"`
	Attempts  int               `json:"attempts"`
	Done      bool              `json:"done"`
}

// attempted is the result of an attempt to notify a receiver.
type attempted struct {
	*receiver
	failure string // empty: it was notified
}

// attemptPauses are the times between the attempts.
var attemptPauses = []time.Duration{5 * time.Second, 30 * time.Second, 3 * time.Minute}

func newNotifier(t drivenTask, a *askers) *notifier {
	n := &notifier{drivenTask: t, commands: a.commands, results: make(chan attempted)}
	if t.machine == nil {
		return n
	}
	n.receivers = slices.Concat(receiversOfTask(a), receiversOfMachine(t.config.Notify))
	if len(n.receivers) > 0 {
		n.load()
	}
	return n
}

// follow notifies the receivers that do not know the condition of the task.
func (n *notifier) follow() {
	at := now()
	n.due = 0
	for _, r := range n.receivers {
		if r.busy {
			continue
		}
		is, until := n.machine.Condition(at, r.Condition)
		if is != r.Condition {
			r.notified, r.next = notified{Condition: is}, 0
		}
		switch {
		case r.Done || r.Attempts > len(attemptPauses):
			n.wake(until)
		case r.next > at.Boot:
			n.wake(until)
			n.wake(r.next)
		default:
			n.attempt(r, at)
		}
	}
}

func (n *notifier) wake(at int64) {
	if at != 0 && (n.due == 0 || at < n.due) {
		n.due = at
	}
}

// attempt notifies a receiver in a goroutine of its own, which sends to results.
func (n *notifier) attempt(r *receiver, at machine.Instant) {
	r.Attempts++
	r.busy = true
	n.save()
	var commands *command.Runner
	if r.command != "" {
		commands = n.commands()
	}
	m, causes := n.message(r.Condition, at), n.machine.Why(at, "")
	n.running.Go(func() {
		m.explain(n.why(causes))
		result := attempted{r, r.notify(n.until, m, commands)}
		select {
		case n.results <- result:
		case <-n.until.Done():
		}
	})
}

// attempts delivers the attempts that have ended. Each is to be passed to done.
func (n *notifier) attempts() <-chan attempted { return n.results }

// done takes in the result of an attempt.
func (n *notifier) done(a attempted) {
	r := a.receiver
	r.busy, r.Done = false, a.failure == ""
	if !r.Done {
		then := "it is given up"
		if r.Attempts <= len(attemptPauses) {
			pause := attemptPauses[r.Attempts-1]
			r.next, then = now().Boot+int64(pause), "another attempt follows in "+pause.String()
		}
		n.config.log("notify the %s that the task %s: %s; %s", r.name, conditions[r.Condition], a.failure, then)
	}
	n.save()
}

// pending reports whether somebody is being notified, or will be.
func (n *notifier) pending() bool {
	return n.due != 0 || slices.ContainsFunc(n.receivers, func(r *receiver) bool { return r.busy })
}

// timer returns a channel that receives when follow is due; nil: it is not.
func (n *notifier) timer() <-chan time.Time {
	if n.due == 0 {
		return nil
	}
	return time.After(time.Duration(n.due - now().Boot))
}

// giveUp leaves the receivers that were not notified yet to the next supervisor, if there
// is one.
func (n *notifier) giveUp() { n.receivers, n.due = nil, 0 }

// load reads what earlier supervisors have written.
func (n *notifier) load() {
	known := make(map[string]notified)
	data, err := os.ReadFile(n.launch.dir.Notified())
	if err == nil {
		err = json.Unmarshal(data, &known)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		n.config.log("people may be notified again: %v", err)
	}
	for _, r := range n.receivers {
		if last, ok := known[r.name]; ok {
			r.notified = last
		}
	}
}

// save writes the file. If that fails, people are notified nonetheless: a full disk may be
// what they have to know.
func (n *notifier) save() {
	all := make(map[string]notified)
	for _, r := range n.receivers {
		all[r.name] = r.notified
	}
	data, err := json.Marshal(all)
	if err == nil {
		err = safefile.Replace(n.launch.dir.Notified(), append(data, '\n'), 0o640, n.launch.Sync)
	}
	if err != nil {
		n.config.log("people may be notified again: %v", err)
	}
}
