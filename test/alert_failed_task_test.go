package test

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

// TestFailedTaskAlert runs the alerting rules on what the observer reports about real tasks, minute by minute.
func TestFailedTaskAlert(t *testing.T) {
	needs.Time(t)
	needs.AnyUser(t)
	promtool := needs.Program(t, "promtool")
	t.Parallel()
	f := newFixture(t)
	dir, mesos := t.TempDir(), t.TempDir()
	deploy := func(status int, name, cmdline string) {
		file := filepath.Join(dir, name+".yaml")
		write(t, file, fmt.Sprintf("{name: %s, processes: [{name: web, restart: always, cmdline: exec sleep 600}, {name: worker, cmdline: %q}]}", name, cmdline))
		f.dewar(status, "run", "--detach", "--replace", "--atomic", "--watch", "0", file)
	}
	var minutes []string
	scrape := func() {
		out, err := exec.Command(programs.Path(t, "dewar-observer"), "metrics", "--root", f.root, "--mesos-root", mesos).Output()
		must(t, err)
		minutes = append(minutes, string(out))
	}

	deploy(0, "crashed", "until test -e "+dir+"/crash; do sleep 0.05; done; exit 1")
	deploy(0, "undone", "exec sleep 600")
	t.Cleanup(func() { f.dewar(0, "kill", "--now", "crashed", "undone") })
	f.dewar(0, "simplerun", "--task", "nightly", "--", "true")
	f.dewar(1, "simplerun", "--task", "recovered", "--", "false")
	scrape()

	write(t, dir+"/crash", "")
	f.dewar(1, "wait", "crashed")
	deploy(1, "undone", "exit 1")
	f.dewar(1, "simplerun", "--task", "nightly", "--", "false")
	f.dewar(0, "simplerun", "--task", "recovered", "--", "true")
	agent := &fixture{t: t, root: filepath.Join(mesos, "slaves/S/frameworks/F/executors/E/runs"), env: f.env}
	agent.dewar(1, "simplerun", "--task", "replaced", "--", "false")
	for range 4 { // a task that always fails, and is running at every other scrape
		id := strings.TrimSpace(f.dewar(0, "simplerun", "--detach", "--task", "frequent", "--", "until test -e fail; do sleep 0.05; done; exit 1"))
		f.dewar(0, "wait", "--ready", id)
		scrape()
		write(t, filepath.Join(f.root, id, "sandbox/fail"), "")
		f.dewar(1, "wait", id)
		scrape()
	}
	if last := minutes[len(minutes)-1]; !strings.Contains(last, `name="undone",state="FAILED"`) || !strings.Contains(last, `name="replaced",state="FAILED"`) {
		t.Fatalf("the undone release and the task on Mesos have not failed:\n%s", last)
	}
	f.dewar(0, "stop", "undone")
	for range 6 {
		scrape()
	}

	rules, err := filepath.Abs("../docs/alerts.yaml")
	must(t, err)
	test := filepath.Join(dir, "test.yaml")
	write(t, test, fmt.Sprintf(`rule_files: [%q]
tests:
  - interval: 1m
    input_series: %s
    promql_expr_test:
      - expr: group by (alertname, name, severity) (count_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 8m
        exp_samples: &failed
          - {value: 1, labels: '{alertname="DewarTaskFailed",name="crashed",severity="critical"}'}
          - {value: 1, labels: '{alertname="DewarTaskFailed",name="nightly",severity="warning"}'}
          - {value: 1, labels: '{alertname="DewarTaskFailed",name="frequent",severity="warning"}'}
      - expr: group by (alertname, name, severity) (ALERTS{alertstate="firing"})
        eval_time: 14m
        exp_samples: *failed
`, rules, inputSeries(t, minutes)))
	if out, err := exec.Command(promtool, "test", "rules", test).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// inputSeries converts consecutive scrapes of one host to the input_series of promtool, in JSON.
func inputSeries(t *testing.T, scrapes []string) []byte {
	values := map[string][]string{}
	for i, scrape := range scrapes {
		for line := range strings.Lines(scrape) {
			if !strings.HasPrefix(line, "dewar_") {
				continue
			}
			end := strings.LastIndexByte(line, ' ')
			series := strings.Replace(line[:end], "{", `{instance="host:1338",`, 1)
			if values[series] == nil {
				values[series] = strings.Fields(strings.Repeat("stale ", len(scrapes)))
			}
			values[series][i] = strings.TrimSpace(line[end:])
		}
	}
	var all []map[string]string
	for series, samples := range values {
		all = append(all, map[string]string{"series": series, "values": strings.Join(samples, " ")})
	}
	data, err := json.Marshal(all)
	must(t, err)
	return data
}
