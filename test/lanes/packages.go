package main

import (
	"path/filepath"
	"slices"
	"strings"
)

// everything is the default list of packages.
var everything = []string{"./..."}

// longest are directories whose tests take so long that they should begin first, in this
// order.
var longest = []string{"test/scheduler", "supervisor", "test/chaos", "test/faults", "supervisor/shim", "test/mesos"}

// rootOnly are packages, in the notation of go list, whose tests do not depend on the user, so that only the
// root lane runs them. A test there that needs an ordinary user would run in no lane,
// which fails the check.
var rootOnly = []string{
	"internal/cli/cluster", "internal/cli/jobs", "internal/cli/show", "internal/cli/top", "internal/cli/tree", "task/...",
	"executor/agent", "executor/announce", "executor/taskinfo", "executor/status", "executor/session",
	"healthcheck/judge", "healthcheck/watch", "internal/minimesos/...", "scheduler/...",
	"supervisor/control", "supervisor/metrics", "supervisor/journal", "supervisor/machine",
	"test/bench", "test/images", "test/lanes", "test/released", "test/remedies", "test/sim", "test/soak/...", "test/vm",
}

// sameForEveryUser matches tests of the other packages that the user lane leaves out: they
// take long, and are about nodes of the scheduler, terminals, browsers, source code and moments of death,
// not about what a user may do.
const sameForEveryUser = "^Test(" +
	"LeaderIs|DiskIsLost|Commands$|ScheduleSurvives|UpdateSurvives|MessageFaults|SchedulerIsKilled|SchedulerDies|FrameworkIs|" +
	"ExecutorIsMissing|IdleScheduler|GPUs|BatchRunsOnce|TwoOfOneFramework|AgentDies|LocalIsNotHeard|" +
	"ChangesSurvive|UpdateWaits|Drain|MesosMaintenance|WhyItStays|MixedVersions|OldCommands|LogsThrough|PagesOfFollower|Browser|ManyTabs|Keyboard|" +
	"Live|Interrupt|Hangup|Terminal|StatusOnTerminal|ProgressOnTerminal|TopLive|MoreProcesses|VerbsLeave|" +
	"SupervisorDies|SupervisorsAreKilled|SupervisorAway|CrashPoints|DamagedFiles|LostTail|Quarantine|CheckStarved|FairToTheSilent|" +
	"SupervisorParts|AuroraClient|AuroraFindsLeader|Adopt|BadConnection|LostLaunch|MasterAndAgentAway|AgentRestarts)"

// raced are packages whose own code shares memory between goroutines, so that the root
// lane runs them with the race detector. It would only make the others slower, and the
// programs that tests start are built without it anyway. The supervisor's tests take four
// times as long with it, so only the selection in view-v1 has it.
var raced = []string{
	"executor", "executor/agent", "executor/announce", "healthcheck/...", "internal/launch", "internal/minimesos/...",
	"observer/access", "observer/pages", "observer/usage", "sandbox/cgroup", "sandbox/disk", "scheduler", "scheduler/api", "scheduler/client", "scheduler/master",
	"scheduler/pages", "scheduler/store", "supervisor/evidence",
}

// wholePrograms are packages whose tests mostly start whole programs. A short run only
// runs mainPaths there.
var wholePrograms = []string{
	"cmd/...", "executor", "packaging/...", "sandbox/cgroup/...", "supervisor", "supervisor/evidence", "supervisor/shim/...",
	"internal/minimesos/...", "observer/usage", "scheduler", "test/...",
}

// mainPaths matches one test for each thing that people expect first: a task runs, ends
// and is killed, from the command line and under Mesos; it outlives a dead shim and a
// dead supervisor; and a task that an agent has lost is replaced.
const mainPaths = "^TestScripts$/^(run|kill|tail)$|^Test(AllSorts|KillSupervisor|KillShim|LaunchAndKill|Demonstration)$"

// mainPathsIn are the packages with these tests.
var mainPathsIn = []string{"./cmd/dewar", "./supervisor", "./test/chaos", "./test/mesos", "./test/scheduler"}

// tested is a template for go list that prints packages with tests, each with its
// directory.
const tested = "{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}\t{{.Dir}}{{end}}"

// testedBut returns all packages with tests, the longest first, except some.
func testedBut(tree string, without []string) ([]string, error) {
	packages, _, err := tests(tree, without)
	return packages, err
}

// tests returns the packages with tests that match no pattern, and those that match one,
// the longest first.
func tests(tree string, patterns []string) (others, matching []string, err error) {
	all, err := goTool(tree, "list", "-f", tested, "./...")
	if err != nil {
		return nil, nil, err
	}
	type place struct{ name, dir string }
	var packages []place
	for line := range strings.Lines(all) {
		name, dir, _ := strings.Cut(strings.TrimSpace(line), "\t")
		at, err := filepath.Rel(tree, dir)
		if err != nil {
			return nil, nil, err
		}
		packages = append(packages, place{name, at})
	}
	slices.SortStableFunc(packages, func(a, b place) int { return turn(a.dir) - turn(b.dir) })
	for _, p := range packages {
		list := &others
		if slices.ContainsFunc(patterns, func(pattern string) bool { return matches(pattern, p.dir) }) {
			list = &matching
		}
		*list = append(*list, p.name)
	}
	return others, matching, nil
}

// turn returns the place of a directory in longest, or one after all of them.
func turn(dir string) int {
	if i := slices.Index(longest, dir); i >= 0 {
		return i
	}
	return len(longest)
}

// matches reports whether a directory matches a pattern like task or task/..., which
// includes what is below.
func matches(pattern, dir string) bool {
	top, all := strings.CutSuffix(pattern, "/...")
	return dir == top || all && strings.HasPrefix(dir, top+"/")
}
