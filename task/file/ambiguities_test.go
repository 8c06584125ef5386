package file

import (
	"fmt"
	"strings"
	"testing"
)

// expectValidation fails the test unless the file has exactly one error, which contains want, or is
// valid and want is empty.
func expectValidation(t *testing.T, text, want string) {
	t.Helper()
	f, err := Parse("/project/t.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	_, err = f.Validate(nil)
	if message := fmt.Sprint(err); (err == nil) != (want == "") || !strings.Contains(message, want) || strings.Contains(message, "\n") {
		t.Errorf("%s\ngot %v, want %q", text, err, want)
	}
}

func TestRelativeCwdBesideArtifacts(t *testing.T) {
	for _, c := range []struct{ artifacts, cwd, want string }{
		{`{source: release.tar, dest: app}`, `app`, `:2:40: cwd "app" is ambiguous in a task with artifacts: write cwd: "{{task.sandbox}}/app" for`},
		{`{source: release.tar}`, `.`, `write cwd: "{{task.sandbox}}" for`},
		{`{url: "http://repo.example/release.tar"}`, `bin`, `write cwd: "{{task.sandbox}}/bin" for`},
		{`{source: ./dist, dest: app}`, `dist/bin`, `write cwd: "{{task.sandbox}}/app/bin" for`},
		{`{source: ., dest: app}`, `app`, `write cwd: "{{task.sandbox}}/app" for`},
		{`{source: app, dest: inner}, {source: ., dest: outer}`, `app`, `write cwd: "{{task.sandbox}}/inner" for`},
		{`{source: ., dest: app}`, `"{{task.sandbox}}/app"`, ""},
		{`{source: app}`, `/project/app`, ""},
		{``, `app`, ""},
	} {
		expectValidation(t, "artifacts: ["+c.artifacts+"]\nprocesses: [{name: p, cmdline: x, cwd: "+c.cwd+"}]", c.want)
	}
	const fields = `cwd: app, artifacts: [{url: "http://repo.example/r.tar", sha256: %064d}], resources: {cpu: 1, ram: 1GB}, processes: [{name: p, cmdline: x}]`
	expectValidation(t, fmt.Sprintf("{"+fields+"}", 0), "is ambiguous")
	expectValidation(t, fmt.Sprintf("jobs: [{role: www, environment: prod, task: {"+fields+"}}]", 0), "does not exist on an agent")
}

func TestStorageNamesWithOneVariable(t *testing.T) {
	const fields = "name: t, resources: {cpu: 1, ram: 1GB}, processes: [{name: p, cmdline: x}], storage: [{name: old-data, size: 1MB}, {name: %s, size: 1MB}]"
	for _, form := range []string{"{" + fields + "}", "jobs: [{role: www, environment: prod, task: {" + fields + "}}]"} {
		expectValidation(t, fmt.Sprintf(form, "old_data"), `storage names "old-data" and "old_data" share the variable DEWAR_STORAGE_OLD_DATA`)
		expectValidation(t, fmt.Sprintf(form, "old-data"), "duplicate storage name")
		expectValidation(t, fmt.Sprintf(form, "olddata"), "")
	}
}

func TestStorageRequiresName(t *testing.T) {
	const (
		fields = "resources: {cpu: 1, ram: 1GB}, processes: [{name: migrate, cmdline: x}], storage: [{name: data, size: 1MB}]"
		job    = "jobs: [{role: www, environment: prod, "
		want   = `storage requires a name, because volumes belong to it: choose a unique one or, to keep the volumes that this file already has, add name: "migrate"`
	)
	expectValidation(t, "{"+fields+"}", want)
	expectValidation(t, "{name: migrate, "+fields+"}", "")
	expectValidation(t, job+"task: {"+fields+"}}]", want)
	expectValidation(t, job+"name: shop, task: {"+fields+"}}]", "")
	expectValidation(t, job+"task: {name: shop, "+fields+"}}]", "")
}
