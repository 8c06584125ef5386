package file

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/dewarhq/dewar/task"
)

func readJobs(text string, b task.Bindings) (*Contents, error) {
	f, err := Parse("x.yaml", []byte(text))
	if err != nil {
		return nil, err
	}
	return f.Jobs(b)
}

// An executor binds the task that the scheduler receives. The result is the task that
// `dewar run` creates from the file.
func TestJobsAreBoundLater(t *testing.T) {
	const text = `
jobs:
  - {role: www, environment: prod, cluster: eu, task: {name: web, processes: [{name: p, cmdline: "{{size}} {{&size}} {{thermos.ports[http]}} {{mesos.instance}} {{&mesos.instance}}"}]}}
`
	c, err := readJobs(text, task.Bindings{"size": "3"})
	if err != nil {
		t.Fatal(err)
	}
	data, err := task.Assignment{Task: c.Entries[0].Task}.Encode()
	if err != nil {
		t.Fatal(err)
	}
	assigned, err := task.ReadAssignment(data)
	if err != nil {
		t.Fatal(err)
	}
	bound, err := assigned.Bind(task.Bindings{"thermos.ports[http]": "8080", "mesos.instance": "7"})
	if err != nil {
		t.Fatal(err)
	}
	if got, want := bound.Processes[0].Cmdline, "3 {{size}} 8080 7 {{mesos.instance}}"; got != want {
		t.Errorf("the command is %q, want %q", got, want)
	}
}

func TestJobsErrors(t *testing.T) {
	const job = "jobs: [{role: www, environment: prod, cluster: eu, task: {name: web, processes: [{name: p, cmdline: x, %}]}}]"
	for text, want := range map[string]string{
		"{name: web, processes: [{name: p, cmdline: x}]}": "the file has no jobs",
		"[]": "the file contains a list",
		strings.Replace(job, "%", `nice: "{{mesos.instance}}"`, 1):    "nice uses a variable that is bound at launch",
		strings.Replace(job, "%", `stop_signal: "{{x}}"`, 1):          "{{x}} is not bound",
		strings.Replace(job, "%", `logger: {mode: "{{&rotate}}"}`, 1): "mode",
	} {
		if _, err := readJobs(text, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s\n%v, want %q", text, err, want)
		}
		if !strings.HasPrefix(text, "jobs:") {
			continue
		}
		f, err := Parse("x.yaml", []byte(text))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := f.Validate(nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s\nValidate returned %v, want %q", text, err, want)
		}
	}
}

// A job that was read can be sent as a file and is read as the same job.
func TestJobsRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := `{"jobs":[{"role":"www","environment":"prod","cluster":"eu","task":` + marshalEscaped(taskGen().Draw(t, "task")) + `}]}`
		c, err := readJobs(text, nil)
		if err != nil {
			t.Skip(err) // escaping templates may have made names too long
		}
		data, err := json.Marshal(map[string]any{"jobs": []*task.Job{c.Entries[0].Job}})
		if err != nil {
			t.Fatal(err)
		}
		again, err := readJobs(string(data), nil)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(c.Entries[0].Job, again.Entries[0].Job); diff != "" {
			t.Errorf("mismatch (-want +got):\n%s", diff)
		}
	})
}

// The short names of launch variables give the same job as the long ones, so that a change of the
// spelling replaces no task and older executors run it.
func TestShortVariableNames(t *testing.T) {
	read := func(port, instance string, b task.Bindings) *Entry {
		t.Helper()
		f, err := Parse("job.yaml", []byte(strings.NewReplacer("PORT", port, "INSTANCE", instance).Replace(`jobs:
- role: www
  environment: prod
  task:
    resources: {cpu: 1, ram: 64MB}
    env: {ID: "{{INSTANCE}}", URL: "{{url}}"}
    files: [{path: conf, content: "listen {{PORT}} {{&ports.admin}}"}]
    processes: [{name: web, cmdline: serve, check: {shell: "probe {{PORT}}"}}]`)))
		if err != nil {
			t.Fatal(err)
		}
		b["url"] = "http://localhost:{{" + port + "}}"
		c, err := f.Jobs(b)
		if err != nil {
			t.Fatal(err)
		}
		return &c.Entries[0]
	}
	long := read("thermos.ports[http]", "mesos.instance", task.Bindings{})
	if diff := cmp.Diff(long, read("ports.http", "task.instance", task.Bindings{})); diff != "" {
		t.Errorf("the short names give another job (-long +short):\n%s", diff)
	}
	bound := read("ports.http", "task.instance", task.Bindings{"ports.http": "80", "task.instance": "a"})
	if env := bound.Task.Processes[0].Env; env["ID"] != "a" || env["URL"] != "http://localhost:80" || len(bound.Ports) > 0 {
		t.Errorf("with bound names, env = %v and ports = %v", env, bound.Ports)
	}
}
