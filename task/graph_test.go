package task

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

func processesNamed(names ...string) []Process {
	var ps []Process
	for _, n := range names {
		p := DefaultProcess()
		p.Name, p.Cmdline = n, "true"
		ps = append(ps, p)
	}
	return ps
}

func TestEdges(t *testing.T) {
	tk := DefaultTask()
	tk.Name, tk.Processes = "x", processesNamed("a", "b", "c")
	tk.Constraints = []Constraint{{Order: []string{"a", "b", "c"}}, {Order: []string{"a", "b"}}, {Order: []string{"c"}}, {Order: []string{"nobody", "c"}}}
	tk.Processes[2].After = []Edge{{Process: "a", When: WhenReady}, {Process: "b", When: ""}, {Process: "a", When: WhenStarted}, {Process: "a", When: WhenReady}, {Process: "nobody", When: WhenReady}}
	want := [][]Edge{
		nil,
		{{Process: "a", When: WhenSuccess}},
		{{Process: "b", When: WhenSuccess}, {Process: "a", When: WhenReady}, {Process: "a", When: WhenStarted}},
	}
	if diff := cmp.Diff(want, tk.Edges()); diff != "" {
		t.Errorf("mismatch (-want +got):\n%s", diff)
	}
}

// reaches is the reference: a graph has a cycle if some process can be reached from
// itself.
func reaches(edges map[int][]int, n int) [][]bool {
	reach := make([][]bool, n)
	for i := range reach {
		reach[i] = make([]bool, n)
		for _, j := range edges[i] {
			reach[i][j] = true
		}
	}
	for k := range n {
		for i := range n {
			for j := range n {
				reach[i][j] = reach[i][j] || reach[i][k] && reach[k][j]
			}
		}
	}
	return reach
}

func TestCycles(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		n := rapid.IntRange(1, 8).Draw(t, "processes")
		var links []link
		edges := make(map[int][]int)
		for range rapid.IntRange(0, 12).Draw(t, "links") {
			l := link{from: rapid.IntRange(0, n-1).Draw(t, "from"), to: rapid.IntRange(0, n-1).Draw(t, "to")}
			links, edges[l.from] = append(links, l), append(edges[l.from], l.to)
		}
		reach := reaches(edges, n)
		cyclic := make(map[int]bool)
		for i := range n {
			if reach[i][i] {
				cyclic[i] = true
			}
		}
		found := findCycles(n, links)
		if (len(found) > 0) != (len(cyclic) > 0) {
			t.Fatalf("found %d cycles; nodes in cycles: %v", len(found), cyclic)
		}
		reported := make(map[int]bool)
		for _, cycle := range found {
			for i, l := range cycle {
				if reported[l.from] {
					t.Errorf("node %d is reported twice: %v", l.from, found)
				}
				reported[l.from] = true
				if next := cycle[(i+1)%len(cycle)]; l.to != next.from || !slices.Contains(edges[l.from], l.to) {
					t.Errorf("not a cycle: %v", cycle)
				}
			}
		}
		// Any remaining cycle must contain one of the reported processes.
		for i := range cyclic {
			touches := reported[i]
			for j := range reported {
				touches = touches || reach[i][j] && reach[j][i]
			}
			if !touches {
				t.Errorf("node %d is in a cycle, but no nearby cycle is reported: %v", i, found)
			}
		}
	})
}

func TestLongChains(t *testing.T) {
	const n = 10_000
	tk := DefaultTask()
	tk.Name = "chain"
	names := make([]string, n)
	for i := range n {
		names[i] = fmt.Sprint("p", i)
	}
	tk.Processes = processesNamed(names...)
	tk.Constraints = []Constraint{{Order: names}}
	begin := time.Now()
	if problems := tk.Validate(); problems != nil {
		t.Errorf("got %v, want no problems", problems[0])
	}
	if edges := tk.Edges(); len(edges) != n || len(edges[n-1]) != 1 {
		t.Error("edges are missing")
	}
	tk.Constraints[0].Order = append(slices.Clone(names), "p0")
	problems := tk.Validate()
	if len(problems) != 1 || !strings.Contains(problems[0].Sentence, "p0 → p1 → p2 → p3 → p4 → p5 → … → p9995 → p9996 → p9997 → p9998 → p9999 → p0;") {
		t.Errorf("got %v, want one abbreviated cycle", problems)
	}
	// All processes of the second half wait for the same ten.
	tk.Constraints = nil
	for i := n / 2; i < n; i++ {
		for j := range 10 {
			tk.Processes[i].After = append(tk.Processes[i].After, Edge{Process: names[j], When: WhenExit})
		}
	}
	if problems := tk.Validate(); problems != nil || len(tk.Edges()[n-1]) != 10 {
		t.Errorf("got %v, want no problems and 10 edges", problems)
	}
	if elapsed := time.Since(begin); elapsed > 20*time.Second {
		t.Errorf("took %v", elapsed)
	}
}

func TestNearest(t *testing.T) {
	fields := []string{"name", "processes", "max_failures", "max_concurrency", "min_duration", "daemon", "final", "env"}
	for word, want := range map[string]string{
		"nmae": "name", "procesess": "processes", "max_failure": "max_failures", "Daemon": "daemon", "maxfailures": "max_failures",
		"min-duration": "min_duration", "evn": "env", "finl": "final", "xyz": "", "": "", "entirely_else": "", strings.Repeat("x", 1000): "",
	} {
		if got := Nearest(word, fields); got != want {
			t.Errorf("Nearest(%q) = %q, want %q", word, got, want)
		}
	}
}

func TestQuote(t *testing.T) {
	long := Quote(strings.Repeat("é", 1000) + "\n")
	if len(long) > 160 {
		t.Errorf("the quoted string has %d bytes, want at most 160", len(long))
	}
	if !strings.Contains(long, "…") {
		t.Errorf("got %s, want an ellipsis in it", long)
	}
	if want := `é\n"`; !strings.HasSuffix(long, want) {
		t.Errorf("got %s, want suffix %s", long, want)
	}
	for _, broken := range []string{"\ufffd", `\x`} {
		if strings.Contains(long, broken) {
			t.Errorf("got %s, want no split character (%s)", long, broken)
		}
	}
	if got := Quote("a\x00b"); got != `"a\x00b"` {
		t.Error(got)
	}
}
