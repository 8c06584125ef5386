package deploy

import (
	"slices"
	"time"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// minFailedProbes is the number of consecutive failures from which a check keeps failing.
const minFailedProbes = 3

// maxRecordDelay is the time that a supervisor gets to record a failed probe.
const maxRecordDelay = time.Second

// nextProbe is the probe that follows the last recorded result of a check. The journal gets failures at
// once but successes in batches, so a probe that has no result after maxDelay has succeeded.
type nextProbe struct {
	due      time.Time
	maxDelay time.Duration
}

// addChecks adds the facts about the checks of a live run or, if process is "", of the task.
func (o *observation) addChecks(process string, checks []task.Check, states []machine.CheckState) {
	for _, check := range checks {
		i := slices.IndexFunc(states, func(s machine.CheckState) bool { return s.Name == check.Name })
		if i < 0 || len(states[i].Results) == 0 {
			continue
		}
		state := &states[i]
		if check.Role != task.Startup {
			age := time.Duration(taskdir.Now().Boot - state.Results[len(state.Results)-1].At.Boot)
			o.nextProbes = append(o.nextProbes, nextProbe{
				due:      o.at.Add(time.Duration(check.Interval) - age),
				maxDelay: time.Duration(check.Interval/task.JitterDivisor+check.Timeout) + maxRecordDelay,
			})
		}
		if hasBegunToFail(state) {
			o.awaitsCheck = true
		}
		if hasFailedRepeatedly(state) {
			o.failingCheck = machine.CheckID{Process: process, Check: check.Name}.String()
		}
	}
}

// hasBegunToFail reports whether a check is still healthy, although its last probe has failed.
func hasBegunToFail(state *machine.CheckState) bool {
	return state.Judged.Verdict == judge.Healthy && state.Judged.Successes == 0 && !state.LastSnoozed()
}

// hasFailedRepeatedly reports whether the last minFailedProbes probes of a check have failed.
func hasFailedRepeatedly(state *machine.CheckState) bool {
	first := len(state.Results) - minFailedProbes
	didNotFail := func(r machine.ProbeResult) bool { return r.Outcome != judge.Fail }
	return first >= 0 && !slices.ContainsFunc(state.Results[first:], didNotFail)
}
