package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// Names of measurements.
const (
	firstExec  = "start, first exec"
	inSequence = "100 × true in sequence"
	inParallel = "50 × true in parallel"
	memoryOf1  = "memory, 1 sleeping process"
	memoryOf10 = "memory, 10 sleeping processes"
	memoryOf50 = "memory, 50 sleeping processes"
)

// measurements lists all measurements in order.
var measurements = []struct {
	name    string
	measure func(*bench) ([]Row, error)
}{
	{clusters, measureClusters},
	{failedRequests, measureTraffic},
	{firstExec, measureStart},
	{runContainer, measureRunContainer},
	{inSequence, func(b *bench) ([]Row, error) { return compare(b, chain(100), bashChain(100)) }},
	{inParallel, func(b *bench) ([]Row, error) { return compare(b, wide("wide", 50, 0), bashWide(50)) }},
	{memoryOf1, func(b *bench) ([]Row, error) { return measureMemory(b, 1) }},
	{memoryOf10, func(b *bench) ([]Row, error) { return measureMemory(b, 10) }},
	{memoryOf50, func(b *bench) ([]Row, error) { return measureMemory(b, 50) }},
	{"idle, 50 sleeping processes", measureIdle},
	{thousandChecks, measureChecks},
	{printLogs, measurePrintLogs},
	{searchLogs, measureSearchLogs},
	{listTasks, measureListing},
	{listOldTasks, measureOldTasks},
	{scrapeTasks, measureScrape},
}

// untilExit ends the names of the rows that last until the program has exited.
const untilExit = ", until exit"

// measureStart measures the time from before the program is started to the payload's
// first instruction, and in the same runs to the exit of the programs that are not daemons.
func measureStart(b *bench) ([]Row, error) {
	rows := newRows("ms", "bash", dewarRow, cgroupRow)
	exits := newRows("ms", "bash"+untilExit, dewarRow+untilExit, cgroupRow+untilExit)
	starters := []func(*bench, string) (func() error, error){startBash, startDewar(isolationNone), startDewar(isolationAuto)}
	for _, p := range peers() {
		rows = append(rows, Row{By: p.name, Unit: "ms"})
		starters = append(starters, p.startOne)
	}
	for range b.times {
		for i, start := range starters {
			started, exited, err := startOnce(b, start)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", rows[i].By, err)
			}
			rows[i].Values = append(rows[i].Values, started)
			if i < len(exits) {
				exits[i].Values = append(exits[i].Values, exited)
			}
		}
	}
	return append(rows, exits...), nil
}

// stampScript writes the time in microseconds to a file next to itself, and then marks that as done.
// A Go program would add its own initialization to the result.
const stampScript = `printf %s "${EPOCHREALTIME/[.,]}" >"$0.time"; : >"$0.done"`

// startOnce returns the milliseconds until the payload has started, and until the program has exited.
func startOnce(b *bench, start func(*bench, string) (func() error, error)) (started, exited float64, err error) {
	dir, err := b.dir()
	if err != nil {
		return 0, 0, err
	}
	script := filepath.Join(dir, "stamp")
	if err := os.WriteFile(script, []byte(stampScript), 0o644); err != nil {
		return 0, 0, err
	}
	startedAt := time.Now()
	stop, err := start(b, script)
	if err != nil {
		return 0, 0, err
	}
	err = waitFor("the payload has started", 30*time.Second, func() bool { return exists(script + ".done") })
	if err := errors.Join(err, stop()); err != nil {
		return 0, 0, err
	}
	exited = float64(time.Since(startedAt)) / 1e6
	content, err := os.ReadFile(script + ".time")
	if err != nil {
		return 0, 0, err
	}
	at, err := strconv.ParseInt(string(content), 10, 64)
	if err != nil {
		return 0, 0, err
	}
	return float64(at-startedAt.UnixMicro()) / 1e3, exited, nil
}

func startBash(_ *bench, script string) (func() error, error) {
	cmd := exec.Command("bash", script)
	return cmd.Wait, cmd.Start()
}

func startDewar(isolation string) func(*bench, string) (func() error, error) {
	return func(b *bench, script string) (func() error, error) {
		t := taskFile{Name: "start", Processes: []process{{Name: "first", Argv: []string{"bash", script}}}}
		run, err := b.newRun(t)
		if err != nil {
			return nil, err
		}
		cmd := run.command(isolation)
		return cmd.Wait, cmd.Start()
	}
}

// These are the flags of a task without cgroups, which is compared with
// programs that have none, and of one with them.
const (
	isolationNone = "--isolation=none"
	isolationAuto = "--isolation=auto"
)

// cgroupRow is the row for a task whose processes each have a cgroup, if that is
// possible.
const cgroupRow = "dewar with cgroups"

// compare measures a task and an equivalent command line of bash in turn. Bash runs in an empty
// directory.
func compare(b *bench, t taskFile, script string) ([]Row, error) {
	rows := newRows("ms", "bash", dewarRow, cgroupRow)
	for range b.times {
		bash := exec.Command("bash", "-c", script)
		var err error
		if bash.Dir, err = b.dir(); err != nil {
			return nil, err
		}
		ms, err := timed(bash)
		if err != nil {
			return nil, err
		}
		rows[0].Values = append(rows[0].Values, ms)
		for i, isolation := range []string{isolationNone, isolationAuto} {
			run, err := b.newRun(t)
			if err != nil {
				return nil, err
			}
			if ms, err = timed(run.command(isolation)); err != nil {
				return nil, err
			}
			rows[1+i].Values = append(rows[1+i].Values, ms)
		}
	}
	return rows, nil
}

func timed(cmd *exec.Cmd) (ms float64, err error) {
	start := time.Now()
	if out, err := cmd.CombinedOutput(); err != nil {
		return 0, fmt.Errorf("%s: %w\n%s", strings.Join(cmd.Args, " "), err, out)
	}
	return float64(time.Since(start)) / 1e6, nil
}

// chain returns n processes that run one after the other. Each one runs bash, because
// the compared bash script also starts bash for each.
func chain(n int) taskFile {
	g := wide("chain", n, 0)
	var order []string
	for _, p := range g.Processes {
		order = append(order, p.Name)
	}
	g.Constraints = []constraint{{order}}
	return g
}

func wide(name string, n, concurrency int) taskFile {
	g := taskFile{Name: name, MaxConcurrency: concurrency}
	for i := range n {
		g.Processes = append(g.Processes, process{Name: fmt.Sprintf("p%d", i), Cmdline: "true"})
	}
	return g
}

// bashTrue is the equivalent of one process, which also has a file for each stream.
const bashTrue = "bash -c true >$i.out 2>$i.err"

func bashChain(n int) string { return fmt.Sprintf("for i in {1..%d}; do %s; done", n, bashTrue) }
func bashWide(n int) string  { return fmt.Sprintf("for i in {1..%d}; do %s & done; wait", n, bashTrue) }
