package main

import (
	"errors"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
)

func TestReport(t *testing.T) {
	test := testID{"m", "A"}
	ran := results{Lane: userLane, Outcome: map[testID]outcome{test: passed}}
	skippedWith := func(reason string) results {
		return results{Lane: rootLane, Outcome: map[testID]outcome{test: skipped}, SkipReason: map[testID]string{test: reason}}
	}
	noRoot := missingLanes{root: true}
	noGuests := missingLanes{guests: errors.New("no qemu")}
	const needsV1 = needs.ReasonKernel + "cgroup v1"
	tests := []struct {
		name    string
		lanes   []results
		missing missingLanes
		ok      bool
		want    string
	}{
		{"ran in one lane", []results{skippedWith(needs.ReasonUser), ran}, missingLanes{}, true, "lane user: 1 passed, 0 failed, 0 skipped"},
		{"ran in no lane", []results{skippedWith("x"), skippedWith("y"), skippedWith("x")}, missingLanes{}, false, "FAIL: m A ran in no lane: x; y\n"},
		{"no root", []results{skippedWith(needs.ReasonRoot + ": to mount")}, noRoot, true, "not run: m A (needs: root: to mount)"},
		{"no root, other reason", []results{skippedWith(needs.ReasonMissing + "redis-server")}, noRoot, false, "ran in no lane: needs: an installed redis-server"},
		{"no root, no cgroups", []results{skippedWith("needs: cgroups")}, noRoot, true, "not run: m A (needs: cgroups)"},
		{"no guests", []results{skippedWith(needsV1)}, noGuests, true, "did not run: no qemu\nnot run: m A (" + needsV1},
		{"no guests to boot", []results{skippedWith(needs.ReasonGuest)}, noGuests, true, "not run: m A (needs: a guest)"},
		{"no suitable guest", []results{skippedWith(needsV1)}, missingLanes{}, false, "ran in no lane: " + needsV1},
		{"ran only in the release", []results{skippedWith("x"), {Lane: releasedLane, Outcome: ran.Outcome}}, missingLanes{}, false, "ran in no lane: x"},
		{"flaky in the release", []results{{Lane: releasedLane, Outcome: map[testID]outcome{test: failed}, PassedOnRerun: []testID{test}}}, missingLanes{}, true, "FLAKY: m A"},
		{"failed in the release", []results{{Lane: releasedLane, Outcome: map[testID]outcome{test: failed}}}, missingLanes{}, false, "lane released: FAIL m A"},
		{"some lanes", []results{skippedWith("x")}, missingLanes{partial: true}, true, "1 skipped"},
		{"TestMain failed", []results{{Lane: rootLane, FailedPackages: []string{"m"}}}, missingLanes{}, false, "lane root: FAIL m\n"},
		{"leak", []results{{Lane: rootLane, Leaked: []string{"17"}}}, missingLanes{}, false, "killed leaked processes: 17"},
		{"go test failed", []results{{Lane: rootLane, Broken: true}}, missingLanes{}, false, "go test failed outside of any test"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			var output strings.Builder
			if ok := report(&output, tt.lanes, tt.missing, nil); ok != tt.ok || !strings.Contains(output.String(), tt.want) {
				t.Errorf("report() = %v, want %v and %q; output:\n%s", ok, tt.ok, tt.want, &output)
			}
		})
	}
}
