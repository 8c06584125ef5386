package api

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dewarhq/dewar/test/support/transcript"
)

// descPattern parses Desc.String, the only access that the library gives to a description.
var descPattern = regexp.MustCompile(`fqName: "(\w+)", help: ("(?:[^"\\]|\\.)*").*variableLabels: (\{.*?\})`)

// The reference lists the scheduler's metrics with their labels and help texts.
func TestMetricsReference(t *testing.T) {
	requests, _ := newMetrics(metricSource{})
	descs := make(chan *prometheus.Desc)
	go func() {
		defer close(descs)
		for _, c := range requests.collectors(metricSource{}) {
			c.Describe(descs)
		}
	}()
	var rows, leaderRows []string
	for desc := range descs {
		m := descPattern.FindStringSubmatch(desc.String())
		if m == nil {
			t.Fatalf("cannot parse %s", desc)
		}
		help, err := strconv.Unquote(m[2])
		if err != nil {
			t.Fatal(err)
		}
		help, isLeaderOnly := strings.CutSuffix(help, " Only the leader reports it.")
		row := fmt.Sprintf("| `%s%s` | %s |\n", m[1], strings.TrimSuffix(m[3], "{}"), help)
		if isLeaderOnly {
			leaderRows = append(leaderRows, row)
		} else {
			rows = append(rows, row)
		}
	}
	text := metricTable(rows) + "\nOnly the leader reports these:\n\n" + metricTable(leaderRows)
	transcript.Section(t, "../../docs/reference/metrics.md", "scheduler", text)
}

func metricTable(rows []string) string {
	return "| Metric | Description |\n|---|---|\n" + strings.Join(slices.Sorted(slices.Values(rows)), "")
}
