package command

import (
	"fmt"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/healthcheck"
	"github.com/dewarhq/dewar/healthcheck/judge"
)

// asker runs a command as a check.
type asker struct {
	*execSlot
	asking sync.Mutex
	closed bool
}

// Asker returns an Asker that runs a command. The phase of its answers is always healthcheck.Exec,
// their excerpt the end of the output. Close kills a running command, and returns when that is
// dead, or after 50 ms.
func (r *Runner) Asker(c Command) healthcheck.Asker { return &asker{execSlot: r.newSlot(&c)} }

func (a *asker) Ask(deadline time.Time) healthcheck.Answer {
	a.asking.Lock()
	defer a.asking.Unlock()
	given := time.Until(deadline)
	return a.run(deadline).answer(given)
}

func (a *asker) Close() error {
	a.shut()
	a.asking.Lock() // wait until Ask has returned
	defer a.asking.Unlock()
	if !a.closed {
		a.closed = true
		a.close()
	}
	return nil
}

// answer converts a result into the answer of a check. given was the time that the command had.
func (r Result) answer(given time.Duration) healthcheck.Answer {
	a := healthcheck.Answer{Outcome: judge.Fail, Phase: healthcheck.Exec, Latency: r.Took}
	a.Excerpt = healthcheck.Clean(string(r.Output[max(0, len(r.Output)-mostExcerpt):]))
	switch {
	case r.OK():
		a.Outcome = judge.OK
	case r.Cut:
		a.Outcome, a.Reason = judge.Inconclusive, "it was not asked to the end"
	case r.Why != "":
		a.Reason = r.Why
		if r.Ours {
			a.Outcome = judge.Inconclusive
		} else if r.Gone {
			a.Outcome = judge.Misconfigured
		}
	case r.Memory > 0:
		a.Reason = "out of memory: the command may have " + megabytes(r.Memory)
	case r.Late && r.Held > given/2:
		a.Outcome = judge.Inconclusive
		a.Reason = fmt.Sprintf("of its %v the check waited %v for an earlier command to exit", given.Round(time.Millisecond), r.Held.Round(time.Millisecond))
	case r.Late:
		a.Reason = fmt.Sprintf("it did not end within %v, and was killed", given.Round(time.Millisecond))
	case r.Signal != 0:
		a.Reason = fmt.Sprintf("it was killed by %s (%d)", unix.SignalName(r.Signal), int(r.Signal))
	default:
		a.Reason, a.Code = "exit status "+strconv.Itoa(r.Exit), r.Exit
	}
	a.Reason = healthcheck.Clean(a.Reason)
	if a.Outcome == judge.Fail && r.Starved != "" && 2*r.Took >= given {
		return healthcheck.Inconclusive(a, r.Starved) // a command that fails sooner did not fail for lack of time
	}
	return a
}

func megabytes(n int64) string { return strconv.FormatInt(n>>20, 10) + " MB" }

// mostExcerpt is how much of the end of the output is shown, in bytes.
const mostExcerpt = 240
