package machine

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/dewarhq/dewar/task"
)

// Restarting a hung process destroys the information that could explain the hang. The loop
// therefore first collects evidence: a bundle of files about the run's state. The machine only
// tracks which bundles exist.

// EvidenceCollected records that evidence of a run was collected, or that collecting it failed. It has
// no effect on decisions.
type EvidenceCollected struct {
	task.RunID
	For     string `json:"for"`               // the reason, which is also the bundle's name: "stop-timeout"
	Failure string `json:"failure,omitempty"` // why there is no bundle, as a sentence; empty: there is one
}

func (EvidenceCollected) record() string { return "gathered" }

// Evidence is a bundle of evidence about a run, or the reason why there is none.
type Evidence struct {
	For     string  `json:"for"`
	Failure string  `json:"failure,omitempty"`
	At      Instant `json:"at"`
}

// EvidenceTimeout limits how long an action waits for evidence.
const EvidenceTimeout = 3 * time.Second

// maxEvidenceBundles is the number of most recent bundles kept for each process.
const maxEvidenceBundles = 3

func (m *Machine) validateEvidence(r EvidenceCollected) error {
	if r.For == "" {
		return errors.New("the evidence has no reason")
	}
	if _, run := m.find(r.RunID); run == nil {
		return fmt.Errorf("unknown run %s", r.RunID)
	}
	return nil
}

// foldEvidence adds a bundle to a run, replacing any with the same reason. It then drops all but
// the newest maxEvidenceBundles bundles of the process. Failed attempts are not counted.
func (m *Machine) foldEvidence(r EvidenceCollected) {
	p, run := m.find(r.RunID)
	run.Evidence = slices.DeleteFunc(run.Evidence, func(e Evidence) bool { return e.For == r.For })
	run.Evidence = append(run.Evidence, Evidence{For: r.For, Failure: r.Failure, At: m.at})
	bundles := 0
	for _, run := range slices.Backward(p.history) {
		for i := len(run.Evidence) - 1; i >= 0; i-- {
			if run.Evidence[i].Failure != "" {
				continue
			}
			bundles++
			if bundles > maxEvidenceBundles {
				run.Evidence = slices.Delete(run.Evidence, i, i+1)
			}
		}
	}
}
