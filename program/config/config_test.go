package config

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// recordingOptions returns options of each kind that record their values in a map.
func recordingOptions(values map[string][]string, given ...string) []Option {
	var options []Option
	for _, name := range []string{"listen", "max-instances", "role", "executor-option"} {
		options = append(options, Option{
			Name: name, Repeated: name == "role" || name == "executor-option", Given: strings.Contains(strings.Join(given, " "), name),
			Set: func(v string) error {
				if name == "max-instances" && v != "4" {
					return errors.New("expected an integer")
				}
				values[name] = append(values[name], v)
				return nil
			},
		})
	}
	return options
}

func TestPrecedence(t *testing.T) {
	got := map[string][]string{}
	f, err := Parse("f", "listen: file\nrole: [a, b]\nexecutor-option: [--x]\nmax-instances: 4\n")
	if err != nil {
		t.Fatal(err)
	}
	options := recordingOptions(got, "listen")
	err = errors.Join(FromEnvironment(options, []string{"DEWAR_LISTEN=env", "DEWAR_ROLE=c,d", "DEWAR_EXECUTOR_OPTION=", "OTHER"}), FromFile(options, f))
	want := map[string][]string{"role": {"c,d"}, "executor-option": {"--x"}, "max-instances": {"4"}}
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Errorf("%v; - want, + got:\n%s", err, diff)
	}
}

// All errors are reported together with their positions, and the valid settings still apply.
func TestInvalidSettings(t *testing.T) {
	f, parseErr := Parse("/etc/f.yaml", `---
lisen: 127.0.0.1:1
max-instances: many
role:
  - a
executor-option: {a: b}
listen: [a, b]
nothing:
role: c
`)
	got := map[string][]string{}
	err := errors.Join(parseErr, FromFile(recordingOptions(got), f), FromEnvironment(recordingOptions(got), []string{"DEWAR_MAX_INSTANCES=few"}))
	const want = `/etc/f.yaml:6: the value of executor-option must be quoted
/etc/f.yaml:8: nothing has no value: remove the line, or write nothing: ""
/etc/f.yaml:9: role is already set on line 4
/etc/f.yaml:3: invalid max-instances "many": expected an integer
/etc/f.yaml:7: listen must be a single value, not a list
invalid DEWAR_MAX_INSTANCES "few": expected an integer
/etc/f.yaml:2: unknown setting "lisen"; did you mean listen?`
	if err == nil || sortLines(err.Error()) != sortLines(want) {
		t.Errorf("got errors\n%v\nwant\n%s", err, want)
	}
	if diff := cmp.Diff(map[string][]string{"role": {"a"}}, got); diff != "" {
		t.Errorf("- want, + got:\n%s", diff)
	}
}

func sortLines(lines string) string {
	all := strings.Split(lines, "\n")
	slices.Sort(all)
	return strings.Join(all, "\n")
}

func TestLoad(t *testing.T) {
	path := filepath.Join(t.TempDir(), "f.yaml")
	if _, err := Load(path); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("Load() of a missing file = %v, want ErrNotExist", err)
	}
	for _, source := range []string{"a: b\r\n", "# comment\ra: b\r", "\ufeffa: b\n", "\xff\xfea\x00:\x00 \x00b\x00"} {
		if err := os.WriteFile(path, []byte(source), 0o600); err != nil {
			t.Fatal(err)
		}
		if f, err := Load(path); err != nil || f.Value("a") != "b" {
			t.Errorf("Load() of %q = %+v, %v; want a: b", source, f, err)
		}
	}
}

func TestCheckSpelling(t *testing.T) {
	got := CheckSpelling(recordingOptions(nil), []string{"DEWAR_LISTNE=1", "DEWAR_LISTEN=1", "DEWAR_ROOT=/", "DEWAR_MAX_INSTANCES=4", "DEWAR_MAX_INSTANCE=1", "LISTNE=1", "DEWAR_FARAWAY=1"})
	want := []string{
		"ignoring unknown environment variable DEWAR_LISTNE; did you mean DEWAR_LISTEN?",
		"ignoring unknown environment variable DEWAR_MAX_INSTANCE; did you mean DEWAR_MAX_INSTANCES?",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("- want, + got:\n%s", diff)
	}
}

func TestParseValues(t *testing.T) {
	for text, want := range map[string][]string{
		"a: 0x10 # c":                   {"0x10"},
		"a: ''":                         {""},
		"a: []":                         nil,
		"a: [b c, 'd''e', \"f\\tg\"]":   {"b c", "d'e", "f\tg"},
		"a: [\n  b,\n  c,\n]":           {"b", "c"},
		"a:\n- tar -cf - .\n\t\n- --x":  {"tar -cf - .", "--x"},
		"a: curl\n  --fail\n  --silent": {"curl --fail --silent"},
		"a: |\n  b\n  - c\n":            {"b\n- c\n"},
	} {
		f, err := Parse("f", text)
		if err != nil || len(f.Entries) != 1 || !slices.Equal(f.Entries[0].Values, want) {
			t.Errorf("%q: got %+v, %v; want %q", text, f.Entries, err, want)
		}
	}
}

func TestSyntaxErrors(t *testing.T) {
	for text, want := range map[string]string{
		"a:\n  - b\n    - c":             "f:1: an item of a continues the value on line 2: align the dashes of the list, or quote the value",
		"a:\n  - b\n- c":                 "f:3: invalid YAML: unexpected text: check the indentation and the quotes",
		"a:\n\t- b":                      "f:2: invalid YAML: indent with spaces, not with tabs",
		"a: b\nc\nd: e":                  `f:2: invalid YAML: expected "key: value", with a space after the colon`,
		"a=b":                            `f:1: expected "name: value", with a space after the colon`,
		"[a]: b":                         `f:1: expected "name: value"`,
		"a: \"b\nc: d":                   "f:1: invalid YAML: this quote is never closed",
		"a: b\n---\nc: d":                "f:3: multiple YAML documents are not supported: remove the --- above this line",
		"a: é\n# caf\xe9\nb: c":          "f:2: invalid YAML: this line is not valid UTF-8: save the file as UTF-8",
		"a\x00:\x00 \x00b\x00":           "f: line 1 is not valid text: save the file as UTF-8",
		"a: ! grep b":                    "f:1: the value of a must be quoted",
		"a: " + strings.Repeat("[", 1e6): "f:1: values are nested more than 100 deep",
	} {
		if _, err := Parse("f", text); fmt.Sprint(err) != want {
			t.Errorf("%.40q: got %v, want %s", text, err, want)
		}
	}
}
