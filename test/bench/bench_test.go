package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/host"
	"github.com/dewarhq/dewar/test/needs"
	"github.com/dewarhq/dewar/test/programs"
)

// TestMain lets the test binary be the payload that it measures.
func TestMain(m *testing.M) {
	if len(os.Args) > 2 && commands[os.Args[1]] != nil {
		exitOn(commands[os.Args[1]](os.Args[2:]))
		return
	}
	os.Exit(m.Run())
}

// memoryMargin allows for the variation between runs.
const memoryMargin = 1.25

// TestMemoryTargets checks the targets for the private memory of a shim and an executor, which does
// not depend on the load of the host. make bench checks the others.
func TestMemoryTargets(t *testing.T) {
	needs.Time(t)
	tempDir, err := os.MkdirTemp("", "dewar-bench-") // short names, accessible to the measured programs
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(tempDir); err != nil {
			t.Error(err)
		}
	})
	b, err := newBench(programs.Dir(t), tempDir, 1, true)
	if err != nil {
		t.Fatal(err)
	}
	rows := map[string]string{"memory, 1 sleeping process": "shim, own", oneExecutor: "dewar, own"}
	report, err := b.measure(func(work string) bool { return rows[work] != "" })
	if err != nil {
		t.Fatal(err)
	}
	for work, by := range rows {
		i := slices.IndexFunc(report.Rows, func(r Row) bool { return r.Work == work && r.By == by })
		if i < 0 {
			t.Fatalf("%s: %s was not measured", work, by)
		}
		if got, limit := report.Rows[i].Median, targets[work][by].limit; got <= 0 || got > memoryMargin*limit {
			t.Errorf("%s: %s = %.2f MB, and the target is %g MB", work, by, got, limit)
		}
	}
}

// TestEveryTargetIsMeasured checks that every target has a measurement.
func TestEveryTargetIsMeasured(t *testing.T) {
	measured := map[string]bool{}
	for _, w := range measurements {
		measured[w.name] = true
	}
	for work := range targets {
		if !measured[work] {
			t.Errorf("%s has a target but was not measured", work)
		}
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

func TestJudge(t *testing.T) {
	medians := map[string]float64{"bash": 100}
	for _, c := range []struct {
		work, by string
		median   float64
		goal     string
		kept     string
	}{
		{"start, first exec", dewarRow, 40, "≤ 40", "yes"},
		{"start, first exec", dewarRow, 40.1, "≤ 40", "NO"},
		{"start, first exec", "s6", 1, "", ""},
		{"50 × true in parallel", cgroupRow, 200, "≤ 2 × bash", "yes"},
		{"50 × true in parallel", cgroupRow, 201, "≤ 2 × bash", "NO"},
		{"1,000 processes, max_concurrency 64", dewarRow, 399, "≥ 400", "NO"},
		{"idle, 50 sleeping processes", "dewar, CPU over 30 s", 0, "0", "yes"},
		{"idle, 50 sleeping processes", "dewar, CPU over 30 s", 1, "0", "NO"},
	} {
		goal, kept, _ := checkTarget(c.work, c.by, c.median, medians)
		if goal != c.goal || verdict(kept) != c.kept {
			t.Errorf("judge(%s, %s, %v) = %q %q, want %q %q", c.work, c.by, c.median, goal, verdict(kept), c.goal, c.kept)
		}
	}
}

func TestTable(t *testing.T) {
	var r Report
	r.add("start, first exec", []Row{{By: "bash", Unit: "ms", Values: []float64{3}}, {By: dewarRow, Unit: "ms", Values: []float64{30, 50}}})
	var out strings.Builder
	r.print(&out)
	for _, want := range []string{"dewar  40", "≤ 40", "yes", "240"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the table lacks %q:\n%s", want, out.String())
		}
	}
}

// A repeated measurement replaces the previous results. Others keep their date and
// position.
func TestKeep(t *testing.T) {
	file := filepath.Join(t.TempDir(), "json")
	old := Report{Begun: time.Date(2026, 11, 23, 0, 0, 0, 0, time.UTC), Host: host.Facts{Commit: "51e2d3a"}}
	old.add(underMesos, []Row{{By: "old"}})
	old.add(reopenName, []Row{{By: "older", Measured: "2026-10-01, 0"}})
	old.add("no longer done", []Row{{By: "gone"}})
	old.add("start, first exec", []Row{{By: "kept"}, {By: "likewise"}})
	for i := range old.Rows {
		old.Rows[i].Median, old.Rows[i].P95 = 0, 0 // JSON has no NaN
	}
	if err := old.write(file); err != nil {
		t.Fatal(err)
	}
	var r Report
	r.add(underMesos, []Row{{By: "new"}})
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

func TestPutInto(t *testing.T) {
	file := filepath.Join(t.TempDir(), "doc")
	update := func(content string) error {
		if err := os.WriteFile(file, []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
		return (&Report{}).updateDocument(file)
	}
	if err := update("no marks\n"); err == nil {
		t.Error("a document without markers was accepted")
	}
	if err := update("above\n" + tableBegins + "old\n" + tableEnds + "below\n"); err != nil {
		t.Fatal(err)
	}
	got, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if text := string(got); !strings.HasPrefix(text, "above\n"+tableBegins+"\n| ") || !strings.HasSuffix(text, "|\n\n"+tableEnds+"below\n") || strings.Contains(text, "old") {
		t.Errorf("unexpected document:\n%s", text)
	}
}
