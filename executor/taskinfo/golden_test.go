package taskinfo

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/task"
)

var rewrite = flag.Bool("rewrite", false, "rewrite testdata/*.want")

// testHost returns an agent on which the users root, www and ftp exist.
func testHost() Host {
	return Host{
		Hostname: "agent1", IP: "10.0.0.1", User: "root", Root: true, LaunchedAt: 1753000000000000000,
		Dir: "/m/runs/c",
		Env: map[string]string{"MESOS_DIRECTORY": "/m/runs/c", "MESOS_SANDBOX": "/m/runs/c", TokenEnv: "secret", "FRAMEWORK": "f", "LANG": "C.UTF-8"},
		LookupUser: func(user string) (string, error) {
			if !slices.Contains([]string{"root", "www", "ftp"}, user) {
				return "", fmt.Errorf("unknown user %s", user)
			}
			return user, nil
		},
	}
}

// supportedVersions matches the part of an error that changes with each new task format.
var supportedVersions = regexp.MustCompile(`supported: 1 to \d+`)

// TestGolden reads the TaskInfos of testdata, *.json, whose data is in *.data if they have any.
// *.want has the difference between the task and a default one, and the rest of the Request, or the
// error for the framework. Run it with -rewrite to write *.want again, and review the diff.
func TestGolden(t *testing.T) {
	names, err := filepath.Glob("testdata/*.json")
	if err != nil || len(names) < 30 {
		t.Fatalf("found %d TaskInfos, %v", len(names), err)
	}
	for _, name := range names {
		base := strings.TrimSuffix(name, ".json")
		t.Run(filepath.Base(base), func(t *testing.T) {
			got := describeResult(readInfo(t, base))
			got = supportedVersions.ReplaceAllString(got, "supported: 1 to N")
			if *rewrite {
				if err := os.WriteFile(base+".want", []byte(got), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			want, err := os.ReadFile(base + ".want")
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(string(want), got); diff != "" {
				t.Errorf("request mismatch (-want +got):\n%s", diff)
			}
		})
	}
}

func readInfo(t testing.TB, base string) *mesos.TaskInfo {
	t.Helper()
	text, err := os.ReadFile(base + ".json")
	if err != nil {
		t.Fatal(err)
	}
	var info mesos.TaskInfo
	if err := json.Unmarshal(text, &info); err != nil {
		t.Fatal(err)
	}
	if info.Data, err = os.ReadFile(base + ".data"); err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
	return &info
}

// describeResult returns a Request as text.
func describeResult(info *mesos.TaskInfo) string {
	o, err := Read(info, testHost())
	if err != nil {
		return err.Error() + "\n"
	}
	var out strings.Builder
	l := &o.Launch
	fmt.Fprintf(&out, "task %s, known as %q, of job %s, instance %d, by %s, as %s\n", l.ID, l.KnownAs, l.Job, l.Instance, l.Owner, l.User)
	for _, name := range slices.Sorted(maps.Keys(l.Ports)) {
		fmt.Fprintf(&out, "port %s is %d\n", name, l.Ports[name])
	}
	for _, name := range slices.Sorted(maps.Keys(l.BaseEnv)) {
		fmt.Fprintf(&out, "%s=%s\n", name, l.BaseEnv[name])
	}
	fmt.Fprintf(&out, "grace %s, within %s, plain %v\n", o.Grace, o.MaxRuntime, o.Plain)
	for _, line := range task.Diff(defaultTaskLike(&o), l.Task) {
		out.WriteString(line + "\n")
	}
	for _, v := range o.Volumes {
		fmt.Fprintf(&out, "persistent volume %+v\n", v)
	}
	for process, c := range l.Task.AllChecks() {
		text, err := json.Marshal(c)
		fmt.Fprintf(&out, "check of %q: %s %v\n", process, text, err)
	}
	return out.String()
}

// defaultTaskLike returns a default task with processes of the same names.
func defaultTaskLike(o *Request) task.Task {
	t := task.DefaultTask()
	for i := range o.Launch.Task.Processes {
		p := task.DefaultProcess()
		p.Name = o.Launch.Task.Processes[i].Name
		if o.Plain {
			p.Logger, p.StopTimeout = plainLogger(), plainStopTimeout
		}
		t.Processes = append(t.Processes, p)
	}
	if t.Name = t.Processes[0].Name; o.Plain {
		t.NoNewPrivs, t.FinalizationWait = false, plainGrace
	}
	return t
}

// TestTaskJSON compares two requests with their stored task.json, to check the format.
func TestTaskJSON(t *testing.T) {
	for _, name := range []string{"shell", "assigned"} {
		o, err := Read(readInfo(t, "testdata/"+name), testHost())
		if err != nil {
			t.Fatal(err)
		}
		got, err := o.Launch.Encode()
		if err != nil {
			t.Fatal(err)
		}
		file := "testdata/" + name + ".task"
		if *rewrite {
			if err := os.WriteFile(file, got, 0o644); err != nil {
				t.Fatal(err)
			}
		}
		want, err := os.ReadFile(file)
		if diff := cmp.Diff(string(want), string(got)); err != nil || diff != "" {
			t.Errorf("%v; task.json mismatch (-want +got):\n%s", err, diff)
		}
	}
}
