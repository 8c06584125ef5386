package task

import (
	"slices"
	"strings"
	"testing"
)

func TestRedaction(t *testing.T) {
	type env = map[string]string
	withEnv := func(e env) Task { return Task{Processes: []Process{{Name: "p", Env: e}}} }
	withCmdline := func(s string) Task { return Task{Processes: []Process{{Name: "p", Cmdline: s}}} }
	fromFile := Redaction{EnvFileNames: []string{"KEY"}}
	long := strings.Repeat("x", 200)
	for name, tt := range map[string]struct {
		redaction Redaction
		a, b      Task
		want      string
	}{
		"rotated":        {fromFile, withEnv(env{"KEY": "a"}), withEnv(env{"KEY": "b"}), `processes[p].env.KEY: "xxxxx" → "xxxxx"`},
		"added":          {fromFile, withEnv(nil), withEnv(env{"KEY": "b", "MODE": "m"}), `processes[p].env: nothing → {"KEY":"xxxxx","MODE":"m"}`},
		"file removed":   {Redaction{}, withEnv(env{"KEY": "a"}), withEnv(nil), `processes[p].env: {"KEY":"xxxxx"} → nothing`},
		"moved to env":   {fromFile, withEnv(env{"MODE": "a"}), withEnv(env{"MODE": "b"}), `processes[p].env.MODE: "xxxxx" → "b"`},
		"without a file": {Redaction{}, withEnv(env{"MODE": "a"}), withEnv(env{"MODE": "b"}), `processes[p].env.MODE: "a" → "b"`},
		"stored":         {Redaction{AllEnv: true}, withEnv(env{"MODE": "a"}), withEnv(env{"MODE": "b"}), `processes[p].env.MODE: "xxxxx" → "xxxxx"`},
		"known origin": {
			Redaction{EnvFileNames: []string{"KEY"}, OldEnvFileNames: []string{}}, withEnv(env{"MODE": "a"}), withEnv(env{"MODE": "b"}),
			`processes[p].env.MODE: "a" → "b"`,
		},
		"moved from a file": {
			Redaction{OldEnvFileNames: []string{"KEY"}}, withEnv(env{"KEY": "a"}), withEnv(env{"KEY": "b"}),
			`processes[p].env.KEY: "xxxxx" → "b"`,
		},
		"check": {fromFile, Task{Check: &Check{}}, Task{Check: &Check{Env: env{"KEY": "b"}}}, `check.env: nothing → {"KEY":"xxxxx"}`},
		"long URL": {
			Redaction{}, withCmdline("psql pg://" + long + ":pw@db1"), withCmdline("psql pg://" + long + ":pw@db2"),
			`processes[p].cmdline: "psql pg://xxxxx@db1" → "psql pg://xxxxx@db2"`,
		},
		"new file": {
			Redaction{}, Task{}, Task{Files: []File{{Path: "f", Content: "db pg://u:pw@db\n"}}},
			`files[f]: nothing → {"content":"db pg://xxxxx@db\n","path":"f"}`,
		},
	} {
		if got := tt.redaction.Diff(tt.a, tt.b); !slices.Equal(got, []string{tt.want}) {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}
