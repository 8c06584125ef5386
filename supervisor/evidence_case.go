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

// timedOut returns why evidence is to be gathered before a run is killed, and the boot
// time at which gathering must end. An empty reason means that none is to be gathered.
func (e *evidenceBundles) timedOut(id task.RunID) (reason string, by int64) {
	run, known := e.machine.Run(id)
	if !known || !run.Live() || run.Kill != machine.CauseTimeout || run.Stop == nil { // a kill of what an ended run has left does not wait
		return "", 0
	}
	reason = fmt.Sprintf("it did not end within %s of SIG%s (%s), and is killed",
		time.Duration(run.Stop.By-run.Stop.At.Boot).Round(10*time.Millisecond), run.Stop.Signal, run.Stop.Cause)
	return reason, run.Stop.By + int64(evidenceWithin)
}

// unhealthyVerdict returns the verdict for which a live run is to be stopped; nil if there is
// none. A verdict about the task as a whole counts for each of its runs.
func (e *evidenceBundles) unhealthyVerdict(id task.RunID) *machine.UnhealthyVerdict {
	run, known := e.machine.Run(id)
	switch sick := e.machine.Sick; {
	case !known || !run.Live():
		return nil
	case run.Sick != nil:
		return run.Sick
	case sick != nil && (sick.Process == "" || sick.Process == id.Process && sick.Run == id.Run):
		return sick
	}
	return nil
}

// ofUnhealthyRun gathers evidence of a run if it is to be stopped for health, also if an
// earlier supervisor died before it could. The stop waits for the returned bundle; nil:
// it need not wait.
func (e *evidenceBundles) ofUnhealthyRun(id task.RunID) (*bundle, []machine.Record) {
	sick := e.unhealthyVerdict(id)
	if sick == nil {
		return nil, nil
	}
	return e.gatherBefore(subject{id, evidence.Health}, sick.Reason, sick.At.Boot+int64(e.healthWithin(id)))
}

// ofUnhealthyTask does the same for the first few runs of a task that is unhealthy as a
// whole. It returns the first of these bundles.
func (e *evidenceBundles) ofUnhealthyTask() (first *bundle, facts []machine.Record) {
	if e.machine.Sick == nil {
		return nil, nil
	}
	for _, id := range e.machine.Live() {
		if len(e.open) >= evidenceAtOnce && e.open[subject{id, evidence.Health}] == nil {
			break
		}
		i, none := e.ofUnhealthyRun(id)
		first, facts = cmp.Or(first, i), append(facts, none...)
	}
	return first, facts
}

// healthWithin is how long a stop for health waits for evidence. The time of the steps
// that follow counts from the decision, so at least half of it is left to them.
func (e *evidenceBundles) healthWithin(id task.RunID) time.Duration {
	p := e.launch.processes[id.Process]
	within := min(evidenceWithin, time.Duration(p.StopTimeout)/2)
	if p.PreStop != nil {
		within = min(within, time.Duration(p.PreStop.Timeout)/2)
	}
	if e.machine.Sick == nil {
		return within
	}
	if l := e.launch.Task.Lifecycle; l != nil && l.HTTP != nil {
		within = min(within, time.Duration(l.HTTP.GracefulShutdownWait)/2)
	}
	return min(within, time.Duration(e.launch.Task.FinalizationWait)/2)
}

// caseOf collects what is known of a run, for the program that gathers evidence.
func (e *evidenceBundles) caseOf(s subject, reason string) (evidence.Case, error) {
	u, err := e.launch.user(e.launch.processes[s.Process])
	if err != nil {
		return evidence.Case{}, err
	}
	c := evidence.Case{Dir: e.config.Dir, Run: s.RunID, Why: s.why, Reason: reason, UID: u.UID, Answers: e.answersOf(s.RunID)}
	run, known := e.machine.Run(s.RunID)
	if known && run.Live() {
		c.Pid, c.Start = run.Pid, uint64(run.Start)
	}
	if tree := e.askers.cgroups(); tree != nil {
		place := tree.Place()
		c.Place = &place
	}
	if sick := e.unhealthyVerdict(s.RunID); sick != nil && s.why == evidence.Health {
		c.Capture = e.captureOf(s.RunID, sick)
	}
	return c, nil
}

// answersOf returns the state of the checks of a run, and of the task's own check, as
// JSON; nil if there are none.
func (e *evidenceBundles) answersOf(id task.RunID) []byte {
	var all struct {
		Process []machine.CheckState `json:"process,omitempty"`
		Task    []machine.CheckState `json:"task,omitempty"`
	}
	if run, known := e.machine.Run(id); known {
		all.Process = run.Checks
	}
	if all.Task = e.machine.Checks; len(all.Process)+len(all.Task) == 0 {
		return nil
	}
	text, err := json.MarshalIndent(all, "", "  ")
	if err != nil {
		e.config.log("the answers of checks are not in the evidence: %v", err)
	}
	return text
}

// captureOf returns a function that runs the capture command of the check for which a
// run is stopped; nil if the check has none.
func (e *evidenceBundles) captureOf(id task.RunID, sick *machine.UnhealthyVerdict) func(context.Context, io.Writer) error {
	checks := e.launch.processes[id.Process].Checks
	if sick.Process == "" && e.launch.Task.Check != nil {
		checks = []task.Check{*e.launch.Task.Check}
	}
	at := slices.IndexFunc(checks, func(c task.Check) bool { return c.Name == sick.Check })
	if at < 0 || checks[at].Capture == "" {
		return nil
	}
	runner := e.askers.commands()
	place, err := e.askers.placeOf(id)
	return func(ctx context.Context, to io.Writer) error {
		if err != nil {
			return err
		}
		by, _ := ctx.Deadline()
		name := fmt.Sprintf("capture-%d", place.Main)
		r := runner.Run(command.Command{Place: place, Name: name, Shell: checks[at].Capture, Keep: 256 << 10}, by)
		if _, err := to.Write(r.Output); err != nil {
			return err
		}
		return capturedAs(r)
	}
}

// capturedAs returns nil if a capture command has succeeded, and else what went wrong.
func capturedAs(r command.Result) error {
	switch {
	case r.OK():
		return nil
	case r.Late:
		return errors.New("it was killed when its time was over")
	case r.Cut:
		return errors.New("it was killed with all that was being gathered")
	case r.Why != "":
		return errors.New(r.Why)
	case r.Signal != 0:
		return fmt.Errorf("it died of SIG%s", task.SignalName(int(r.Signal)))
	}
	return fmt.Errorf("it exited with status %d", r.Exit)
}

// crashed says which signal killed a run, and where its core file is.
func (e *evidenceBundles) crashed(end machine.Ended) string {
	p := e.launch.processes[end.Process]
	corpse := evidence.CoreDump{Signal: end.Signal, Cwd: e.launch.cwd(p)}
	if run, known := e.machine.Run(end.RunID); known {
		corpse.Pid = run.Pid
	}
	if u, err := e.launch.user(p); err == nil {
		corpse.UID, corpse.GID = u.UID, u.GID
	}
	return fmt.Sprintf("it died of SIG%s; %s", task.SignalName(end.Signal), evidence.CoreHint(corpse))
}
