package task

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

func TestAssignment(t *testing.T) {
	a := Assignment{
		Job: JobKey{"c", "r", "e", "n"}, Instance: 2, Ports: map[string]int{"http": 80}, Bindings: map[string]string{"zone": "{{mesos.hostname}}"},
		Task: sampleLaunch().Task,
	}
	a.Task.Processes[0].Cmdline = "x <&> {{thermos.ports[http]}} {{thermos.ports[admin]}} {{zone}} {{&zone}} ${#y}"
	a.Task.Processes[0].Env = map[string]string{"{{zone}}": "{{zone}}"}
	data, err := a.Encode()
	if err != nil {
		t.Fatal(err)
	}
	read, err := ReadAssignment(data)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([]string{"admin", "http"}, read.PortNames()); diff != "" {
		t.Errorf("port names (-want +got):\n%s", diff)
	}
	bound, err := read.Bind(Bindings{"zone": "{{mesos.hostname}}", "mesos.hostname": "h", "thermos.ports[http]": "80", "thermos.ports[admin]": "81"})
	if err != nil {
		t.Fatal(err)
	}
	want := a.Task
	want.Processes = append([]Process{}, want.Processes...)
	want.Processes[0].Cmdline = "x <&> 80 81 h {{zone}} ${#y}"
	want.Processes[0].Env = map[string]string{"{{zone}}": "h"} // names of variables are not expanded
	if diff := cmp.Diff(want, bound); diff != "" {
		t.Errorf("task mismatch (-want +got):\n%s", diff)
	}
	read.Task, a.Task, a.Version = Task{}, Task{}, lastReleaseVersion
	if diff := cmp.Diff(a, read.Assignment); diff != "" {
		t.Errorf("other fields (-want +got):\n%s", diff)
	}
}

func TestReadAssignmentErrors(t *testing.T) {
	for text, want := range map[string]string{
		"":                         "EOF",
		"{":                        "unexpected EOF",
		"[]":                       "cannot unmarshal array",
		"{}":                       fmt.Sprintf("unsupported format version 0 (supported: 1 to %d)", latestVersion),
		`{"version":99,"task":{}}`: "unsupported format version 99",
		`{"version":1}`:            "the task field is missing",
		`{"version":1,"task":{}}x`: "unexpected data after byte",
	} {
		if _, err := ReadAssignment([]byte(text)); err == nil || !strings.HasPrefix(err.Error(), "read the assignment: ") || !strings.Contains(err.Error(), want) {
			t.Errorf("ReadAssignment(%q): %v; want %q", text, err, want)
		}
	}
}

// Names get unique ids, and valid names are kept.
func TestIDFor(t *testing.T) {
	id := func(name string) string { return IDFor(name, sha256.Sum256([]byte(name))) }
	seen := map[string]string{}
	rapid.Check(t, func(t *rapid.T) {
		name := rapid.OneOf(rapid.String(), rapid.StringMatching(`[a-c./ -]{0,4}(-x[0-9a-f]{15,17})?`), rapid.StringN(100, 200, 300)).Draw(t, "name")
		got := id(name)
		if err := CheckID(got); err != nil {
			t.Errorf("%q becomes %q: %v", name, got, err)
		}
		if other, taken := seen[got]; taken && other != name {
			t.Errorf("%q and %q both map to %q", name, other, got)
		}
		seen[got] = name
		if again := id(got); again == got && got != name {
			t.Errorf("%q has the ID of %q", got, name)
		}
	})
	for name, want := range map[string]string{
		"web.1_a-B": "web.1_a-B", "shop/web": "shop-web-x", ".hidden": "hidden-x", "": "task-x", "漢字": "task-x",
		strings.Repeat("x", 120): strings.Repeat("x", 120), strings.Repeat("x", 121): strings.Repeat("x", 102) + "-x",
	} {
		if got := id(name); !strings.HasPrefix(got, want) || len(got) > len(want)+16 {
			t.Errorf("%q maps to %q, want %s…", name, got, want)
		}
	}
}
