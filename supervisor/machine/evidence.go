package machine

import (
	"errors"
	"fmt"
	"slices"

	"github.com/dewarhq/dewar/task"
)

// Gathered says that evidence of a run was gathered, or could not be. It has no effect on
// decisions.
type Gathered struct {
	task.RunID
	For     string `json:"for"`               // the reason, which is also the bundle's name: "stop-timeout"
	Failure string `json:"failure,omitempty"` // why there is no bundle, as a sentence; empty: there is one
}

func (Gathered) record() string { return "gathered" }

// Evidence is a bundle of evidence about a run, or the reason why there is none.
type Evidence struct {
	For     string  `json:"for"`
	Failure string  `json:"failure,omitempty"`
	At      Instant `json:"at"`
}

// String describes the OOM kill, without a subject: "out of memory: the limit of the
// process, 64MB, was hit".
func (o *OOM) String() string { return o.describe() }

// keptEvidence is how many bundles are kept for each process: the last ones.
const keptEvidence = 3

func (m *Machine) legalGathered(r Gathered) error {
	if r.For == "" {
		return errors.New("it does not say what for")
	}
	if _, run := m.find(r.RunID); run == nil {
		return fmt.Errorf("there is no run %s", r.RunID)
	}
	return nil
}

// gathered adds a bundle, and forgets the oldest ones of the process if there are too many.
func (m *Machine) gathered(r Gathered) {
	p, run := m.find(r.RunID)
	run.Evidence = slices.DeleteFunc(run.Evidence, func(e Evidence) bool { return e.For == r.For })
	run.Evidence = append(run.Evidence, Evidence{For: r.For, Failure: r.Failure, At: m.at})
	bundles := 0
	for _, run := range slices.Backward(p.history) {
		for i := len(run.Evidence) - 1; i >= 0; i-- {
			if run.Evidence[i].Failure != "" {
				continue
			}
			if bundles++; bundles > keptEvidence {
				run.Evidence = slices.Delete(run.Evidence, i, i+1)
			}
		}
	}
}

// evidence says where a run's bundles are, and why others are missing.
func (w *why) evidence(p *process, run *Run) {
	for _, e := range run.Evidence {
		if e.Failure != "" {
			w.say("evidence of run %d of %s (%s) is missing: %s", run.Run, named(p.def.Name), e.For, e.Failure)
		} else {
			w.say("evidence of run %d of %s (%s) is in the task's directory, in %s", run.Run, named(p.def.Name), e.For, p.id(run).EvidenceDir(e.For))
		}
	}
}

// remaining says where the newest evidence is, for each process that was not mentioned yet.
func (w *why) remaining() {
	for i := range w.m.procs {
		p := &w.m.procs[i]
		if w.seen[i] {
			continue
		}
		for _, run := range slices.Backward(p.history) {
			if len(run.Evidence) > 0 {
				w.evidence(p, run)
				break
			}
		}
	}
}
