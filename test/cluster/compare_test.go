package cluster

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/transcript"
)

// The leader's rules can change in any release, and a needless rollback or a starved neighbor violates no
// invariant of TestSimulation. So this test plays generated scenarios, and compares their outcomes with
// those that the last release had.
//
// A scenario ends worse if a working release fails, a broken one succeeds, fewer instances serve, a
// constraint is violated, a revert or a repeated deployment ends on the wrong version, the command
// takes much longer, or a neighboring job suffers. Placement is random, so a harm that occurs only
// sometimes can be missed. The test ends with two totals for each version: how many working releases
// fail, and for how long nothing serves.
//
// A failure prints the scenario and both outcomes. Repeat it with -run 'NoWorseThanRelease/^NUMBER$'.
//
// The test finds only what the focuses in compare_focus_test.go generate, so add the set-up of a
// missed break or a changed rule there. A scenario can use only the fields and commands of the last
// release. After a change of the scenarios, record the release again, and commit
// testdata/outcomes.jsonl:
//
//	go test ./test/cluster -run NoWorseThanRelease -rewrite -timeout 0

// recordedOutcomes has one recording per line.
const recordedOutcomes = "testdata/outcomes.jsonl"

// recorderFiles are compiled into the released source, to write recordedOutcomes. They may use only what the
// release has in this package.
var recorderFiles = []string{
	"compare_scenario_test.go",
	"compare_generate_test.go",
	"compare_focus_test.go",
	"compare_follow_ups_test.go",
	"compare_outages_test.go",
	"compare_holds_test.go",
	"compare_overlaps_test.go",
	"compare_run_test.go",
	"compare_constraints_test.go",
	"compare_outcome_test.go",
	"compare_record_test.go",
	"main_test.go",
}

// comparisonAttempts is how often a scenario must end worse in a row. The release may have had a rare outcome
// that was not recorded.
const comparisonAttempts = 8

func TestNoWorseThanRelease(t *testing.T) {
	needs.Time(t)
	release := programs.LastRelease()
	if *transcript.Rewrite {
		recordRelease(t, release)
	}
	var total totals
	for _, r := range loadRecordings(t, release) {
		t.Run(fmt.Sprint(r.Seed), func(t *testing.T) {
			c := comparison{scenario: generateScenario(r.Seed), release: release.String()}
			var harms []harm
			for attempt := range comparisonAttempts {
				c.got = c.play(t)
				if attempt == 0 {
					total.add(r.Outcomes[0], c.got)
				}
				harms = c.fewestHarms(r.Outcomes)
				if len(harms) == 0 {
					return
				}
			}
			t.Errorf("worse than with release %s: %q\n%s\ngot:  %+v\nwant: %+v", release, harms, c.scenario, c.got, r.Outcomes)
		})
	}
	t.Logf("%d scenarios, with %d releases that at least one version deploys", total.scenarios, total.working)
	t.Logf("with %s: %v", release, total.released)
	t.Logf("with the tree: %v", total.tree)
}

// totals sums up the first run of each scenario with each version, including the accepted harms.
type totals struct {
	scenarios      int
	working        int // scenarios in which either version has deployed the release
	released, tree versionTotals
}

type versionTotals struct {
	failed int // working releases whose command has failed
	outage int // the sum of outcome.Outage
}

func (t *totals) add(released, tree outcome) {
	t.scenarios++
	works := released.hasDeployed() || tree.hasDeployed()
	if works {
		t.working++
	}
	t.released.add(released, works)
	t.tree.add(tree, works)
}

func (v *versionTotals) add(o outcome, works bool) {
	v.outage += o.Outage
	if works && o.Status != 0 {
		v.failed++
	}
}

func (v versionTotals) String() string {
	return fmt.Sprintf("%d of those releases fail, and nothing serves for %d s in all scenarios", v.failed, v.outage)
}

// fewestHarms compares c.got with each outcome of the release, and returns the shortest list of harms that are
// not accepted.
func (c comparison) fewestHarms(released []outcome) []harm {
	var lists [][]harm
	for _, c.want = range released {
		lists = append(lists, slices.DeleteFunc(c.harms(), c.accepts))
	}
	return slices.MinFunc(lists, func(a, b []harm) int { return len(a) - len(b) })
}

// loadRecordings returns a recording for each scenario, or fails the test if they are outdated.
func loadRecordings(t *testing.T, release programs.Release) (recordings []recording) {
	data, err := os.ReadFile(recordedOutcomes)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(data)) {
		var r recording
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			t.Fatalf("%s: %v", recordedOutcomes, err)
		}
		recordings = append(recordings, r)
	}
	for seed := range scenarioCount() {
		if seed >= len(recordings) || recordings[seed].Checksum != scenarioChecksum(generateScenario(seed), release.Commit) {
			t.Fatalf("%s lacks scenario %d with release %s; record it with -rewrite -timeout 0", recordedOutcomes, seed, release)
		}
	}
	return recordings
}

// recorder is the test that writes the recordings in the released source.
const recorder = `package cluster

import ("bytes"; "os"; "testing")

func TestRecord(t *testing.T) {
	var out bytes.Buffer
	recordScenarios(t, os.Getenv("RELEASE"), &out)
	if t.Failed() {
		return
	}
	if err := os.WriteFile(os.Getenv("OUTCOMES"), out.Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
}
`

// recordRelease plays the scenarios with the source of a release, and writes recordedOutcomes. The tree's
// scheduler has no part in that, so -rewrite cannot hide a difference.
func recordRelease(t *testing.T, release programs.Release) {
	files := map[string][]byte{"record_test.go": []byte(recorder)}
	for _, name := range recorderFiles {
		data, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		files[name] = data
	}
	outcomes, err := filepath.Abs(recordedOutcomes)
	if err != nil {
		t.Fatal(err)
	}
	release.RunRecorder(t, "test/cluster", files, "RELEASE="+release.Commit, "OUTCOMES="+outcomes)
}
