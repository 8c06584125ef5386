package shares

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// The running processes without cpu divide what the others leave.
func TestProcessShares(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest|needs.InOtherGuests)
	requireCPUController(t)
	f := newFixture(t)
	f.run("t", `{resources: {cpu: 0.5}, processes: [
  {name: migrate, cmdline: "true", resources: {cpu: 0.5}},
  {LOOP(server), resources: {cpu: 0.4}, after: [migrate]},
  {LOOP(worker), after: [migrate]},
  {name: indexer, argv: [sleep, "1000"], after: [migrate]},
  {name: report, cmdline: "true", final: true}]}`)
	f.CheckRatio("server", "worker", 8)

	f.dewar("stop", "t", "indexer")
	f.CheckRatio("server", "worker", 4)

	f.dewar("resize", "t", "server", "--cpu", "0.5") // leaves nothing
	f.CheckRatio("server", "worker", 10)

	f.dewar("resize", "t", "--cpu", "2")
	f.CheckRatio("worker", "server", 3)
}

// Nice scales the share of a process, relative to the other processes of its task.
func TestProcessNice(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest)
	requireCPUController(t)
	f := newFixture(t)
	f.run("t", `{nice: 2, processes: [{LOOP(normal)}, {LOOP(low), nice: 7}, {LOOP(large), nice: 7, resources: {cpu: 3}}]}`)
	f.CheckRatio("normal", "low", 3)
	f.CheckRatio("large", "normal", 1)
}

// A negative nice raises the share of a process within its task.
func TestNegativeProcessNice(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest)
	needs.Root(t)
	requireCPUController(t)
	f := newFixture(t)
	f.run("t", `{processes: [{LOOP(normal)}, {LOOP(high), nice: -5}]}`)
	f.CheckRatio("high", "normal", 3)
}

// cpu_hard limits a task and a process although the CPU has time left, also after a resize.
func TestHardLimit(t *testing.T) {
	needs.AnyUser(t)
	needs.Repeat(t, needs.InV2Guest|needs.InOtherGuests)
	requireCPUController(t)
	f := newFixture(t)
	f.run("limited", `{resources: {cpu_hard: 0.15}, processes: [{LOOP(first)}, {LOOP(second)}]}`)
	f.run("open", `{processes: [{LOOP(free)}, {LOOP(capped), resources: {cpu_hard: 0.04}}, {LOOP(resized)}]}`)
	f.dewar("resize", "open", "resized", "--cpu-hard", "0.04")
	stop := f.Run("first", "second", "capped", "resized", "free")
	defer stop()

	// A stall of a virtual CPU is charged to the loop that was running. The kernel throttles it for longer
	// afterward, but a short sample may end before that.
	var problems []string
	for _, sampleTime := range []time.Duration{time.Second, 2 * time.Second, 4 * time.Second} {
		problems = measureHardLimits(t, f, sampleTime)
		if len(problems) == 0 {
			return
		}
	}
	t.Error(strings.Join(problems, "\n"))
}

// measureHardLimits measures the loops of TestHardLimit until the unlimited one has used sampleTime, and
// describes those that have missed their limit.
func measureHardLimits(t *testing.T, f *fixture, sampleTime time.Duration) (problems []string) {
	t.Helper()
	// Without limits, each of these would get at least as much as free.
	groups := [][]string{{"first", "second"}, {"capped"}, {"resized"}}
	limits := []float64{0.15, 0.04, 0.04}
	used := func(loops ...string) (sum time.Duration) {
		for _, name := range loops {
			sum += f.Used(name)
		}
		return sum
	}
	start := time.Now()
	var before []time.Duration
	for _, loops := range groups {
		before = append(before, used(loops...))
	}
	target := used("free") + sampleTime
	wait.Until(t, "the unlimited loop to run", func() bool { return used("free") >= target })
	for i, loops := range groups {
		cores := float64(used(loops...)-before[i]) / float64(time.Since(start))
		t.Logf("%v used %.3f CPUs", loops, cores)
		if cores == 0 || cores > 1.5*limits[i] {
			problems = append(problems, fmt.Sprintf("%v used %.3f CPUs, want at most %v", loops, cores, limits[i]))
		}
	}
	return problems
}
