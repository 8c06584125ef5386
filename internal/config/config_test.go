package config

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode"

	"github.com/goccy/go-yaml"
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
	f, err := Parse("f", "listen: file\nrole: [a, b]\nexecutor-option: [--x]\nmost-instances: 4\n")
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
most-instances: many
role:
  - a
	- b
executor-option: {a: b}
listen
  more: 1
listen: [a, b]
nothing:
role: c
cluster: "open
`)
	got := map[string][]string{}
	err := errors.Join(parseErr, FromFile(recordingOptions(got), f), FromEnvironment(recordingOptions(got), []string{"DEWAR_MOST_INSTANCES=few"}))
	const want = `/etc/f.yaml:6: invalid line "\t- b": expected "name: value"
/etc/f.yaml:7: "{a: b}" must be quoted
/etc/f.yaml:8: invalid line "listen": expected "name: value"
/etc/f.yaml:9: unexpected list item or indentation: expected "name: value"
/etc/f.yaml:11: nothing has no value: remove the line, or write nothing: ""
/etc/f.yaml:12: role is already set on line 4
/etc/f.yaml:13: invalid string "\"open": missing closing quote or unknown escape
/etc/f.yaml:3: invalid most-instances "many": expected an integer
/etc/f.yaml:10: listen must be a single value, not a list
invalid DEWAR_MOST_INSTANCES "few": expected an integer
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
	for _, source := range []string{"a: b\r\n", "# comment\ra: b\r", "\ufeffa: b\n", "\xff\xfea\x00:\x00 \x00b\x00", "a: b # Latin-1 \xe4\n"} {
		if err := os.WriteFile(path, []byte(source), 0o600); err != nil {
			t.Fatal(err)
		}
		if f, err := Load(path); err != nil || f.Value("a") != "b" {
			t.Errorf("Load() of %q = %+v, %v; want a: b", source, f, err)
		}
	}
}

func TestCheckSpelling(t *testing.T) {
	got := CheckSpelling(recordingOptions(nil), []string{"DEWAR_LISTNE=1", "DEWAR_LISTEN=1", "DEWAR_ROOT=/", "DEWAR_MOST_INSTANCES=4", "DEWAR_MAX_INSTANCE=1", "LISTNE=1", "DEWAR_FARAWAY=1"})
	want := []string{
		"ignoring unknown environment variable DEWAR_LISTNE; did you mean DEWAR_LISTEN?",
		"ignoring unknown environment variable DEWAR_MAX_INSTANCE; did you mean DEWAR_MAX_INSTANCES?",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("- want, + got:\n%s", diff)
	}
}

// isNonYAMLSpace reports whether Parse trims r from a value although YAML does not treat it as
// white space.
func isNonYAMLSpace(r rune) bool {
	return unicode.IsSpace(r) && !strings.ContainsRune(" \t\r\n", r)
}

// hasMisalignedList reports whether the items of a list differ in indentation, which Parse ignores.
func hasMisalignedList(text string) bool {
	previous := -1 // indentation of the previous item of this list
	for line := range strings.Lines(text) {
		trimmed := strings.TrimSpace(line)
		switch {
		case strings.HasPrefix(trimmed, "- "):
			indent := strings.Index(line, "-")
			if previous >= 0 && indent != previous {
				return true
			}
			previous = indent
		case trimmed != "" && trimmed[0] != '#':
			previous = -1
		}
	}
	return false
}

// FuzzParse checks that a YAML library reads the same values, except where Parse is more lenient
// about white space.
func FuzzParse(f *testing.F) {
	for _, text := range []string{
		"a: b", "a: b # c\n\n# d\ne: [f, 'g''h', \"i\\tj\"] # k", "a:\n- b\n- 'c'\nd: 127.0.0.1:80", "a: b#c", "a: ''", "a: [x,]", "a: []", "a: -b",
		"a: *b", "a: b: c", "a: b:", "a: [b c, d:e]", "a: \"\\u00e4\"", "---\na: b", "a: ,", "a: yes", "a: 0x10", "a: =", "a: - b", "a: [b#c]", "a: b\n c", "a: b\tc", "a: [b{c]", "a: b\rc", "a: 'b\rc'",
		"0: 0\xa8", "0: \v0", "a:\n - b\n- c",
	} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		parsed, err := Parse("f", text)
		if err != nil || len(parsed.Entries) == 0 {
			return
		}
		if strings.ContainsFunc(parsed.Text, isNonYAMLSpace) || hasMisalignedList(parsed.Text) {
			return
		}
		var reference map[string]any
		if err := yaml.Unmarshal([]byte(parsed.Text), &reference); err != nil {
			t.Fatalf("%q parses as %v, but is invalid YAML: %v", text, parsed.Entries, err)
		}
		for _, e := range parsed.Entries {
			list, isList := reference[e.Name].([]any)
			if !isList {
				list = []any{reference[e.Name]}
			}
			if len(list) != len(e.Values) {
				t.Fatalf("%q: %s is %q, but YAML gives %v", text, e.Name, e.Values, list)
			}
			for i, v := range list {
				value := string([]rune(e.Values[i])) // the library replaces invalid UTF-8 in the same way
				if s, isString := v.(string); isString && s != value {
					t.Fatalf("%q: %s is %q, but YAML gives %q", text, e.Name, e.Values[i], s)
				}
			}
		}
	})
}
