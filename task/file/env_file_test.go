package file

import (
	"io/fs"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/google/go-cmp/cmp"
)

type env = map[string]string

// parseWithFiles parses a task file that can read the given files, with HOST=db in its environment.
func parseWithFiles(t *testing.T, text string, files map[string]string) *File {
	t.Helper()
	f, err := Parse("t.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	f.LookupEnv = func(name string) (string, bool) { return "db", name == "HOST" }
	f.ReadFile = func(path string) ([]byte, error) {
		if text, ok := files[path]; ok {
			return []byte(text), nil
		}
		return nil, fs.ErrNotExist
	}
	return f
}

func littleEndian(text string) string {
	var data []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		data = append(data, byte(unit), byte(unit>>8))
	}
	return string(data)
}

func TestEnvFileFormats(t *testing.T) {
	const both = "literal dotenv"
	ab := env{"A": "é", "B": "2"}
	for _, tc := range []struct {
		formats, text string
		want          env    // nil: an error
		message       string // the error or the only warning
	}{
		{both, "\ufeffA=é\nB=2", ab, ""},
		{both, "A=é\r\nB=\"2\"\r\n", ab, ""},
		{both, "# c\rA=é\rB=2\r", ab, ""},
		{both, littleEndian("\ufeffA=é\r\nB=2\r\n"), ab, ""},
		{both, littleEndian("A=1\nB=secret"), nil, "e: line 1 is not valid text: save the file as UTF-8"},
		{both, "# caf\xe9\nA=é\nB=2", ab, ""},
		{both, "export A=é\n export\tB=2\n", ab, ""},
		{both, "A=\"é\" # the \"a\"\nB='2'# it's\n", ab, ""},
		{both, "export=1\nA=x#y", env{"export": "1", "A": "x#y"}, ""},
		{both, "A='${x} # y'\nB=\"x # y\"", env{"A": "${x} # y", "B": "x # y"}, ""},
		{both, littleEndian("\ufeffA=1\nB=secret") + "x", nil, "save the file as UTF-8"},
		{both, "A=é\rB=2\n", ab, ""},
		{both, "A=é\n\ufeffB=2\n", ab, ""},
		{both, "\ufeff\ufeffA=é\nB=2\n", ab, ""},
		{"literal", "A=é\n  \ufeffB=2\n", ab, ""},
		{"literal", "A=x\rsecret\n", nil, "line 2 of e is not NAME=value"},
		{"literal", "\r\nA=secret # c", env{"A": "secret # c"}, "line 2 of e has an inline comment"},
		{"literal", "A=${secret}", env{"A": "${secret}"}, "line 1 of e has a variable reference"},
		{"literal", `A="a$secret"`, env{"A": "a$secret"}, "line 1 of e has a variable reference"},
		{"literal", "A=secret \\\n-b=2", env{"A": `secret \`, "-b": "2"}, "line 1 of e has a trailing backslash"},
		{"literal", "A=\"secret\ny=z\"", env{"A": `"secret`, "y": `z"`}, "line 1 of e has a quote that is not closed"},
		{"literal", `A="secret\n"`, env{"A": `secret\n`}, "line 1 of e has a backslash escape"},
		{"literal", "A=\"secret\nsecret\"", nil, "line 2 of e is not NAME=value; if the quoted value on line 1"},
		{"dotenv", "A=1 # c\nB=\"x\ny\\t$A\"\nC=${HOST}:${P:-80}$$\nHOST", env{"A": "1", "B": "x\ny\t1", "C": "db:80$", "HOST": "db"}, ""},
		{"dotenv", "\nA=a$secret", env{"A": "a"}, "line 2 of e refers to a variable that is not set"},
		{"dotenv", "A=\"secret\nB=1", nil, "e has a quote that is never closed"},
		{"dotenv", "A=1\nsecret!", nil, "line 2 of e is not NAME=value"},
		{"dotenv", "A=secret${", nil, "invalid variable reference"},
		{"dotenv", "A=${B:?secret}", nil, "requires the variable B"},
		{"dotenv", "A=xx\n" + strings.Repeat("A=$A$A\n", 60), nil, "too large with its variables expanded"},
	} {
		for format := range strings.FieldsSeq(tc.formats) {
			f := parseWithFiles(t, "processes: [{name: a, cmdline: x, env_file: &e {path: e, format: "+format+"}}, {name: b, cmdline: x, env_file: *e}]", map[string]string{"e": tc.text})
			c, err := f.Bind(nil)
			var got env
			message := ""
			if err != nil {
				message = err.Error()
			} else {
				got, message = c.Entries[0].Task.Processes[1].Env, Errors(c.Warnings).Error()
			}
			if diff := cmp.Diff(tc.want, got); diff != "" {
				t.Errorf("%s, %q (-want +got):\n%s", format, tc.text, diff)
			}
			if !strings.Contains(message, tc.message) || (message == "") != (tc.message == "") || strings.Contains(message, "secret") || strings.Contains(message, "\n") {
				t.Errorf("%s, %q: got message %q, want %q without the value", format, tc.text, message, tc.message)
			}
		}
	}
}

func TestEnvPrecedence(t *testing.T) {
	f := parseWithFiles(t, `
jobs:
  - role: r
    environment: prod
    cluster: c
    health_check_config: {health_checker: {shell: {shell_command: x}}}
    task:
      env_file: [a, {path: b, format: dotenv}, {path: absent, required: false}]
      env: {C: task, D: task, E: "{{mesos.instance}}"}
      processes:
        - {name: p, cmdline: x, env_file: c, env: {E: own}, secrets: {A: a}}
        - {name: q, cmdline: x}
`, map[string]string{"a": "A={{x}}\nB=a", "b": "B=${A}b\nC=b", "c": "D=c\nE=c"})
	c, err := f.Jobs(nil)
	if err != nil {
		t.Fatal(err)
	}
	job := c.Entries[0].Job.Task
	shared := env{"A": "{{&x}}", "B": "{{&x}}b", "C": "task", "D": "task", "E": "{{mesos.instance}}"}
	want := []env{{"B": "{{&x}}b", "C": "task", "D": "c", "E": "own"}, shared, shared}
	if diff := cmp.Diff(want, []env{job.Processes[0].Env, job.Processes[1].Env, job.Check.Env}); diff != "" {
		t.Error(diff)
	}
}
