package test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
)

// TestAlerts validates docs/alerts.yaml and triggers each alert with promtool,
// and checks that the documentation has advice for each.
func TestAlerts(t *testing.T) {
	needs.AnyUser(t)
	promtool := needs.Program(t, "promtool")
	for _, args := range [][]string{{"check", "rules", "../docs/alerts.yaml"}, {"test", "rules", "testdata/alerts.yaml"}} {
		if out, err := exec.Command(promtool, args...).CombinedOutput(); err != nil {
			t.Errorf("promtool %s: %v\n%s", strings.Join(args, " "), err, out)
		}
	}
	alerts, fired, advice := text(t, "../docs/alerts.yaml"), text(t, "testdata/alerts.yaml"), text(t, "../docs/operations/troubleshooting.md")
	for _, alert := range regexp.MustCompile(`- alert: (\w+)`).FindAllStringSubmatch(alerts, -1) {
		if !strings.Contains(fired, `"`+alert[1]+`"`) {
			t.Errorf("no test triggers %s", alert[1])
		}
		if !strings.Contains(advice, "\n| `"+alert[1]+"` |") {
			t.Errorf("docs/operations/troubleshooting.md has no entry for %s", alert[1])
		}
	}
	for _, expr := range regexp.MustCompile(`(?m)^ *expr: (.*)$`).FindAllStringSubmatch(alerts, -1) {
		checkMetricsDocumented(t, expr[1])
	}
}

// TestScrapeConfig validates the documented scrape configuration with promtool.
func TestScrapeConfig(t *testing.T) {
	promtool := needs.Program(t, "promtool")
	_, config, found := strings.Cut(text(t, "../docs/operations/monitoring.md"), "```yaml\nscrape_configs:")
	config, _, _ = strings.Cut(config, "```")
	if !found {
		t.Fatal("the monitoring page has no scrape_configs example")
	}
	file := filepath.Join(t.TempDir(), "prometheus.yaml")
	if err := os.WriteFile(file, []byte("scrape_configs:"+config), 0o644); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command(promtool, "check", "config", "--syntax-only", file).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// TestDashboard validates every query of docs/grafana.json with promtool.
func TestDashboard(t *testing.T) {
	promtool := needs.Program(t, "promtool")
	var board struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr string }
		}
	}
	if err := json.Unmarshal([]byte(text(t, "../docs/grafana.json")), &board); err != nil {
		t.Fatal(err)
	}
	var rules strings.Builder
	rules.WriteString("groups: [{name: dashboard, rules: [\n")
	queries := 0
	for _, panel := range board.Panels {
		for _, target := range panel.Targets {
			queries++
			checkMetricsDocumented(t, target.Expr)
			expr := strings.NewReplacer("$__rate_interval", "5m").Replace(target.Expr)
			fmt.Fprintf(&rules, "{record: 'panel:%d', expr: %q},\n", queries, expr)
		}
	}
	rules.WriteString("]}]\n")
	if queries < 15 {
		t.Errorf("found only %d queries", queries)
	}
	file := filepath.Join(t.TempDir(), "rules.yaml")
	if err := os.WriteFile(file, []byte(rules.String()), 0o644); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command(promtool, "check", "rules", file).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s\n%s", err, out, rules.String())
	}
}

var (
	metric    = regexp.MustCompile(`\b(dewar_\w+)(?:\{([^}]*)\})?`)
	metricRow = regexp.MustCompile("(?m)^\\| `" + metric.String())
	selector  = regexp.MustCompile(`(\w+) *(?:=|!)`)
)

// checkMetricsDocumented fails the test if a query uses a metric or label that the reference does not
// list. Other tests compare the reference with the programs.
func checkMetricsDocumented(t *testing.T, query string) {
	t.Helper()
	documented := map[string][]string{}
	for _, m := range metricRow.FindAllStringSubmatch(text(t, "../docs/reference/metrics.md"), -1) {
		documented[m[1]] = strings.Split(m[2], ",")
	}
	for _, m := range metric.FindAllStringSubmatch(query, -1) {
		labels, ok := documented[strings.TrimSuffix(m[1], "_bucket")]
		if !ok {
			t.Errorf("unknown metric %s in query %s", m[1], query)
		}
		for _, s := range selector.FindAllStringSubmatch(m[2], -1) {
			if s[1] != "instance" && !slices.Contains(labels, s[1]) {
				t.Errorf("%s has no label %s, used in query %s", m[1], s[1], query)
			}
		}
	}
}
