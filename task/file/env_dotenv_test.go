package file

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/compose-spec/compose-go/v2/types"
	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/dewarhq/dewar/task"
)

// composeEnv returns the environment that Compose gives a service, with HOST=db in its own.
func composeEnv(t *rapid.T, dir string, files []string, explicit env) env {
	service := types.ServiceConfig{Environment: types.Mapping(explicit).ToMappingWithEquals()}
	for i, text := range files {
		path := filepath.Join(dir, fmt.Sprint(i))
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		service.EnvFiles = append(service.EnvFiles, types.EnvFile{Path: path, Required: true})
	}
	project := types.Project{Environment: types.Mapping{"HOST": "db"}, Services: types.Services{"s": service}}
	resolved, err := project.WithServicesEnvironmentResolved(true)
	if err != nil {
		t.Fatal(err)
	}
	return env(resolved.Services["s"].Environment.ToMapping())
}

func TestDotenvMatchesCompose(t *testing.T) {
	dir := t.TempDir()
	name := rapid.SampledFrom([]string{"A", "B", "C", "HOST"})
	line := rapid.Custom(func(t *rapid.T) string {
		format := rapid.SampledFrom([]string{"N=V", "N=", "N", "N=V$R", `N="${R} V"`, "N='${R}'", "N=${R:-V}", "N=${R-V}", "N=${R:+V}"}).Draw(t, "format")
		value := fmt.Sprint(rapid.IntRange(0, 99).Draw(t, "value"))
		return strings.NewReplacer("N", name.Draw(t, "name"), "R", name.Draw(t, "reference"), "V", value).Replace(format) + "\n"
	})
	text := rapid.Map(rapid.SliceOfN(line, 1, 5), func(lines []string) string { return strings.Join(lines, "") })
	rapid.Check(t, func(rt *rapid.T) {
		texts := rapid.SliceOfN(text, 1, 3).Draw(rt, "files")
		explicit := rapid.MapOfN(name, rapid.SampledFrom([]string{"", "env"}), 0, 2).Draw(rt, "env")
		explicit["Z"] = "z"
		files := env{}
		var list []string
		for i, text := range texts {
			files[fmt.Sprint("f", i)] = text
			list = append(list, fmt.Sprintf("{path: f%d, format: dotenv}", i))
		}
		encoded, err := json.Marshal(explicit)
		if err != nil {
			rt.Fatal(err)
		}
		fields := fmt.Sprintf("env: %s, env_file: [%s]", encoded, strings.Join(list, ", "))
		want := composeEnv(rt, dir, texts, explicit)
		for _, layout := range []string{"{processes: [{name: a, cmdline: x, %s}]}", "{processes: [{name: a, cmdline: x}], %s}"} {
			c, err := parseWithFiles(t, fmt.Sprintf(layout, fields), files).Bind(nil)
			if err != nil {
				rt.Fatal(err)
			}
			if diff := cmp.Diff(want, c.Entries[0].Task.Processes[0].Env); diff != "" {
				rt.Fatalf("%s (-Compose +Dewar):\n%s", layout, diff)
			}
		}
	})
}

// A process's file sees the task's variables, and a template that it takes from env is still
// expanded at launch, unlike one in the file.
func TestDotenvSeesTaskAndTemplates(t *testing.T) {
	f := parseWithFiles(t, `
jobs:
  - role: r
    environment: prod
    task:
      processes:
        - {name: p, cmdline: x, env_file: {path: own, format: dotenv}, env: {ID: "{{mesos.instance}}"}}
      env: {PORT: "{{thermos.ports[http]}}", LEVEL: task, TEXT: "{{&x}}"}
      env_file: {path: shared, format: dotenv}
`, env{"shared": "URL=http://db:${PORT}/{{y}}", "own": "LEVEL=process\nALL='{\"id\":'\nALL=\"${ALL}${ID}} ${URL} ${LEVEL} ${TEXT}\""})
	launch := task.Bindings{"mesos.instance": "3", "thermos.ports[http]": "80"}
	const want = `{"id":3} http://db:80/{{y}} process {{x}}`

	c, err := f.Jobs(nil)
	if err != nil || len(c.Warnings) > 0 {
		t.Fatal(err, c)
	}
	if got, unbound := launch.Expand(c.Entries[0].Job.Task.Processes[0].Env["ALL"]); got != want || unbound != nil {
		t.Errorf("in a job: got %q, %v; want %q", got, unbound, want)
	}
	if c, err = f.Bind(launch); err != nil {
		t.Fatal(err)
	}
	if got := c.Entries[0].Job.Task.Processes[0].Env["ALL"]; got != want {
		t.Errorf("bound at once: got %q, want %q", got, want)
	}
}
