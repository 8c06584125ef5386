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

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/evidence"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// maxConcurrentBundles limits how many bundles are collected at once.
const maxConcurrentBundles = 4

// evidenceCollector collects evidence concurrently with the loop. Two actions wait for it: a
// kill after a stop timeout, and a stop caused by a health check. The decision is recorded,
// evidence is collected, and then the action is performed. If the supervisor crashes in
// between, the next one repeats this if there is still time. Evidence about an OOM kill or a
// core dump delays only the task's final record.
//
// The methods only read the machine, and return the records to be written.
type evidenceCollector struct {
	taskContext
	probers *proberFactory

	active map[bundleKey]*bundle
	done   chan *bundle
	slots  chan struct{}
	wg     sync.WaitGroup
}

// bundleKey identifies a bundle by its run and the reason for collecting it.
type bundleKey struct {
	task.RunID
	trigger evidence.Trigger
}

// bundle is an evidence collection in progress.
type bundle struct {
	bundleKey
	deferred   []machine.Action         // performed when the bundle is complete
	requesters []chan<- controlResponse // users waiting for the bundle
	cancel     context.CancelFunc
	err        error
}

// deferAction reports whether an action must wait for evidence that it would destroy. If so,
// finish returns the action later.
func (e *evidenceCollector) deferAction(action machine.Action) (held bool, facts []machine.Record) {
	var b *bundle
	switch a := action.(type) {
	case machine.Kill:
		if reason, deadline := e.stopTimeoutReason(a.RunID); reason != "" {
			b, facts = e.collectBefore(bundleKey{a.RunID, evidence.StopTimeout}, reason, deadline)
		}
	case machine.Stop:
		b, facts = e.collectUnhealthyRun(a.RunID)
	case machine.PreStop:
		b, facts = e.collectUnhealthyRun(a.RunID)
	case machine.Call:
		b, facts = e.collectUnhealthyTask()
	}
	if b != nil && !slices.Contains(b.deferred, action) {
		b.deferred = append(b.deferred, action)
	}
	return b != nil, facts
}

// collectBefore starts collecting evidence from a live run that is about to be stopped or
// killed, unless that has already been done. deadline is a boot time. If there is no time left
// or too many collections are in progress, it returns no bundle and a record of the failure.
func (e *evidenceCollector) collectBefore(key bundleKey, reason string, deadline int64) (*bundle, []machine.Record) {
	if b := e.active[key]; b != nil {
		return b, nil
	}
	run, known := e.machine.Run(key.RunID)
	running := known && run.Live() && run.Pid != 0
	if !running || hasEvidence(&run, key.trigger) {
		return nil, nil
	}
	deadline = min(deadline, e.machine.LatestExit(key.RunID))
	skipped := machine.EvidenceCollected{RunID: key.RunID, For: string(key.trigger)}
	switch {
	case deadline <= proc.BootTime():
		skipped.Failure = "no time was left to collect it"
	case len(e.active) >= maxConcurrentBundles:
		skipped.Failure = "evidence for other runs was being collected"
	default:
		return e.collect(key, reason, deadline), nil
	}
	return nil, []machine.Record{skipped}
}

func hasEvidence(run *machine.Run, trigger evidence.Trigger) bool {
	return slices.ContainsFunc(run.Evidence, func(e machine.Evidence) bool { return e.For == string(trigger) })
}

// collectAfter collects evidence if fact reports an OOM kill or a core dump, unless that has
// already been done.
func (e *evidenceCollector) collectAfter(fact machine.Record) {
	collectOnce := func(key bundleKey, reason string) {
		if run, known := e.machine.Run(key.RunID); known && e.active[key] == nil && !hasEvidence(&run, key.trigger) {
			e.collect(key, reason, proc.BootTime()+int64(machine.EvidenceTimeout))
		}
	}
	switch f := fact.(type) {
	case machine.OOMKilled:
		collectOnce(bundleKey{f.RunID, evidence.OOM}, "the run is still running, but one of its processes was killed: "+f.OOM.String())
	case machine.Ended:
		if f.OOM != nil && f.OOM.Kills > 0 {
			collectOnce(bundleKey{f.RunID, evidence.OOM}, f.OOM.String())
		}
		if f.Core {
			collectOnce(bundleKey{f.RunID, evidence.Core}, e.describeCrash(f))
		}
	}
}

// collectOnRequest collects evidence from a live run for a user, and responds when it is
// complete.
func (e *evidenceCollector) collectOnRequest(req controlRequest, process string) {
	state, known := e.machine.Process(process)
	run := state.Last()
	reject := func(message string) {
		req.reject(http.StatusConflict, errors.New(message))
	}
	switch {
	case !known:
		reject("unknown process " + task.Quote(process))
		return
	case run == nil || !run.Live() || run.Pid == 0:
		reject("the process is not running")
		return
	}
	key := bundleKey{task.RunID{Process: process, Run: run.Run}, evidence.Requested}
	b := e.active[key]
	if b == nil && len(e.active) >= maxConcurrentBundles {
		reject("evidence for other runs is being collected; try again in a few seconds")
		return
	}
	if b == nil {
		b = e.collect(key, "requested by "+machine.SanitizeLine(req.by), proc.BootTime()+int64(machine.EvidenceTimeout))
	}
	b.requesters = append(b.requesters, req.respond)
}

// collect starts a collection in a goroutine tracked by wg.
func (e *evidenceCollector) collect(key bundleKey, reason string, deadline int64) *bundle {
	ctx, cancel := context.WithTimeout(e.lifetime, time.Duration(deadline-proc.BootTime()))
	b := &bundle{bundleKey: key, cancel: cancel}
	e.active[key] = b
	c, err := e.newCase(key, reason)
	e.config.crashPoint("before gathering evidence")
	e.wg.Go(func() {
		defer cancel()
		b.err = err
		if err == nil {
			b.err = collectWithSlot(ctx, e.slots, c)
		}
		select {
		case e.done <- b:
		case <-e.lifetime.Done():
		}
	})
	return b
}

// collectWithSlot waits for a free slot and then collects evidence.
func collectWithSlot(ctx context.Context, slots chan struct{}, c evidence.Case) error {
	select {
	case slots <- struct{}{}:
		defer func() { <-slots }()
		return evidence.Collect(ctx, c)
	case <-ctx.Done():
		return errors.New("timed out while evidence for other runs was being collected")
	}
}

// finish handles a completed bundle. It returns its record and those deferred actions that are
// still needed.
func (e *evidenceCollector) finish(b *bundle) (facts []machine.Record, actions []machine.Action) {
	delete(e.active, b.bundleKey)
	for _, requester := range b.requesters {
		if b.err != nil {
			requester <- controlResponse{status: http.StatusInternalServerError, err: b.err}
		} else {
			requester <- controlResponse{value: control.EvidenceResponse{Directory: filepath.Join(string(e.config.Dir), b.EvidenceDir(string(b.trigger)))}}
		}
	}
	run, known := e.machine.Run(b.RunID)
	if known {
		record := machine.EvidenceCollected{RunID: b.RunID, For: string(b.trigger)}
		if b.err != nil {
			record.Failure = truncateMessage(b.err.Error())
			e.config.logf("%v", b.err)
		}
		facts = append(facts, record)
	}
	return facts, slices.DeleteFunc(b.deferred, func(action machine.Action) bool {
		switch action.(type) {
		case machine.Call:
			return false
		case machine.Kill:
			return !slices.Contains(e.machine.Outstanding(), action)
		}
		return !run.Live() || run.Kill != "" // the first step of a stop
	})
}

// abandon is called when all processes are about to be killed. It drops the deferred actions,
// which no longer matter, and collects no more evidence.
func (e *evidenceCollector) abandon() (facts []machine.Record) {
	for _, id := range e.machine.Live() {
		if run, _ := e.machine.Run(id); run.Stop != nil {
			_, skipped := e.collectBefore(bundleKey{id, evidence.StopTimeout}, "", 0)
			facts = append(facts, skipped...)
		}
	}
	for _, b := range e.active {
		if len(b.deferred) > 0 {
			b.deferred = nil
			b.cancel()
		}
	}
	return facts
}

// prune deletes those bundles of a process that the machine does not track.
func (e *evidenceCollector) prune(process string) {
	state, _ := e.machine.Process(process)
	kept := make(map[string]bool)
	for _, run := range state.History {
		for _, ev := range run.Evidence {
			kept[task.RunID{Process: process, Run: run.Run}.EvidenceDir(ev.For)] = ev.Failure == ""
		}
	}
	for key := range e.active {
		dir := key.EvidenceDir(string(key.trigger))
		kept[dir], kept[dir+".part"] = true, true
	}
	for _, run := range state.History {
		parent := filepath.Dir(task.RunID{Process: process, Run: run.Run}.EvidenceDir("x"))
		entries, err := os.ReadDir(filepath.Join(string(e.config.Dir), parent))
		if err != nil {
			continue // no evidence for this run
		}
		for _, entry := range entries {
			dir := filepath.Join(parent, entry.Name())
			if kept[dir] {
				continue
			}
			if err := os.RemoveAll(filepath.Join(string(e.config.Dir), dir)); err != nil {
				e.config.logf("cannot remove old evidence: %v", err)
			}
		}
	}
}
