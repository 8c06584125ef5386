package released

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/soak"
)

// step is one element of a sequence: a command, or the passing of days if args is nil.
type step struct {
	args     []string // of dewar
	readOnly bool
}

func (s step) String() string {
	if s.args == nil {
		return fmt.Sprintf("# %d days pass", daysPerStep)
	}
	return "dewar " + strings.Join(s.args, " ")
}

// daysPerStep exceeds the 48 hours for which a scheduler keeps terminated tasks.
const daysPerStep = 3

// passDays is the template of the step in which days pass.
const passDays = ""

// scenario describes the sequences for one kind of system.
type scenario struct {
	// start returns a new system without workloads that uses the programs in bin.
	start func(t *testing.T, bin string) system

	// first is the command with which every sequence begins.
	first string

	// changes and queries are templates, which are chosen with equal probability. A template has
	// one or more commands, separated by semicolons. A word such as a|b|c stands for one of its
	// alternatives, which may be empty.
	changes, queries []string

	// script is a sequence that always runs, for the paths that random ones rarely take. Only the
	// surroundings may differ in it, so that an entry of DifferencesFile that is too wide cannot hide a break there.
	script []scriptLine
}

// scriptLine is one command of a script.
type scriptLine struct {
	command string
	starts  string // the workloads that it starts with the release, which shows that it takes the intended path
}

// generate returns n random steps.
func (sc scenario) generate(rng soak.Rand, n int) []step {
	templates := slices.Concat(sc.changes, sc.queries)
	var steps []step
	for len(steps) < n {
		chosen := rng.IntN(len(templates))
		for command := range strings.SplitSeq(templates[chosen], ";") {
			steps = append(steps, step{args: chooseArgs(rng, command), readOnly: chosen >= len(sc.changes)})
		}
	}
	return steps[:n]
}

// chooseArgs picks one alternative for each word of a command.
func chooseArgs(rng soak.Rand, command string) []string {
	var args []string
	for word := range strings.FieldsSeq(command) {
		alternatives := strings.Split(word, "|")
		if arg := alternatives[rng.IntN(len(alternatives))]; arg != "" {
			args = append(args, arg)
		}
	}
	return args
}

// compareSequences gives the script and random sequences of steps to the last release and to the tree.
func compareSequences(t *testing.T, sc scenario, sequences, length int) {
	c := comparison{
		scenario:    sc,
		test:        comparisonPrefix + t.Name(),
		releaseBin:  programs.LastRelease().AllPrograms(t),
		treeBin:     programs.Dir(t),
		differences: loadDifferences(t),
	}
	sequences = soak.Times(t, sequences)
	soak.Record(t, "random commands for the last release and the tree", sequences*length, "the same exit statuses and workloads")
	t.Run("script", func(t *testing.T) {
		t.Parallel()
		c.runScript(t)
	})
	for i := range sequences {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			t.Parallel()
			for steps := sc.generate(soak.NewRand(t), length); len(steps) > 0; {
				steps = c.run(t, steps)
			}
		})
	}
}

// comparison runs the steps of a scenario with two sets of programs.
type comparison struct {
	scenario
	test                string // as named in DifferencesFile
	releaseBin, treeBin string
	differences         Differences
}

// runScript applies the script to two new systems, and fails at the first difference.
func (c comparison) runScript(t *testing.T) {
	release := c.start(t, c.releaseBin)
	defer release.stop()
	tree := c.start(t, c.treeBin)
	defer tree.stop()

	for _, line := range c.script {
		s := step{args: strings.Fields(line.command)}
		want := apply(release, s)
		if strings.Join(want.workloads.started, " ") != line.starts {
			t.Fatalf("%s did not start [%s] with the release:\n%s", s, line.starts, want)
		}
		got := apply(tree, s)
		if report := describeDifference(s, want, got); report != "" {
			t.Fatalf("%s\nthe tree's output:\n%s", report, got.output)
		}
		checkSurroundings(t, c.differences, c.test, want.workloads.surroundings, got.workloads.surroundings)
	}
}

// describeDifference returns the text that entries of DifferencesFile match, or "" if the outcomes are alike.
// It omits the tree's output: a rule that is too wide prints the same message as the intended one.
func describeDifference(s step, release, tree outcome) string {
	if tree.status == release.status && tree.workloads.equal(release.workloads) {
		return ""
	}
	return fmt.Sprintf("%s\nrelease: %s\ntree: status %d; %s\n", s, release, tree.status, tree.workloads)
}

// run applies steps to two new systems, and fails at the first difference that is not accepted.
// After an accepted one, the systems may no longer be alike, so run returns the remaining steps.
func (c comparison) run(t *testing.T, steps []step) (remaining []step) {
	release := c.start(t, c.releaseBin)
	defer release.stop()
	tree := c.start(t, c.treeBin)
	defer tree.stop()

	steps = slices.Insert(slices.Clone(steps), 0, step{args: strings.Fields(c.first)})
	for i, s := range steps {
		want := apply(release, s)
		t.Logf("%s: status %d; %s", s, want.status, want.workloads)
		if i == 0 && (want.status != 0 || len(want.workloads.running) == 0) {
			t.Fatalf("the release did not deploy the workloads:\n%s", want)
		}
		if want.status == cmdio.ExitUsage {
			continue // no script for the release depends on it, and the tree may accept more
		}
		got := apply(tree, s)
		report := describeDifference(s, want, got)
		if report == "" {
			checkSurroundings(t, c.differences, c.test, want.workloads.surroundings, got.workloads.surroundings)
			continue
		}
		if i == 0 || !c.differences.Accept(c.test, report) { // every sequence depends on the first step
			t.Fatalf("this difference is not declared in %s:\n%s\nthe tree's output:\n%s", DifferencesFile, report, got.output)
		}
		t.Logf("accepted: %s", report)
		if !s.readOnly {
			return steps[i+1:]
		}
	}
	return nil
}
