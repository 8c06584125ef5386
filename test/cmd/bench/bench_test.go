package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/hostinfo"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

// TestMain lets the test binary be the payload that it measures.
func TestMain(m *testing.M) {
	if len(os.Args) > 2 && commands[os.Args[1]] != nil {
		exitOn(commands[os.Args[1]](os.Args[2:]))
		return
	}
	os.Exit(m.Run())
}

func newTestBench(t *testing.T, bin string) *bench {
	t.Helper()
	tempDir, err := os.MkdirTemp("", "dewar-bench-") // short names, accessible to the measured programs
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(tempDir); err != nil {
			t.Error(err)
		}
	})
	b, err := newBench(options{bin: bin, quick: true}, tempDir)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// TestPrivateMemory limits the private memory of a shim, which does not depend on the load of
// the host.
func TestPrivateMemory(t *testing.T) {
	needs.Time(t)
	b := newTestBench(t, programs.Dir(t))
	rows, err := measureMemory(b, 1)
	if err != nil {
		t.Fatal(err)
	}
	i := slices.IndexFunc(rows, func(r Row) bool { return r.By == "shim, own" })
	if i < 0 {
		t.Fatal("the shim was not measured")
	}
	if got := rows[i].Values[0]; got <= 0 || got > 1 {
		t.Errorf("the shim has %.2f MB of private memory, want at most 1 MB", got)
	}
}

func TestQuantile(t *testing.T) {
	for _, c := range []struct {
		values []float64
		q      float64
		want   float64
	}{
		{[]float64{7}, 0.5, 7},
		{[]float64{7}, 0.95, 7},
		{[]float64{4, 1, 3, 2}, 0.5, 2.5},
		{[]float64{3, 1, 2}, 0.5, 2},
		{[]float64{1, 2, 3, 4, 5, 6, 7, 8, 9, 10}, 0.95, 10},
		{[]float64{20, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19}, 0.95, 19},
	} {
		if got := quantile(c.values, c.q); got != c.want {
			t.Errorf("quantile(%v, %v) = %v, want %v", c.values, c.q, got, c.want)
		}
	}
}

func TestFormatMedian(t *testing.T) {
	for want, samples := range map[string][]float64{
		"380":  {361, 384, 402},
		"53":   {53.111, 53.112, 53.113},
		"0.8":  {0.71, 0.84, 1.17},
		"50":   {40, 48, 900},
		"48":   {45, 46, 48, 49, 900},
		"1250": {1250},
		"0":    {0, 0, 1},
	} {
		if got := formatMedian(samples); got != want {
			t.Errorf("formatMedian(%v) = %s, want %s", samples, got, want)
		}
	}
}

func TestPrint(t *testing.T) {
	var r Report
	r.add(firstExec, []Row{{By: dewarRow, Unit: "ms", Values: []float64{50, 30}}})
	var out strings.Builder
	r.print(&out)
	if want := "dewar 40 30 50 ms 2"; !strings.Contains(strings.Join(strings.Fields(out.String()), " "), want) {
		t.Errorf("the table lacks %q:\n%s", want, out.String())
	}
}

// A repeated measurement replaces the previous results. Others keep their date and
// position.
func TestKeep(t *testing.T) {
	file := filepath.Join(t.TempDir(), "json")
	old := Report{Begun: time.Date(2026, 11, 23, 0, 0, 0, 0, time.UTC), Host: hostinfo.Facts{Commit: "51e2d3a"}}
	old.add(runContainer, []Row{{By: "old"}})
	old.add(listTasks, []Row{{By: "older", Measured: "2026-10-01, 0"}})
	old.add("no longer done", []Row{{By: "gone"}})
	old.add("start, first exec", []Row{{By: "kept"}, {By: "likewise"}})
	for i := range old.Rows {
		old.Rows[i].Median, old.Rows[i].P95 = 0, 0 // JSON has no NaN
	}
	if err := old.write(file); err != nil {
		t.Fatal(err)
	}
	var r Report
	r.add(runContainer, []Row{{By: "new"}})
	if err := r.mergePrevious(file); err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, row := range r.Rows {
		got = append(got, row.By+"/"+row.Measured)
	}
	want := []string{"kept/2026-11-23, 51e2d3a", "likewise/2026-11-23, 51e2d3a", "new/", "older/2026-10-01, 0"}
	if !slices.Equal(got, want) {
		t.Errorf("the report has %q, want %q", got, want)
	}
}

// TestPage checks that the tables of the manual show the recorded results.
func TestPage(t *testing.T) {
	var r Report
	if err := r.mergePrevious("../../../docs/contributing/bench.json"); err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile("../../../docs/contributing/benchmarks.md")
	if err != nil {
		t.Fatal(err)
	}
	stale := strings.Replace(string(page), "| Search them |", "| stale |", 1)
	if got, err := r.fillTables(stale); err != nil || got != string(page) {
		t.Errorf("benchmarks.md differs from bench.json (error: %v); run make bench ONLY=none", err)
	}
	if _, err := r.fillTables("no markers\n"); err == nil {
		t.Error("a page without markers was accepted")
	}
}

func TestClusterTableWithShares(t *testing.T) {
	var r Report
	r.add(clusters, []Row{
		{By: clusterMetrics[submitOne].of(nomadColumn), Unit: "ms", Values: []float64{300}},
		{By: clusterMetrics[submitOne].of(mesosColumn), Unit: "ms", Values: []float64{100}},
		{By: clusterMetrics[shareOne].of(mesosColumn), Unit: "%", Values: []float64{40}},
	})
	table := r.clusterTable()
	if got, want := table[len(table)-1], []string{clusterMetrics[shareOne].name, "", "40%"}; !slices.Equal(got, want) {
		t.Errorf("the last line is %q, want %q", got, want)
	}
}

// TestReadmeComparison checks that the README's rows show the recorded results. Memory without tasks
// is among them because it is Dewar's weakest.
func TestReadmeComparison(t *testing.T) {
	var r Report
	if err := r.mergePrevious("../../../docs/contributing/bench.json"); err != nil {
		t.Fatal(err)
	}
	readme, err := os.ReadFile("../../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range []clusterMetric{clusterMetrics[submitOne], clusterMetrics[rollingUpdate], clusterMetrics[memoryPerTask]} {
		cells := []string{m.name, r.cell(clusters, m.of(nomadColumn)), r.cell(clusters, m.of(mesosColumn))}
		if row := "| " + strings.Join(cells, " | ") + " |"; !strings.Contains(string(readme), row) {
			t.Errorf("the README lacks the row %s", row)
		}
	}
}
