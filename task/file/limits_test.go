package file

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// numbered repeats format n times, with the index as its argument.
func numbered(n int, format string) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, format, i)
	}
	return b.String()
}

const jobHead = "jobs:\n- name: a\n  role: a\n  environment: prod\n  cluster: c\n  task:\n    resources: {cpu: 1, ram: 1GB}\n"

func auroraJob(fields string) string {
	return `{"enable_hooks": false, "role": "r", ` + fields + `, "task": {"processes": [{"name": "p", "cmdline": "x"}]}}`
}

// costlyJobs are requests that took gigabytes or minutes to read, or would with a naive
// implementation. They are at most 1 MB, as the API allows, when scale is 10.
func costlyJobs(scale int) []struct{ name, text, want string } {
	r := strings.Repeat
	n := 1000 * scale
	process := "    processes:\n    - name: p\n      cmdline: "
	return []struct{ name, text, want string }{
		{"long list", "jobs: [" + r("1,", 48_000) + "1]", "jobs has 48001 items (limit 10000)"},
		{"very long list", "jobs: [" + r("1,", 480_000) + "1]", "too many YAML tokens"},
		{"very long JSON list", `{"jobs": [` + r("1,", 480_000) + "1]}", "too many values"},
		{"most tokens", "jobs: [" + r("1,", 14*n) + "1]", "limit 10000)|too many values"},
		{"wrong items", "jobs: [" + r("1,", n-1) + "1]", "further errors omitted"},
		{"empty jobs", "jobs: [" + r("{},", n-1) + "{}]", "further errors omitted"},
		{"many keys", "jobs: []\n" + numbered(9*n, "k%d: 1\n"), "further errors omitted"},
		{"empty values", "jobs:\n" + r("-\n", 9*n), "has no value|limit 10000)"},
		{"long key", r("k", 50*n) + ": [" + r("1,", 9*n) + "1]", "no jobs"},
		{"long unknown field", "jobs: []\n" + r("k", 90*n) + ": 1", "has no field"},
		{"duplicate keys", "{" + r(`"a":1,`, 9*n) + `"a":1}`, "further errors omitted"},
		{"explicit keys", r("? ", 14*n), "nested more than 100"},
		{"documents", r("---\na\n", 5*n), "multiple YAML documents"},
		{"blank lines", "a: |\n  " + r("x", 50*n) + r("\n", 40*n) + "b: 1", "no jobs"},
		{"tabs", `a: "` + r("\tx", 45*n) + `"`, "no jobs"},
		{"angle brackets", r("<", 90*n), "contains a scalar"},
		{"comments", "jobs:\n" + r("# c\n\n", 9*n), "has no value"},
		{"empty documents", r("---\n", 9*n), "the file is empty"},
		{"open brackets", r("[", 28*n), "nested more than 100"},
		{"aliased text", jobHead + process + "&c " + r("x", 120_000) + "\n" + numbered(570, "    - {name: p%d, cmdline: *c}\n"), "too much text"},
		{"aliased depth", "a: &a " + r("[", 60) + r("]", 60) + "\nb: " + r("[", 60) + "*a" + r("]", 60), "nested more than 100"},
		{"nested merges", "a: " + r("{<<: ", 90) + "{" + numbered(5*n, "k%d: 1,") + r("}", 91), "too many values"},
		{"unbound templates", jobHead + process + `"` + r("{{x}}", 9*n) + `"`, "further errors omitted"},
		{"nested templates", jobHead + process + `"{{a` + r("{{b}}", 9*n) + `}}"`, "nested templates"},
		{"too many templates", jobHead + process + r("x{{", 100_001), "too many values|too many YAML tokens"},
		{"port map", jobHead + process + "x\n    announce:\n      portmap:\n" + numbered(2*n, "        p%d: p%[1]d\n"), "(limit 256)"},
		{"schedule", jobHead + process + "x\n  cron_schedule: " + r("1,", 5*n) + "1 * * * *", "(limit 4096)"},
		{"constraint", jobHead + process + "x\n  constraints:\n    host: " + r("a,", 10_000) + "a", "more than 10000 values"},
		{"CPU sets", strings.Replace(jobHead, "cpu: 1", "cpuset: 0-8190, cpu: 1", 1) + "    processes:\n" + numbered(n/2, "    - {name: p%d, cmdline: x, resources: {cpuset: 0-8190}}\n") + "    - {name: q, cmdline: x, resources: {cpuset: 8191}}", "includes CPU 8191"},
		{"checks of a long name", jobHead + "    processes:\n    - cmdline: x\n      name: " + r("n", 50*n) + "\n      checks:\n" + numbered(n, "      - {name: c%d, shell: x}\n"), "process name"},
		{"suggestions", jobHead + "    processes:\n" + numbered(n/2, "    - {name: "+r("a", 70)+"%d, cmdline: x}\n") + "    constraints:\n    - order:\n" + numbered(200, "      - "+r("b", 70)+"%d\n"), "further errors omitted"},
		{"defaults", jobHead + "    processes:\n    - &p {name: p, cmdline: x, checks: [" + numbered(100, "{name: c%d, shell: x},") + "]}\n" + numbered(250, "    - {<<: *p, name: p%d}\n"), "the job is too large"},
		{"Aurora's templates", auroraJob(`"a": "` + r("x", 100_000) + `", "b": [` + r(`"{{a}}",`, 9*n) + `""]`), "too much text"},
		{"chain of Aurora's templates", auroraJob(`"a": [` + numbered(200, `"{{a[%d]}}",`)[11:] + `""]`), "nested more than 100"},
		{"fields for Aurora's templates", auroraJob(numbered(4*n, `"k%d": "{{u}}",`) + `"a": 1`), "no jobs|further errors omitted"},
	}
}

// submit reads a job as the scheduler's API does.
func submit(text string) error {
	f, err := ParseJob("body", []byte(text))
	if err != nil {
		return err
	}
	c, err := f.Jobs(nil)
	if err != nil {
		return err
	}
	return c.Entries[0].Job.ValidateForScheduler().Err()
}

func allocatedBy(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

func TestCostlyJobsAreRejected(t *testing.T) {
	needs.Time(t)
	for _, c := range costlyJobs(1) {
		t.Run(c.name, func(t *testing.T) {
			var err error
			allocated := allocatedBy(func() { err = submit(c.text) })
			if err == nil {
				t.Fatal("the job was accepted")
			}
			first, second, _ := strings.Cut(c.want, "|")
			if text := err.Error(); !strings.Contains(text, first) && (second == "" || !strings.Contains(text, second)) {
				t.Errorf("got %.300q, want %q", text, c.want)
			}
			errs, _ := errors.AsType[Errors](err)
			if len(errs) > task.MaxErrors {
				t.Errorf("%d errors", len(errs))
			}
			for _, e := range errs {
				if len(e.Sentence) > task.MaxMessageSize {
					t.Fatalf("a message of %d bytes: %.100s", len(e.Sentence), e.Sentence)
				}
			}
			if allocated > 150<<20 {
				t.Errorf("allocated %d MB for %d KB", allocated>>20, len(c.text)>>10)
			}
		})
	}
}

func BenchmarkCostlyJobs(b *testing.B) {
	for _, c := range costlyJobs(10) {
		b.Run(c.name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if submit(c.text) == nil {
					b.Fatal("the job was accepted")
				}
			}
		})
	}
}

func TestLargeFilesAreAccepted(t *testing.T) {
	needs.Time(t)
	if err := submit(jobHead + "    processes:\n" + numbered(1000, "    - {name: p%d, cmdline: x, restart: always, check: {shell: x}, env: {A: b}}\n")); err != nil {
		t.Errorf("1000 processes: %v", err)
	}
	text := "x-task: &task\n  resources: {cpu: 1, ram: 1GB}\n  processes: [{name: p, cmdline: " + strings.Repeat("x", 3000) + "}]\njobs:\n" +
		numbered(3000, "- {name: j%d, role: r, environment: prod, cluster: c, task: *task}\n")
	f, err := Parse("jobs.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	if c, err := f.Jobs(nil); err != nil || len(c.Entries) != 3000 {
		t.Errorf("3000 jobs: %v", err)
	}
}

func TestExpansionIsLimited(t *testing.T) {
	r := strings.Repeat
	files := map[string]string{"big.env": "A=" + r("x", 100_000), "huge.env": r("#", MaxEnvFileSize+1)}
	bindings := task.Bindings{"long": r("x", 100_000), "many": r("{{"+r("e", 1000)+"}}", 100), r("e", 1000): ""}
	for process, want := range map[string]string{
		"cmdline: '{{long}}'":            "too much text",
		"cmdline: 'x{{many}}'":           "too much text", // the result is short, but the work is not
		"cmdline: x, env_file: big.env":  "too much text",
		"cmdline: x, env_file: huge.env": "huge.env is too large (limit 1 MiB)",
	} {
		f, err := ParseJob("x.yaml", []byte("processes:\n"+numbered(50, "- {name: p%d, "+process+"}\n")))
		if err != nil {
			t.Fatal(err)
		}
		reads := 0
		f.ReadFile = func(path string) ([]byte, error) {
			reads++
			return []byte(files[path]), nil
		}
		if _, err := f.Check(bindings); err == nil || !strings.Contains(err.Error(), want) || reads > 1 {
			t.Errorf("%s: got %.200v after %d reads, want %q", process, err, reads, want)
		}
	}
}

// Errors in the jobs that were not selected must not stop the search for the selected one.
func TestSelectedAuroraJobAmongInvalidOnes(t *testing.T) {
	job := `{"name": "j%d", "role": "r", "environment": "prod", "cluster": "c", "instances": "many", "task": {"processes": [{"name": "p", "cmdline": "x"}]}},`
	valid := strings.Replace(fmt.Sprintf(job, 200), `"many"`, "1", 1)
	f, err := ParseAurora("x.json", []byte(`{"jobs": [`+numbered(200, job)+strings.TrimSuffix(valid, ",")+"]}"), nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.Only("j200").Check(nil); err != nil {
		t.Error(err)
	}
}

func TestJobYAMLHasNoLimits(t *testing.T) {
	needs.Time(t)
	j := task.DefaultJob()
	j.Task.Processes = []task.Process{{Name: "p", Argv: make([]string, fileLimits.values)}}
	if text, err := JobYAML(j); err != nil || strings.Count(text, `- ""`) != fileLimits.values {
		t.Errorf("got %d bytes, %v", len(text), err)
	}
}

func TestLimitsAreDocumented(t *testing.T) {
	manual, err := os.ReadFile("../../docs/reference/limits.md")
	if err != nil {
		t.Fatal(err)
	}
	table := strings.ReplaceAll(string(manual), ",", "")
	f, j := fileLimits, jobLimits
	for _, row := range []string{
		fmt.Sprintf("| %d MiB (YAML: %d MiB and %d tokens); expanded %d values and %d MiB of text; %d items", MaxSize>>20, maxYAMLSize>>20, f.tokens, f.values, f.bytes>>20, f.items),
		fmt.Sprintf("| %d YAML tokens; expanded %d values and %d MiB of text; %d items in a list; %d MiB as JSON", j.tokens, j.values, j.bytes>>20, j.items, task.MaxJobSize>>20),
		fmt.Sprintf("variables | %d levels", task.MaxDepth),
		fmt.Sprintf("path | %d bytes", maxParsedSize),
		fmt.Sprintf("`env_file` | %d MiB", MaxEnvFileSize>>20),
		fmt.Sprintf("%d in `portmap`", maxPortMapSize),
		fmt.Sprintf("of a job | %d values", task.MaxConstraintValues),
		fmt.Sprintf("| %d of %d bytes each", task.MaxErrors, task.MaxMessageSize),
	} {
		if !strings.Contains(table, row) {
			t.Errorf("the table of input limits lacks %q", row)
		}
	}
}
