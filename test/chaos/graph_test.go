package chaos

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dewarhq/dewar/test/support/programs"
)

// node is a process of a graph with its expected result.
type node struct {
	name        string
	codes       []int // exit status of run 0, 1, …
	maxFailures int
	duration    time.Duration
	lines       int
	rotate      bool
	after       []string
	when        string
	port        int
	gate        string // a file that must exist before the duration begins
}

type graph struct {
	nodes       []node
	concurrency int
}

// taskFile returns the graph as a task file.
func (g graph) taskFile(f *fixture) []byte {
	type m = map[string]any
	var processes []m
	for _, n := range g.nodes {
		argv := []string{
			programs.Path(f.t, "test/payload"), "-evidence", f.ledgerDir,
			"-lines", strconv.Itoa(n.lines), "-for", n.duration.String(), "-codes", joinInts(n.codes),
		}
		if n.port != 0 {
			argv = append(argv, "-port", strconv.Itoa(n.port))
		}
		if n.gate != "" {
			argv = append(argv, "-gate", n.gate)
		}
		p := m{"name": n.name, "argv": argv, "max_failures": n.maxFailures, "min_duration": "20ms"}
		var after []m
		for _, a := range n.after {
			after = append(after, m{"process": a, "when": n.when})
		}
		if after != nil {
			p["after"] = after
		}
		if n.rotate {
			p["logger"] = m{"mode": "rotate", "rotate": m{"log_size": 2000, "backups": 50}}
		}
		processes = append(processes, p)
	}
	data, err := json.MarshalIndent(m{"name": "chaos", "processes": processes, "max_failures": 0, "max_concurrency": g.concurrency}, "", " ")
	if err != nil {
		f.t.Fatal(err)
	}
	return data
}

func joinInts(codes []int) string {
	words := make([]string, len(codes))
	for i, c := range codes {
		words[i] = strconv.Itoa(c)
	}
	return strings.Join(words, ",")
}

// sixtyProcesses returns a graph of sixty processes in five layers, with known exit statuses.
// Some runs fail and are retried, and some processes fail permanently.
func sixtyProcesses(unit time.Duration) graph {
	g := graph{concurrency: 24}
	for i := range 60 {
		n := node{
			name: fmt.Sprintf("p%02d", i), codes: []int{0}, maxFailures: 1,
			duration: unit * time.Duration(1+i%7), lines: 40 * (i % 5), rotate: i%4 == 1, when: "exit",
		}
		switch i % 6 {
		case 1:
			n.codes, n.maxFailures = []int{1, 0}, 2
		case 2:
			n.codes, n.maxFailures = []int{3, 117, 0}, 5
		case 3:
			n.codes, n.maxFailures = []int{9, 8}, 2
		}
		if i >= 12 {
			n.after = []string{fmt.Sprintf("p%02d", i-12), fmt.Sprintf("p%02d", (i*7)%12)}
		}
		g.nodes = append(g.nodes, n)
	}
	return g
}

// check compares the journal, the ledgers and the logs. If allowLost is set, runs may have been
// lost. Such a run may be missing from the ledger or be complete there; it is repeated and does
// not count as a failure.
func (f *fixture) check(g graph, allowLost bool) {
	f.t.Helper()
	exits := map[string][]entry{}
	for _, e := range f.journal() {
		if e.Type == "ended" {
			exits[e.Process] = append(exits[e.Process], e)
		}
	}
	for _, n := range g.nodes {
		f.checkRuns(n, exits[n.name], allowLost)
		f.checkLedger(n, exits[n.name], allowLost)
		f.checkLogs(n, exits[n.name])
	}
	if f.shimPID() != 0 || f.supervisorPID() != 0 { // dewar wait gives them only three seconds
		f.waitForCleanup()
	}
	if leaked := f.leakedProcesses(); leaked != nil {
		f.t.Errorf("leaked processes: %s", strings.Join(leaked, "; "))
	}
	if hasCgroups(f.t) {
		f.checkNoCgroups()
	}
}

// checkRuns checks that the journal has the expected runs and exit statuses.
func (f *fixture) checkRuns(n node, exits []entry, allowLost bool) {
	f.t.Helper()
	var codes []int
	for i, e := range exits {
		if e.Run != i {
			f.t.Errorf("%s: exit record %d is for run %d", n.name, i, e.Run)
		}
		switch {
		case e.State == "LOST" && allowLost:
		case e.Exit == nil:
			f.t.Errorf("%s run %d: got %s with signal %d, want a normal exit", n.name, e.Run, e.State, e.Signal)
		default:
			if want := n.codes[min(e.Run, len(n.codes)-1)]; *e.Exit != want {
				f.t.Errorf("%s run %d: got exit status %d in the journal, want %d", n.name, e.Run, *e.Exit, want)
			}
			codes = append(codes, *e.Exit)
		}
	}
	if !allowLost && !slices.Equal(codes, n.codes) {
		f.t.Errorf("%s: got exit statuses %v in the journal, want %v", n.name, codes, n.codes)
	}
}

// checkLedger compares the journal with the process's own ledger.
func (f *fixture) checkLedger(n node, exits []entry, allowLost bool) {
	f.t.Helper()
	starts, ended := map[int]int{}, map[int]ledgerEntry{}
	for _, b := range f.ledger(n.name) {
		switch b.event {
		case "begin":
			starts[b.run]++
		case "end":
			ended[b.run] = b
		case "overlap":
			output, _ := os.ReadFile(filepath.Join(f.logDir(n.name, b.run), "stderr")) // it may have been lost with its run
			f.t.Errorf("%s run %d found its port held by another run: %s", n.name, b.run, output)
		}
	}
	for _, run := range slices.Sorted(maps.Keys(starts)) {
		if starts[run] > 1 {
			f.t.Errorf("%s run %d was started %d times", n.name, run, starts[run])
		}
		if run >= len(exits) {
			f.t.Errorf("%s run %d ran but is not in the journal", n.name, run)
		}
	}
	const maxSkew = 20 * time.Second // between a process's last record and its exit; a busy host can stall for seconds
	for _, e := range exits {
		if allowLost && e.State == "LOST" {
			continue
		}
		b, ok := ended[e.Run]
		if !ok {
			f.t.Errorf("%s run %d is %s in the journal but never finished", n.name, e.Run, e.State)
			continue
		}
		if skew := time.Duration(e.At.Wall - b.wall); skew < -time.Millisecond || skew > maxSkew {
			f.t.Errorf("%s run %d: the journal's exit time is off by %s", n.name, e.Run, skew)
		}
	}
}

func (f *fixture) logDir(process string, run int) string {
	return filepath.Join(f.dir().Sandbox(), ".logs", process, strconv.Itoa(run))
}

// checkLogs checks the log lines of every run that exited by itself.
func (f *fixture) checkLogs(n node, exits []entry) {
	f.t.Helper()
	for _, e := range exits {
		if e.State == "LOST" {
			continue
		}
		base := filepath.Join(f.logDir(n.name, e.Run), "stdout")
		var got strings.Builder
		for i := 60; i >= 0; i-- {
			name := base
			if i > 0 {
				name = fmt.Sprintf("%s.%d", base, i)
			}
			data, err := os.ReadFile(name)
			if err != nil && !errors.Is(err, os.ErrNotExist) {
				f.t.Fatal(err)
			}
			got.Write(data)
		}
		var want strings.Builder
		for i := range n.lines {
			fmt.Fprintf(&want, "line %d\n", i)
		}
		if got.String() != want.String() {
			f.t.Errorf("%s run %d: got %d log bytes, want %d", n.name, e.Run, got.Len(), want.Len())
		}
	}
}
