package daemon

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/dewarhq/dewar/program/config/flags"
	"github.com/dewarhq/dewar/scheduler/fsm"
)

// parseSettings parses flags and an environment as the program does.
func parseSettings(t *testing.T, env []string, args ...string) (*settings, error) {
	t.Helper()
	s, f := &settings{}, pflag.NewFlagSet("", pflag.ContinueOnError)
	s.addFlags(f)
	if err := f.Parse(args); err != nil {
		t.Fatal(err)
	}
	if _, err := flags.Fill(f, env); err != nil {
		return s, err
	}
	return s, s.complete()
}

func TestSettings(t *testing.T) {
	credential := filepath.Join(t.TempDir(), "credential")
	for _, text := range []string{"dewar hunter2\n", `{"principal": "dewar", "secret": "hunter2"}`} {
		if err := os.WriteFile(credential, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		s, err := parseSettings(t, []string{"DEWAR_MASTER=m1,m2:5051", "DEWAR_ROLE=a,b", "DEWAR_LISTEN=elsewhere:1"},
			"--credential", credential, "--listen", "127.0.0.1:80", "--executor-env", "A=b=c", "--failover-timeout", "48h")
		if err != nil {
			t.Fatal(err)
		}
		m := s.master
		if m.Masters != "m1,m2:5051" {
			t.Errorf(`Masters = %q, want "m1,m2:5051"`, m.Masters)
		}
		if got := strings.Join(m.Roles, " "); got != "a b" {
			t.Errorf(`Roles = %q, want "a b"`, got)
		}
		if m.Principal != "dewar" {
			t.Errorf(`credential %q: Principal = %q, want "dewar"`, text, m.Principal)
		}
		if m.Secret != "hunter2" {
			t.Errorf(`credential %q: Secret = %q, want "hunter2"`, text, m.Secret)
		}
		if m.Executor.Environment["A"] != "b=c" {
			t.Errorf(`Executor.Environment["A"] = %q, want "b=c"`, m.Executor.Environment["A"])
		}
		if m.FailoverTimeout.Hours() != 48 {
			t.Errorf("FailoverTimeout = %v, want 48h", m.FailoverTimeout)
		}
		if s.store.URL != "http://127.0.0.1:80" {
			t.Errorf(`store.URL = %q, want "http://127.0.0.1:80"`, s.store.URL)
		}
		if dir := s.sandboxDir("F", &fsm.Task{ID: "T", Agent: "S"}); dir != "/var/lib/mesos/slaves/S/frameworks/F/executors/T/runs/latest/sandbox" {
			t.Errorf("sandboxDir() = %s", dir)
		}
	}
}

// All errors are reported together, each with its own message.
func TestInvalidSettings(t *testing.T) {
	_, err := parseSettings(t, nil, "--listen", "0.0.0.0:80", "--executor-env", "X", "--credential", "/nowhere", "--peers", "192.0.2.1:5")
	if err == nil {
		t.Fatal("got no error")
	}
	for _, part := range []string{"no master specified", "--executor-env", "/nowhere", "without tokens", "192.0.2.1:5"} {
		if !strings.Contains(err.Error(), part) {
			t.Errorf("error does not mention %q: %v", part, err)
		}
	}
	_, err = parseSettings(t, []string{"DEWAR_INSECURE=perhaps", "DEWAR_MAX_INSTANCES=many"})
	if want := "invalid DEWAR_INSECURE \"perhaps\": expected true or false\ninvalid DEWAR_MAX_INSTANCES \"many\": expected an integer"; err == nil || err.Error() != want {
		t.Errorf("got %v\nwant %s", err, want)
	}
}

func TestSourcesOfSetting(t *testing.T) {
	for _, test := range []struct {
		name, flag, env, file string
		want                  int
		wantErr               string
	}{
		{name: "flag", flag: "--max-instances=1", want: 1},
		{name: "variable", env: "DEWAR_MAX_INSTANCES=2", want: 2},
		{name: "file", file: "max-instances: 3", want: 3},
		{name: "flag overrides variable", flag: "--max-instances=1", env: "DEWAR_MAX_INSTANCES=2", want: 1},
		{name: "variable overrides file", env: "DEWAR_MAX_INSTANCES=2", file: "max-instances: 3", want: 2},
		{name: "former name", file: "most-instances: 3", want: 4000, wantErr: `:1: unknown setting "most-instances"; did you mean max-instances?`},
	} {
		t.Run(test.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "scheduler.yaml")
			if err := os.WriteFile(path, []byte(test.file), 0o600); err != nil {
				t.Fatal(err)
			}
			s, err := parseSettings(t, strings.Fields(test.env), append(strings.Fields(test.flag), "--master", "localhost", "--config", path)...)
			if (err != nil) != (test.wantErr != "") || err != nil && !strings.Contains(err.Error(), test.wantErr) {
				t.Errorf("got error %v, want %q", err, test.wantErr)
			}
			if s.service.MaxInstances != test.want {
				t.Errorf("got %d instances, want %d", s.service.MaxInstances, test.want)
			}
		})
	}
}
