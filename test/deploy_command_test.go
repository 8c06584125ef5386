package test

import (
	"slices"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
)

// deployCommand returns the arguments of a "dewar deploy" of a version, without a watch.
func (s *shop) deployCommand(version string) []string {
	isRunOnly := func(arg string) bool { return arg == "run" || arg == "--detach" || arg == "--replace" }
	return append([]string{"deploy"}, slices.DeleteFunc(s.deployArgs(version, "--watch", "0"), isRunOnly)...)
}

func TestConcurrentDeploysLeaveOneVersion(t *testing.T) {
	needs.Time(t)
	needs.AnyUser(t)
	t.Parallel()
	replaced := []string{"old stops", "new starts", "new serves"}
	for _, tc := range []struct {
		name          string
		first, second string // versions
		pause         string // the event of the first command at which the second one arrives
		firstStatus   int
		events        []string
	}{
		{"same version", "new", "new", "old stops", 0, replaced},
		{"another version", "new", "newer", "new starts", 0, slices.Concat(replaced, []string{"new stops", "newer starts", "newer serves"})},
		{"version that is being replaced", "new", "old", "old stops", 0, slices.Concat(replaced, []string{"new stops", "old starts", "old serves"})},
		{"version that an undo restores", "bad", "old", "bad stops", 1, undoEvents},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t, "auto")
			s.deploy("old")
			first := s.pauseCommand(tc.pause, s.deployCommand(tc.first))
			second := s.startJob(s.deployCommand(tc.second)...)
			second.awaitOutput("waiting for another")
			first.release()
			first.job.finish(tc.firstStatus)
			second.finish(0)
			s.expect(true, tc.events...)
		})
	}
}

func TestDeployLosesPower(t *testing.T) {
	needs.FullCheck(t)
	needs.Time(t)
	needs.Root(t)
	mkfs := needs.Program(t, "mkfs.ext4")
	needs.Program(t, "mount")
	t.Parallel()
	for _, tc := range deploymentSteps {
		t.Run(tc.step, func(t *testing.T) {
			t.Parallel()
			s := newShopOnDisk(t, mkfs)
			s.cutPowerDuringDeploy(tc.version, tc.step)
			s.expectOnly(tc.want)
		})
	}
}

func TestDeployLosesPowerUnderSystemd(t *testing.T) {
	needs.FullCheck(t)
	needs.Systemd(t)
	needs.Root(t)
	mkfs := needs.Program(t, "mkfs.ext4")
	needs.Program(t, "mount")
	for _, tc := range deploymentSteps {
		t.Run(tc.step, func(t *testing.T) {
			s := newShopOnDisk(t, mkfs)
			s.isolation = "cgroup"
			s.inScope = true
			s.cutPowerDuringDeploy(tc.version, tc.step)
			s.expectOnly(tc.want)
		})
	}
}

// cutPowerDuringDeploy replaces the version "old" with another, and cuts the power at a step. The boot ID
// stays, so "dewar resume --all" has to stand in for the resume at boot.
func (s *shop) cutPowerDuringDeploy(version, step string) {
	s.deploy("old")
	s.runProgram("sync", "-f", s.root) // it has been running for days
	s.pauseCommand(step, s.deployCommand(version)).cutPower(s.image())
}
