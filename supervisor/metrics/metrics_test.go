package metrics

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/test/support/transcript"
)

// Prometheus' own parser can read our text, whatever the names of processes are.
func TestTextIsValidPrometheusFormat(t *testing.T) {
	var text Text
	special := "a\"b\\c\nd\xff é"
	text.Add(checkSnoozed, math.Inf(1), "t", special, "live")
	text.Add(processRuns, 1<<40, "t", special)
	text.Add(processRuns, 0.1, "t", "p")
	for _, m := range All() {
		if m != checkSnoozed && m != processRuns {
			text.Add(m, 1, make([]string, len(m.Labels))...)
		}
	}
	parser := expfmt.NewTextParser(model.LegacyValidation)
	families, err := parser.TextToMetricFamilies(bytes.NewReader(text.Bytes()))
	if err != nil {
		t.Fatalf("%v in\n%s", err, text.Bytes())
	}
	if len(families) != len(All()) {
		t.Errorf("reported %d metrics, but parsed %d", len(All()), len(families))
	}
	runs := families["dewar_process_runs_total"].Metric
	if len(runs) != 2 || runs[0].GetCounter().GetValue() != 1<<40 || runs[0].Label[1].GetValue() != "a\"b\\c\nd\uFFFD é" {
		t.Errorf("got %v, want two series with escaped labels", runs)
	}
	problems, err := promlint.New(bytes.NewReader(text.Bytes())).Lint()
	if err != nil || len(problems) > 0 {
		t.Errorf("got %v %v, want no problems", problems, err)
	}
}

// The number of series does not depend on the texts that a target returns.
func TestTextsMakeNoSeries(t *testing.T) {
	before := seriesOf("refused", "no")
	if after := seriesOf("timed out waiting for a response", "perhaps"); !slices.Equal(before, after) || len(before) < 8 {
		t.Errorf("a different probe result changed the series:\n%q\n%q", before, after)
	}
}

func seriesOf(reason, excerpt string) (all []string) {
	last := machine.ProbeResult{Outcome: judge.Fail, Phase: reason, Reason: reason, Excerpt: excerpt, Latency: 1}
	check := machine.CheckState{Name: "live", Judged: judge.State{Verdict: judge.Unhealthy}, Why: reason, Results: []machine.ProbeResult{last}}
	report := func(m *Metric, _ float64, labels ...string) { all = append(all, m.Name+" "+strings.Join(labels, ",")) }
	task := Task{ID: "web-1", State: &machine.State{Name: "web", State: machine.Active, Checks: []machine.CheckState{check}}, Supervised: true, Report: report}
	task.ReportState()
	task.ReportProcesses()
	task.ReportDisk(sandbox.DiskUsage{Limit: 1})
	slices.Sort(all)
	return all
}

// An alert about disk usage must resolve when the task finishes.
func TestDiskGaugesEndWithTask(t *testing.T) {
	for finished, want := range map[bool]int{false: 2, true: 0} {
		got := 0
		task := Task{Finished: finished, Report: func(*Metric, float64, ...string) { got++ }}
		task.ReportDisk(sandbox.DiskUsage{Limit: 8})
		if got != want {
			t.Errorf("finished = %v: got %d samples, want %d", finished, got, want)
		}
	}
}

// The reference lists the task metrics with their labels and help texts.
func TestMetricsReference(t *testing.T) {
	var table strings.Builder
	table.WriteString("| Metric | Description |\n|---|---|\n")
	for _, m := range All() {
		series := fmt.Sprintf("%s{%s}", m.Name, strings.Join(m.Labels, ","))
		fmt.Fprintf(&table, "| `%s` | %s |\n", strings.TrimSuffix(series, "{}"), m.Help)
	}
	transcript.Section(t, "../../docs/reference/metrics.md", "task", table.String())
}
