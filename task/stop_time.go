package task

import (
	"fmt"
	"math/bits"
	"slices"
	"strings"
)

// MinCallTimeout is the minimum timeout of a lifecycle request, even if the configured wait after it
// is shorter.
const MinCallTimeout = Duration(1e9)

// StopShare returns how long the next step of stopping a task may take. span is the step's
// configured time, left is the remaining budget, and rest is the configured time of the
// following steps. If the budget covers both, the step gets all of span, as it does for every
// step of a valid task within finalization_wait. Otherwise the time is divided proportionally,
// but the step gets at most half of left if the following steps would get less than rest.
func StopShare(left, span, rest Duration) Duration {
	left = max(0, left)
	need := span.plus(rest)
	if left >= need {
		return span
	}
	hi, lo := bits.Mul64(uint64(left), uint64(span))
	part, _ := bits.Div64(hi, lo, uint64(need))
	return min(Duration(part), max(left/2, left-rest))
}

// StopTimes returns, for each process, the maximum time from the stop request until it has
// exited, including the dependent processes that are stopped with it in dependency order. The
// time includes the pre_stop hooks. It ends at a step: a process whose success or exit is awaited.
func (t *Task) StopTimes() []Duration {
	durations, _ := t.stopTimes(concurrentLinks(t.links(t.indexes())))
	return durations
}

// concurrent reports whether the link's successor starts while its predecessor is running.
func (l link) concurrent() bool {
	return l.when == WhenStarted || l.when == WhenReady || l.when == WhenHealthy
}

func concurrentLinks(links []link) []link {
	return slices.DeleteFunc(slices.Clone(links), func(l link) bool { return !l.concurrent() })
}

// stopTimes returns the stop time of the longest chain that begins at each process, and the next
// process in that chain, or -1. A chain skips a step, which has exited before its successor starts.
func (t *Task) stopTimes(links []link) (durations []Duration, next []int) {
	n := len(t.Processes)
	inDegree := make([]int, n)
	out := make([][]link, n)
	for _, l := range links {
		inDegree[l.to]++
		out[l.from] = append(out[l.from], l)
	}
	durations, next = make([]Duration, n), make([]int, n)
	var free []int
	for i := range n {
		next[i] = -1
		if inDegree[i] == 0 {
			free = append(free, i)
		}
	}
	for len(free) > 0 {
		i := free[len(free)-1]
		free = free[:len(free)-1]
		if p := &t.Processes[i]; !p.Final {
			durations[i] = durations[i].plus(p.stopTime())
		}
		for _, l := range out[i] {
			running := i
			if !l.concurrent() {
				running = next[i]
			}
			if running >= 0 && durations[running] > durations[l.to] {
				durations[l.to] = durations[running]
				next[l.to] = running
			}
			inDegree[l.to]--
			if inDegree[l.to] == 0 {
				free = append(free, l.to)
			}
		}
	}
	return durations, next
}

// stopTime returns the longest time for stopping only this process.
func (p *Process) stopTime() Duration {
	if p.PreStop == nil {
		return p.StopTimeout
	}
	return p.PreStop.Timeout.plus(p.StopTimeout)
}

// stopBudgetError is stopBudgetMessage for what makes a task invalid: a chain without steps, in a
// task with stop hooks. Any other chain that is too long is only a warning.
func (t *Task) stopBudgetError(links []link) string {
	if !t.hasStopHooks() {
		return ""
	}
	return t.stopBudgetMessage(concurrentLinks(links))
}

// stopBudgetMessage returns a message if stopping the task along the links can take longer than
// finalization_wait, and "" otherwise.
func (t *Task) stopBudgetMessage(links []link) string {
	var parts []string
	var need Duration
	add := func(d Duration, what string) {
		if d > 0 {
			need = need.plus(d)
			parts = append(parts, fmt.Sprintf("%s for %s", d, what))
		}
	}
	if t.Announce != nil {
		add(MinCallTimeout, "withdrawing the announcement")
	}
	if t.Lifecycle != nil && t.Lifecycle.HTTP != nil {
		h := t.Lifecycle.HTTP
		add(h.wait(h.GracefulEndpoint, h.GracefulShutdownWait), "graceful_shutdown_wait")
		add(h.wait(h.ShutdownEndpoint, h.ShutdownWait), "shutdown_wait")
	}
	durations, next := t.stopTimes(links)
	longest := -1
	for i := range durations {
		if longest < 0 || durations[i] > durations[longest] {
			longest = i
		}
	}
	for i := longest; i >= 0 && durations[i] > 0; i = next[i] {
		p := &t.Processes[i]
		if p.PreStop != nil {
			add(p.PreStop.Timeout, "pre_stop of "+Quote(p.Name))
		}
		add(p.StopTimeout, "stop_timeout of "+Quote(p.Name))
	}
	if need <= t.FinalizationWait {
		return ""
	}
	const maxParts = 8
	if len(parts) > maxParts {
		parts = append(parts[:maxParts-1:maxParts-1], fmt.Sprintf("%d more", len(parts)-maxParts+1))
	}
	return fmt.Sprintf("stopping the task can take %s (%s), but finalization_wait is %s: increase finalization_wait or shorten these timeouts", need, strings.Join(parts, ", "), t.FinalizationWait)
}

// wait returns how long a call and the wait after it can take; 0 if there is no
// endpoint.
func (*HTTPLifecycle) wait(endpoint string, wait Duration) Duration {
	if endpoint == "" {
		return 0
	}
	return max(MinCallTimeout, wait)
}
