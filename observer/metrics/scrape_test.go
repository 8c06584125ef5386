package metrics

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"

	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/supervisor/metrics"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// gatherText returns the text of a scrape, and whether it had an error.
func gatherText(t *testing.T, gather func() ([]*dto.MetricFamily, error)) (text string, failed bool) {
	t.Helper()
	families, gatherErr := gather()
	var b strings.Builder
	for _, f := range families {
		if _, err := expfmt.MetricFamilyToText(&b, f); err != nil {
			t.Fatal(err)
		}
	}
	return b.String(), gatherErr != nil
}

// A familySet must give the same result as the library's registry.
func TestFamilySetMatchesRegistry(t *testing.T) {
	for _, values := range [][]string{{"b", "", "a\n\"", "ab"}, {"twice", "a", "twice"}, {"a", "\xff"}} {
		var samples []sample
		for n, m := range metrics.All() {
			for i := range values {
				labels := make([]string, len(m.Labels))
				for k := range labels {
					labels[k] = values[(i+2*k)%len(values)]
				}
				samples = append(samples, sample{m, float64(n), labels})
			}
		}
		registry := prometheus.NewRegistry()
		registry.MustRegister(sampleCollector(samples))
		want, wantFailed := gatherText(t, registry.Gather)
		got, failed := gatherText(t, func() ([]*dto.MetricFamily, error) {
			var set familySet
			var errs []error
			for _, s := range samples {
				errs = append(errs, set.add(s))
			}
			families, err := set.sorted()
			return families, errors.Join(append(errs, err)...)
		})
		if got != want || failed != wantFailed {
			t.Errorf("labels %q: got (failed: %v)\n%s\nwant (failed: %v)\n%s", values, failed, got, wantFailed, want)
		}
	}
}

type sampleCollector []sample

func (sampleCollector) Describe(chan<- *prometheus.Desc) {}

func (c sampleCollector) Collect(ch chan<- prometheus.Metric) {
	for _, s := range c {
		desc, kind := prometheus.NewDesc(s.metric.Name, s.metric.Help, s.metric.Labels, nil), prometheus.GaugeValue
		if s.metric.Counter {
			kind = prometheus.CounterValue
		}
		metric, err := prometheus.NewConstMetric(desc, kind, s.value, s.labels...)
		if err != nil {
			metric = prometheus.NewInvalidMetric(desc, err)
		}
		ch <- metric
	}
}

// What a scrape keeps must never show in a later one.
func TestRepeatedScrapesMatchFirst(t *testing.T) {
	t.Run("standalone", func(t *testing.T) {
		root := t.TempDir()
		checkRepeatedScrapes(t, taskdir.Locations{Root: root}, task.Dir(filepath.Join(root, "web")))
	})
	t.Run("container", func(t *testing.T) {
		agent := t.TempDir()
		checkRepeatedScrapes(t, taskdir.Locations{Mesos: agent}, task.Dir(filepath.Join(agent, "slaves/a/frameworks/f/executors/e/runs/c")))
	})
}

func checkRepeatedScrapes(t *testing.T, locations taskdir.Locations, dir task.Dir) {
	must := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	web := task.DefaultTask()
	web.Name, web.Processes = "web", []task.Process{task.DefaultProcess()}
	web.Processes[0].Name, web.Processes[0].Cmdline = "p", "true"
	launch, err := task.Launch{ID: "web", Task: web}.Encode()
	must(err, os.MkdirAll(string(dir), 0o755))
	j, err := journal.Open(dir.Journal(), journal.Options{Reserve: -1}, nil)
	must(err)
	defer j.Close()

	h := &host{locations: locations, now: func() time.Time { return time.Now().Add(time.Hour) }}
	check := func(after string) {
		t.Helper()
		want, _ := gatherText(t, NewHost(locations).Gather)
		for range 3 {
			if got, failed := gatherText(t, h.Gather); got != want || failed {
				t.Fatalf("after %s: got (failed: %v)\n%s\nwant\n%s", after, failed, got, want)
			}
		}
	}
	check("creation of the directory")
	must(os.WriteFile(dir.TaskJSON(), launch, 0o644))
	run, at := task.RunID{Process: "p"}, machine.Instant{Boot: 1, Wall: 1}
	for i, r := range []machine.Record{
		machine.Created{ID: "web", Name: "web", Format: machine.JournalFormat}, machine.Attached{BootID: "before"},
		machine.Forking{RunID: run}, machine.Started{RunID: run, Pid: 7}, machine.Ended{RunID: run, State: machine.RunSuccess, Exit: new(0), At: at},
		machine.Cleaning{Result: machine.Success}, machine.Finalizing{}, machine.Clearing{}, machine.Cleared{}, machine.Finished{State: machine.Success},
	} {
		must(j.Append(journal.Ordinary, machine.Encode(uint64(i+1), at, r)))
		check(machine.TypeOf(r))
	}
	if kept := h.tasks[dir]; kept.stamp == 0 && !kept.final {
		t.Error("the samples of the finished task were not kept")
	}
	if locations.Mesos == "" {
		must(os.Truncate(dir.Journal(), 200))
		check("truncation")
	}
	time.Sleep(20 * time.Millisecond) // change times advance in clock ticks, and h.now bypasses the guard for that
	must(os.RemoveAll(string(dir)))
	check("removal")
	if len(h.tasks) != 0 {
		t.Error("the removed task was kept")
	}
}
