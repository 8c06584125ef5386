package supervisor

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/dewarhq/dewar/healthcheck/command"
	"github.com/dewarhq/dewar/supervisor/evidence"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// stopTimeoutReason returns the reason for collecting evidence before a run is killed, and the
// boot time by which collection must finish. An empty reason means that no evidence is needed.
func (e *evidenceCollector) stopTimeoutReason(id task.RunID) (reason string, deadline int64) {
	run, known := e.machine.Run(id)
	if !known || !run.Live() { // killing an exited run's leftover processes does not wait
		return "", 0
	}
	if run.Kill != machine.CauseTimeout || run.Stop == nil {
		return "", 0
	}
	reason = fmt.Sprintf("did not exit within %s of SIG%s (%s) and is being killed",
		time.Duration(run.Stop.Deadline-run.Stop.At.Boot).Round(10*time.Millisecond), run.Stop.Signal, run.Stop.Cause)
	return reason, run.Stop.Deadline + int64(machine.EvidenceTimeout)
}

// unhealthyVerdict returns the verdict that causes a live run to be stopped, or nil.
func (e *evidenceCollector) unhealthyVerdict(id task.RunID) *machine.UnhealthyVerdict {
	run, known := e.machine.Run(id)
	switch verdict := e.machine.Unhealthy; {
	case !known || !run.Live():
		return nil
	case run.Unhealthy != nil:
		return run.Unhealthy
	case verdict != nil && verdictApplies(verdict, id):
		return verdict
	}
	return nil
}

// verdictApplies reports whether a verdict concerns a run. A task-level one concerns every run.
func verdictApplies(v *machine.UnhealthyVerdict, id task.RunID) bool {
	if v.Process == "" {
		return true
	}
	return v.Process == id.Process && v.Run == id.Run
}

// collectUnhealthyRun collects evidence from a run that is being stopped as unhealthy,
// including when an earlier supervisor crashed before doing so. The stop must wait for the
// returned bundle unless it is nil.
func (e *evidenceCollector) collectUnhealthyRun(id task.RunID) (*bundle, []machine.Record) {
	verdict := e.unhealthyVerdict(id)
	if verdict == nil {
		return nil, nil
	}
	return e.collectBefore(bundleKey{id, evidence.Health}, verdict.Reason, verdict.At.Boot+int64(e.unhealthyTimeout(id)))
}

// collectUnhealthyTask is like collectUnhealthyRun for the first few runs of an unhealthy task.
// It returns the first bundle.
func (e *evidenceCollector) collectUnhealthyTask() (first *bundle, facts []machine.Record) {
	if e.machine.Unhealthy == nil {
		return nil, nil
	}
	for _, id := range e.machine.Live() {
		if len(e.active) >= maxConcurrentBundles && e.active[bundleKey{id, evidence.Health}] == nil {
			break
		}
		b, skipped := e.collectUnhealthyRun(id)
		first = cmp.Or(first, b)
		facts = append(facts, skipped...)
	}
	return first, facts
}

// unhealthyTimeout returns how long the stop of an unhealthy run waits for evidence. The
// timeouts of the following steps count from the decision, so they keep at least half of their
// time.
func (e *evidenceCollector) unhealthyTimeout(id task.RunID) time.Duration {
	p := e.launch.processes[id.Process]
	timeout := min(machine.EvidenceTimeout, time.Duration(p.StopTimeout)/2)
	if p.PreStop != nil {
		timeout = min(timeout, time.Duration(p.PreStop.Timeout)/2)
	}
	if e.machine.Unhealthy == nil && !e.defersTaskFailure() {
		return timeout
	}
	if l := e.launch.Task.Lifecycle; l != nil && l.HTTP != nil {
		timeout = min(timeout, time.Duration(l.HTTP.GracefulShutdownWait)/2)
	}
	return min(timeout, time.Duration(e.launch.Task.FinalizationWait)/2)
}

// newCase builds the input for the process that collects evidence.
func (e *evidenceCollector) newCase(key bundleKey, reason string) (evidence.Case, error) {
	u, err := e.launch.user(e.launch.processes[key.Process])
	if err != nil {
		return evidence.Case{}, err
	}
	c := evidence.Case{Dir: e.config.Dir, Run: key.RunID, Trigger: key.trigger, Reason: reason, UID: u.UID, CheckResults: e.checkStatesJSON(key.RunID)}
	run, known := e.machine.Run(key.RunID)
	if known && run.Live() {
		c.Pid, c.Start = run.Pid, uint64(run.Start)
	}
	if tree := e.probers.cgroups(); tree != nil {
		place := tree.Location()
		c.Place = &place
	}
	verdict := cmp.Or(e.unhealthyVerdict(key.RunID), deferredVerdict(e.machine.DeferredVerdicts(), key.RunID))
	if verdict != nil && key.trigger == evidence.Health {
		c.Capture = e.captureFunc(key.RunID, verdict)
	} else if c.Pid != 0 && key.trigger == evidence.Requested {
		c.Capture = e.captureFunc(key.RunID, nil)
	}
	return c, nil
}

// checkStatesJSON returns the states of a run's checks and of the task-level check as JSON, or
// nil if there are none.
func (e *evidenceCollector) checkStatesJSON(id task.RunID) []byte {
	var states struct {
		Process []machine.CheckState `json:"process,omitempty"`
		Task    []machine.CheckState `json:"task,omitempty"`
	}
	if run, known := e.machine.Run(id); known {
		states.Process = run.Checks
	}
	states.Task = e.machine.Checks
	if len(states.Process)+len(states.Task) == 0 {
		return nil
	}
	data, err := json.MarshalIndent(states, "", "  ")
	if err != nil {
		e.config.logf("cannot add the check results to the evidence: %v", err)
	}
	return data
}

// captureFunc returns a function that runs the capture command of the failed check, or nil if
// the check has none. Without a verdict, it uses the first check that has one, the task's last.
func (e *evidenceCollector) captureFunc(id task.RunID, verdict *machine.UnhealthyVerdict) func(context.Context, io.Writer) error {
	checks := e.launch.processes[id.Process].Checks
	switch taskCheck := e.launch.Task.Check; {
	case taskCheck != nil && verdict == nil:
		checks = append(slices.Clone(checks), *taskCheck)
	case taskCheck != nil && verdict.Process == "":
		checks = []task.Check{*taskCheck}
	}
	index := slices.IndexFunc(checks, func(c task.Check) bool { return c.Capture != "" && (verdict == nil || c.Name == verdict.Check) })
	if index < 0 {
		return nil
	}
	runner := e.probers.commands()
	place, err := e.probers.commandPlace(id)
	return func(ctx context.Context, w io.Writer) error {
		if err != nil {
			return err
		}
		deadline, _ := ctx.Deadline()
		name := fmt.Sprintf("capture-%d", place.Main)
		if verdict == nil { // both kinds may run at once
			name += "-requested"
		}
		r := runner.RunWithSecrets(command.Command{ExecContext: place, Name: name, Shell: checks[index].Capture, TailSize: 256 << 10}, deadline)
		if _, err := w.Write(r.Output); err != nil {
			return err
		}
		return captureError(r)
	}
}

// captureError converts the result of a capture command to an error, or nil on success.
func captureError(r command.Result) error {
	switch {
	case r.OK():
		return nil
	case r.TimedOut:
		return errors.New("timed out")
	case r.Canceled:
		return errors.New("killed because evidence collection was canceled")
	case r.StartError != "":
		return errors.New(r.StartError)
	case r.Signal != 0:
		return fmt.Errorf("killed by SIG%s", task.SignalName(int(r.Signal)))
	}
	return fmt.Errorf("exited with status %d", r.Exit)
}

// describeCrash reports which signal killed a run and where its core dump is.
func (e *evidenceCollector) describeCrash(end machine.Ended) string {
	p := e.launch.processes[end.Process]
	dump := evidence.CoreDump{Signal: end.Signal, Cwd: e.launch.cwd(p)}
	if run, known := e.machine.Run(end.RunID); known {
		dump.Pid = run.Pid
	}
	if u, err := e.launch.user(p); err == nil {
		dump.UID, dump.GID = u.UID, u.GID
	}
	return fmt.Sprintf("killed by SIG%s; %s", task.SignalName(end.Signal), evidence.CoreHint(dump))
}
