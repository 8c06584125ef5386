package supervisor

import (
	"context"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/evidence"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/task"
)

const (
	// evidenceWithin is how long an act waits for evidence at most.
	evidenceWithin = 3 * time.Second
	// evidenceAtOnce is how many bundles are gathered at the same time.
	evidenceAtOnce = 4
)

// evidenceBundles is the evidence that is being gathered, beside the loop. Two acts wait
// for it: a kill because a stop has timed out, and a stop because of health. The
// decision is recorded, evidence is gathered, and then the act is performed. If the
// supervisor dies in between, the next one does the same again, if there is time.
// Evidence about memory or a core file delays only the record of the task's end.
//
// The methods only read the machine, and return what is to be recorded.
type evidenceBundles struct {
	drivenTask
	askers *askers

	open    map[subject]*bundle
	done    chan *bundle
	slots   chan struct{}
	running sync.WaitGroup
}

// subject is the run that a bundle of evidence is about, and why it is gathered.
type subject struct {
	task.RunID
	why evidence.Why
}

// bundle is evidence that is being gathered.
type bundle struct {
	subject
	waiting []machine.Act   // performed when the bundle is complete
	users   []chan<- answer // who have asked for it
	cancel  context.CancelFunc
	err     error
}

// holdBack reports whether an act has to wait for evidence of what it would destroy. If
// so, conclude returns it.
func (e *evidenceBundles) holdBack(act machine.Act) (held bool, facts []machine.Record) {
	var i *bundle
	switch a := act.(type) {
	case machine.Kill:
		if reason, by := e.timedOut(a.RunID); reason != "" {
			i, facts = e.gatherBefore(subject{a.RunID, evidence.StopTimeout}, reason, by)
		}
	case machine.Stop:
		i, facts = e.ofUnhealthyRun(a.RunID)
	case machine.PreStop:
		i, facts = e.ofUnhealthyRun(a.RunID)
	case machine.Call:
		i, facts = e.ofUnhealthyTask()
	}
	if i != nil && !slices.Contains(i.waiting, act) {
		i.waiting = append(i.waiting, act)
	}
	return i != nil, facts
}

// gatherBefore begins to gather evidence of a live run that is about to be stopped or
// killed, unless that was done before. by is the boot time at which it must be complete.
// If there is no time, or too many bundles are being gathered, there is no bundle, and
// the fact says so.
func (e *evidenceBundles) gatherBefore(s subject, reason string, by int64) (*bundle, []machine.Record) {
	run, known := e.machine.Run(s.RunID)
	if e.open[s] != nil || !known || !run.Live() || run.Pid == 0 || hasEvidence(&run, s.why) {
		return e.open[s], nil
	}
	by = min(by, e.machine.SpareUntil(s.RunID))
	none := machine.Gathered{RunID: s.RunID, For: string(s.why)}
	switch {
	case by <= shim.BootTime():
		none.Failure = "there was no time for it"
	case len(e.open) >= evidenceAtOnce:
		none.Failure = "evidence of other runs was being gathered"
	default:
		return e.gather(s, reason, by), nil
	}
	return nil, []machine.Record{none}
}

func hasEvidence(run *machine.Run, why evidence.Why) bool {
	return slices.ContainsFunc(run.Evidence, func(e machine.Evidence) bool { return e.For == string(why) })
}

// gatherAfter gathers evidence if a fact reports an OOM kill or a core file, unless that
// was done before.
func (e *evidenceBundles) gatherAfter(fact machine.Record) {
	once := func(s subject, reason string) {
		if run, known := e.machine.Run(s.RunID); known && e.open[s] == nil && !hasEvidence(&run, s.why) {
			e.gather(s, reason, shim.BootTime()+int64(evidenceWithin))
		}
	}
	switch f := fact.(type) {
	case machine.OOMKilled:
		once(subject{f.RunID, evidence.OOM}, "it is running, and a process of it was killed: "+f.OOM.String())
	case machine.Ended:
		if f.OOM != nil && f.OOM.Kills > 0 {
			once(subject{f.RunID, evidence.OOM}, f.OOM.String())
		}
		if f.Core {
			once(subject{f.RunID, evidence.Core}, e.crashed(f))
		}
	}
}

// gatherFor gathers evidence of a live run for a user, who is answered when it is complete.
func (e *evidenceBundles) gatherFor(a controlRequest, process string) {
	state, known := e.machine.Process(process)
	run := state.Last()
	refuse := func(why string) { a.answer <- answer{refused: http.StatusConflict, why: errors.New(why)} }
	switch {
	case !known:
		refuse("there is no process " + task.Quote(process))
		return
	case run == nil || !run.Live() || run.Pid == 0:
		refuse("it does not run now")
		return
	}
	s := subject{task.RunID{Process: process, Run: run.Run}, evidence.Asked}
	i := e.open[s]
	if i == nil && len(e.open) >= evidenceAtOnce {
		refuse("evidence of other runs is being gathered; try again in a few seconds")
		return
	}
	if i == nil {
		i = e.gather(s, "asked for by "+machine.Line(a.by), shim.BootTime()+int64(evidenceWithin))
	}
	i.users = append(i.users, a.answer)
}

// gather begins to gather, in a goroutine of its own, which running waits for.
func (e *evidenceBundles) gather(s subject, reason string, by int64) *bundle {
	ctx, cancel := context.WithTimeout(e.until, time.Duration(by-shim.BootTime()))
	i := &bundle{subject: s, cancel: cancel}
	e.open[s] = i
	c, err := e.caseOf(s, reason)
	e.config.point("before gathering evidence")
	e.running.Go(func() {
		defer cancel()
		if i.err = err; err == nil {
			i.err = gatherInTurn(ctx, e.slots, c)
		}
		select {
		case e.done <- i:
		case <-e.until.Done():
		}
	})
	return i
}

// gatherInTurn waits for a free slot, and gathers.
func gatherInTurn(ctx context.Context, slots chan struct{}, c evidence.Case) error {
	select {
	case slots <- struct{}{}:
		defer func() { <-slots }()
		return evidence.Gather(ctx, c)
	case <-ctx.Done():
		return errors.New("evidence of other runs was being gathered until the time was up")
	}
}

// finish takes a bundle that is done. It returns the record of that, and the acts that
// waited for it, without those that are done or pointless by now.
func (e *evidenceBundles) finish(i *bundle) (facts []machine.Record, acts []machine.Act) {
	delete(e.open, i.subject)
	for _, user := range i.users {
		if i.err != nil {
			user <- answer{refused: http.StatusInternalServerError, why: i.err}
		} else {
			user <- answer{value: control.Gathered{Directory: filepath.Join(string(e.config.Dir), i.EvidenceDir(string(i.why)))}}
		}
	}
	run, known := e.machine.Run(i.RunID)
	if known {
		noted := machine.Gathered{RunID: i.RunID, For: string(i.why)}
		if i.err != nil {
			noted.Failure = brief(i.err.Error())
			e.config.log("%v", i.err)
		}
		facts = append(facts, noted)
	}
	return facts, slices.DeleteFunc(i.waiting, func(act machine.Act) bool {
		switch act.(type) {
		case machine.Call:
			return false
		case machine.Kill:
			return !run.Live()
		}
		return !run.Live() || run.Kill != "" // the beginning of a stop
	})
}

// abandon is called when everything is about to be killed. Acts that wait for evidence
// are dropped, because they no longer matter, and there is no time for more evidence.
func (e *evidenceBundles) abandon() (facts []machine.Record) {
	for _, id := range e.machine.Live() {
		if run, _ := e.machine.Run(id); run.Stop != nil {
			_, none := e.gatherBefore(subject{id, evidence.StopTimeout}, "", 0)
			facts = append(facts, none...)
		}
	}
	for _, i := range e.open {
		if len(i.waiting) > 0 {
			i.waiting = nil
			i.cancel()
		}
	}
	return facts
}

// prune deletes the bundles of a process that the machine does not know, or has
// forgotten.
func (e *evidenceBundles) prune(process string) {
	state, _ := e.machine.Process(process)
	kept := make(map[string]bool)
	for _, run := range state.History {
		for _, had := range run.Evidence {
			kept[task.RunID{Process: process, Run: run.Run}.EvidenceDir(had.For)] = had.Failure == ""
		}
	}
	for s := range e.open {
		dir := s.EvidenceDir(string(s.why))
		kept[dir], kept[dir+".part"] = true, true
	}
	for _, run := range state.History {
		above := filepath.Dir(task.RunID{Process: process, Run: run.Run}.EvidenceDir("x"))
		entries, err := os.ReadDir(filepath.Join(string(e.config.Dir), above))
		if err != nil {
			continue // there is none
		}
		for _, entry := range entries {
			dir := filepath.Join(above, entry.Name())
			if kept[dir] {
				continue
			}
			if err := os.RemoveAll(filepath.Join(string(e.config.Dir), dir)); err != nil {
				e.config.log("old evidence stays on the disk: %v", err)
			}
		}
	}
}
