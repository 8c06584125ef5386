package cluster

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"testing"
)

// This file is also compiled into the last release; see compare_test.go.

// recording has the outcomes of one scenario with a release.
type recording struct {
	Seed     int       `json:"seed"`
	Checksum string    `json:"checksum"` // of the scenario and the release
	Outcomes []outcome `json:"outcomes"` // the distinct ones
}

func scenarioChecksum(s scenario, release string) string {
	return fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(release+"\n"+s.String())))
}

// Placement is random and goroutines have no fixed order, so a scenario can have several outcomes. One that
// has varied in its first runs gets more of them.
const (
	minRecordedRuns = 4
	maxRecordedRuns = 16
)

var _ = recordScenarios // only the recorder in the released source calls it

// recordScenarios writes one line with a recording for each scenario.
func recordScenarios(t *testing.T, release string, w io.Writer) {
	for seed := range scenarioCount() {
		s := generateScenario(seed)
		r := recording{Seed: seed, Checksum: scenarioChecksum(s, release)}
		for run := range maxRecordedRuns {
			if run == minRecordedRuns && len(r.Outcomes) == 1 {
				break
			}
			o := s.play(t)
			if !slices.ContainsFunc(r.Outcomes, func(other outcome) bool { return isSimilar(o, other) }) {
				r.Outcomes = append(r.Outcomes, o)
			}
		}
		if err := json.NewEncoder(w).Encode(r); err != nil {
			t.Fatal(err)
		}
	}
}

// isSimilar reports whether two outcomes differ by no more than a few seconds in their times.
func isSimilar(a, b outcome) bool {
	const jitter = 3
	isNear := func(x, y int) bool { return max(x-y, y-x) <= jitter }
	neighborsAreSimilar := slices.EqualFunc(a.Neighbors, b.Neighbors, func(x, y neighborOutcome) bool {
		return isNear(x.Wait, y.Wait) && x.Runs == y.Runs && x.Stopped == y.Stopped
	})
	timesAreNear := isNear(a.Took, b.Took) && isNear(a.Served, b.Served)
	countsAreEqual := a.Old == b.Old && a.New == b.New && a.Broken == b.Broken && a.Fewest == b.Fewest && a.Misplaced == b.Misplaced
	statusesAreEqual := a.Status == b.Status && slices.Equal(a.LaterStatuses, b.LaterStatuses)
	return statusesAreEqual && countsAreEqual && timesAreNear && neighborsAreSimilar
}
