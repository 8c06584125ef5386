package file

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

// Hints for the fields of other tools suggest existing Dewar fields, and never shadow one.
func TestForeignFieldHints(t *testing.T) {
	fields := map[string]bool{valuesField: true} // the schema has it in patternProperties
	for _, d := range schemaOf(t)["$defs"].(map[string]any) {
		for field := range d.(map[string]any)["properties"].(map[string]any) {
			fields[field] = true
		}
	}
	for kind, table := range foreignFieldHints {
		dewarFields := definition(t, strings.TrimPrefix(kind, "a "))
		for foreignField, hint := range table {
			if dewarFields[foreignField] != nil {
				t.Errorf("%s has a field %s", kind, foreignField)
			}
			for _, field := range regexp.MustCompile(`([a-z_]+): `).FindAllStringSubmatch(hint, -1) {
				if !fields[field[1]] {
					t.Errorf("%s of %s: unknown field %s", foreignField, kind, field[1])
				}
			}
		}
	}
}

// The fields of the migration guide's systemd and supervisord examples get a hint in a process,
// and also at the top level.
func TestMigrationGuideFieldsHaveHints(t *testing.T) {
	fields := regexp.MustCompile(`(?m)^(\w+)=`).FindAllStringSubmatch(readPage(t, "../../docs/migration/compose-systemd.md"), -1)
	if len(fields) == 0 {
		t.Fatal("the guide has no fields")
	}
	for _, field := range fields {
		for _, text := range []string{"processes: [{name: p, cmdline: x, %s: 1}]", "{processes: [{name: p, cmdline: x}], %s: 1}"} {
			text = fmt.Sprintf(text, field[1])
			if got := describeFile("task.yaml", []byte(text)); !strings.Contains(got, " use ") && !strings.Contains(got, "did you mean "+strings.ToLower(field[1])) {
				t.Errorf("%s: no hint in %s", text, got)
			}
		}
	}
}

// definition returns the properties of a definition in the schema.
func definition(t *testing.T, name string) map[string]any {
	return schemaOf(t)["$defs"].(map[string]any)[name].(map[string]any)["properties"].(map[string]any)
}

func TestSecretsBelongToProcess(t *testing.T) {
	for _, field := range []string{"secrets", "secret_files"} {
		text := fmt.Sprintf("{processes: [{name: p, cmdline: x}], %s: {KEY: key}}", field)
		if got := describeFile("task.yaml", []byte(text)); !strings.Contains(got, "in each process") {
			t.Errorf("%s: no hint in %s", text, got)
		}
	}
}

func TestTaskWithProcessesIsNoProcfile(t *testing.T) {
	for field, want := range map[string]string{
		`cron_schedule: "30 2 * * *"`:     "for a cron job on a cluster",
		"description: the nightly backup": "valid fields: name,",
	} {
		got := describeFile("task.yaml", []byte(field+"\nprocesses: [{name: dump, cmdline: x}]"))
		if !strings.Contains(got, want) || strings.Contains(got, "cmdline") {
			t.Errorf("%s: got %s, want %q", field, got, want)
		}
	}
}
