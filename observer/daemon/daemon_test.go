package daemon

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/program"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/programs"
)

const waitTimeout = time.Minute

// host is a directory of real tasks with a real observer.
type host struct {
	testing.TB
	root string
	url  string
	pid  int             // of the observer
	seen map[string]bool // metrics with their label names: "dewar_tasks{state}"
}

func newHost(t testing.TB, options ...string) *host {
	h := &host{TB: t, root: filepath.Join(t.TempDir(), "tasks"), seen: make(map[string]bool)}
	cmd := exec.Command(programs.Path(t, "dewar-observer"), "--listen", "127.0.0.1:0", "--root", h.root)
	cmd.Args = append(cmd.Args, options...)
	stderr, err := cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
			t.Error(err)
		}
		if err := cmd.Wait(); err != nil {
			t.Errorf("the observer did not stop cleanly: %v", err)
		}
	})
	line, err := bufio.NewReader(stderr).ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	h.pid = cmd.Process.Pid
	h.url = strings.TrimSpace(line[strings.Index(line, "http://"):])
	h.get("/health", nil) // the address is printed before the socket for "dewar open" exists
	return h
}

// dewar runs the CLI.
func (h *host) dewar(args ...string) {
	h.Helper()
	if out, err := exec.Command(programs.Path(h, "dewar"), append([]string{"--root", h.root}, args...)...).CombinedOutput(); err != nil {
		h.Fatalf("dewar %s: %v\n%s", args, err, out)
	}
}

// run starts a task and kills it at the end of the test.
func (h *host) run(id, yaml string, options ...string) {
	h.Helper()
	file := filepath.Join(h.TempDir(), id+".yaml")
	if err := os.WriteFile(file, []byte(yaml), 0o644); err != nil {
		h.Fatal(err)
	}
	h.dewar(append([]string{"run", "--isolation", "none", "--detach", "--task-id", id, file}, options...)...)
	h.Cleanup(func() {
		_ = exec.Command(programs.Path(h, "dewar"), "--root", h.root, "kill", "--now", id).Run() // the task may have ended
		_ = exec.Command(programs.Path(h, "dewar"), "--root", h.root, "wait", id).Run()          // the exit status is the task's result
	})
}

// series maps "name{label=value,…}" to values.
type series map[string]float64

func (h *host) scrape() series {
	h.Helper()
	resp, err := http.Get(h.url)
	if err != nil {
		h.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		h.Fatal(resp.Status)
	}
	return h.parse(resp.Body)
}

// checkSameSeries checks that a task's supervisor reports the same series as the observer.
func (h *host) checkSameSeries(id string) {
	h.Helper()
	namesOf := func(all series) (names []string) {
		for name := range all {
			if strings.HasPrefix(name, "dewar_task_launch_timestamp_seconds") {
				continue // only the observer has it
			}
			if strings.Contains(name, "task="+id) && !strings.Contains(name, "check_healthy") { // its presence may just be changing
				names = append(names, name)
			}
		}
		slices.Sort(names)
		return names
	}
	for deadline := time.Now().Add(waitTimeout); ; time.Sleep(20 * time.Millisecond) { // the task may change between the two reads
		text, err := exec.Command(programs.Path(h, "dewar"), "--root", h.root, "metrics", id).Output()
		if err != nil {
			h.Fatal(err)
		}
		supervisor, observer := namesOf(h.parse(bytes.NewReader(text))), namesOf(h.scrape())
		diff := cmp.Diff(supervisor, observer)
		if diff == "" && len(supervisor) >= 10 {
			return
		}
		if time.Now().After(deadline) {
			h.Fatalf("series mismatch (-supervisor +observer):\n%s", diff)
		}
	}
}

func (h *host) parse(text io.Reader) series {
	h.Helper()
	parser := expfmt.NewTextParser(model.LegacyValidation)
	families, err := parser.TextToMetricFamilies(text)
	if err != nil {
		h.Fatalf("parse the metrics: %v", err)
	}
	result := make(series)
	for name, f := range families {
		for _, m := range f.Metric {
			var labels, names []string
			for _, l := range m.Label {
				names = append(names, l.GetName())
				labels = append(labels, l.GetName()+"="+l.GetValue())
			}
			slices.Sort(names) // Prometheus' library sorts them, but a supervisor does not
			slices.Sort(labels)
			h.seen[name+"{"+strings.Join(names, ",")+"}"] = true
			result[name+"{"+strings.Join(labels, ",")+"}"] = valueOf(m)
		}
	}
	return result
}

func valueOf(m *dto.Metric) float64 {
	if m.Counter != nil {
		return m.Counter.GetValue()
	}
	return m.Gauge.GetValue()
}

// waitFor scrapes until a condition holds.
func (h *host) waitFor(description string, cond func(series) bool) series {
	h.Helper()
	for deadline := time.Now().Add(waitTimeout); ; time.Sleep(20 * time.Millisecond) {
		s := h.scrape()
		if cond(s) {
			return s
		}
		if time.Now().After(deadline) {
			var lines []string
			for _, name := range slices.Sorted(maps.Keys(s)) {
				lines = append(lines, fmt.Sprint(name, " ", s[name]))
			}
			h.Fatalf("timed out waiting until %s:\n%s", description, strings.Join(lines, "\n"))
		}
	}
}

const webTask = `
name: web
processes:
  - name: web
    argv: [sleep, "1000"]
    max_failures: 0
    min_duration: 0s
    checks:
      - {name: live, shell: "test ! -e ill", interval: 100ms, timeout: 10s, initial_interval: 0, action: restart}
      - {name: ready, shell: "true", interval: 100ms, timeout: 10s, initial_interval: 0, action: none}
  - {name: once, argv: ["false"], max_failures: 0, min_duration: 1s}
`

func TestMetrics(t *testing.T) {
	h := newHost(t)
	if got := h.scrape()["dewar_tasks{state=ACTIVE}"]; got != 0 {
		t.Errorf("unexpected series on a host without tasks: %v", got)
	}
	h.run("web-1", webTask)
	h.run("spoilt", "processes: [{name: p, argv: [sleep, '1000']}]")
	h.waitFor("both run", func(s series) bool {
		return s["dewar_process_up{process=web,task=web-1}"]+s["dewar_process_up{process=p,task=spoilt}"] == 2
	})
	corruptJournal(t, task.Dir(filepath.Join(h.root, "spoilt")))
	if err := os.Mkdir(filepath.Join(h.root, "nothing"), 0o755); err != nil {
		t.Fatal(err)
	}
	const live, ready = "{check=live,process=web,task=web-1}", "{check=ready,process=web,task=web-1}"
	const resultsFormat = "dewar_check_answers_total{check=live,outcome=%s,process=web,task=web-1}"
	ok, fail := fmt.Sprintf(resultsFormat, "ok"), fmt.Sprintf(resultsFormat, "fail")
	first := h.waitFor("the checks have results", func(s series) bool {
		return s["dewar_check_healthy"+live] == 1 && s["dewar_check_latency_seconds"+live] > 0 && s[ok] > 10
	})
	for name, want := range map[string]float64{
		"dewar_tasks{state=ACTIVE}":                                   1,
		"dewar_task_trouble{task=spoilt,trouble=quarantine}":          1,
		"dewar_task_trouble{task=nothing,trouble=unreadable}":         1,
		"dewar_process_up{process=web,task=web-1}":                    1,
		"dewar_task_info{id=web-1,job_instance=,key=,task=web-1}":     1,
		"dewar_task_info{id=spoilt,job_instance=,key=,task=spoilt}":   1,
		"dewar_task_info{id=nothing,job_instance=,key=,task=nothing}": 1,
		"dewar_process_runs_total{process=web,task=web-1}":            1,
		"dewar_task_state{name=web,state=ACTIVE,task=web-1}":          1,
	} {
		if got := first[name]; got != want {
			t.Errorf("%s = %v, want %v", name, got, want)
		}
	}
	h.dewar("snooze", "web-1", "--check", "ready", "--for", "1h", "--reason", "repairs")
	if until := h.scrape()["dewar_check_snoozed_until_timestamp_seconds"+ready]; until < float64(time.Now().Unix()) {
		t.Errorf("unexpected end of the snooze: %v", until)
	}
	if err := os.WriteFile(filepath.Join(h.root, "web-1/sandbox/ill"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	second := h.waitFor("the unhealthy process is restarted", func(s series) bool {
		return s["dewar_process_runs_total{process=web,task=web-1}"] > 1 && s["dewar_process_evidence_timestamp_seconds{process=web,task=web-1,why=health}"] > 0
	})
	if second[ok] < first[ok] || second[fail] == 0 || second["dewar_process_failures_total{process=web,task=web-1}"] == 0 {
		t.Errorf("after a restart: %v ok results (%v before), %v failed results, %v failures",
			second[ok], first[ok], second[fail], second["dewar_process_failures_total{process=web,task=web-1}"])
	}
	h.checkSameSeries("web-1")
	supervisor, err := filelock.Holder(task.Dir(filepath.Join(h.root, "web-1")).Lock())
	if err != nil || supervisor == 0 {
		t.Fatalf("find the supervisor: got PID %d, %v", supervisor, err)
	}
	if err := syscall.Kill(supervisor, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	for name, before := range second {
		if after := h.scrape()[name]; strings.Contains(name, "_total{") && after < before {
			t.Errorf("after the supervisor was killed, %s changed from %v to %v", name, before, after)
		}
	}
	checkDocumented(h)
}

// corruptJournal damages the journal of a running task until the test ends.
func corruptJournal(t *testing.T, dir task.Dir) {
	f, err := os.OpenFile(dir.Journal(), os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	var original [1]byte
	_, readErr := f.ReadAt(original[:], 60)
	_, writeErr := f.WriteAt([]byte{0xff}, 60)
	t.Cleanup(func() {
		_, restoreErr := f.WriteAt(original[:], 60)
		if err := errors.Join(readErr, writeErr, restoreErr, f.Close()); err != nil {
			t.Error(err)
		}
	})
}

// checkDocumented checks that docs/reference/metrics.md lists all reported metrics with their labels.
// The tests of supervisor/metrics check the opposite, since not every host reports resource
// usage.
func checkDocumented(h *host) {
	text, err := os.ReadFile("../../docs/reference/metrics.md")
	if err != nil {
		h.Fatal(err)
	}
	listed := make(map[string]bool)
	for _, m := range regexp.MustCompile("(?m)^\\| `(dewar_\\w+){([\\w,]*)}`").FindAllSubmatch(text, -1) {
		labels := strings.Split(string(m[2]), ",")
		slices.Sort(labels) // in Prometheus' order
		listed[string(m[1])+"{"+strings.Join(labels, ",")+"}"] = true
	}
	for name := range h.seen {
		if !listed[name] {
			h.Errorf("docs/reference/metrics.md does not list %s", name)
		}
	}
}

func TestPrintMetrics(t *testing.T) {
	for _, c := range []struct {
		args []string
		code int
		says string
	}{
		{[]string{"metrics", "--root", t.TempDir()}, program.ExitOK, `dewar_tasks{state="ACTIVE"} 0`},
		{[]string{"metrics", "--root", "/dev/null"}, program.ExitSystem, "list tasks"},
		{[]string{"matrics"}, program.ExitUsage, "matrics"},
		{[]string{"--lisen", "x"}, program.ExitUsage, "lisen"},
		{[]string{"--listen", "nowhere", "--root", t.TempDir()}, program.ExitSystem, "nowhere"},
	} {
		cmd := exec.Command(programs.Path(t, "dewar-observer"), c.args...)
		out, _ := cmd.CombinedOutput() // the exit status is checked
		if got := cmd.ProcessState.ExitCode(); got != c.code || !bytes.Contains(out, []byte(c.says)) {
			t.Errorf("%s: got exit status %d and output %s", c.args, got, out)
		}
	}
}
