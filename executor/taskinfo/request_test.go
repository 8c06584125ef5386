package taskinfo

import (
	"bufio"
	"encoding/json"
	"math/rand"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"pgregory.net/rapid"

	"github.com/dewarhq/dewar/mesos/aurora/codec"
	"github.com/dewarhq/dewar/mesos/aurora/wire"
	"github.com/dewarhq/dewar/task"
)

// checkInvariants checks what is true for every request: either it can be written to task.json and read again,
// or there is an error; and reading the TaskInfo twice gives the same result.
func checkInvariants(t interface{ Errorf(string, ...any) }, info *mesos.TaskInfo) bool {
	o, err := Read(info, testHost())
	again, rereadErr := Read(info, testHost())
	if (err == nil) != (rereadErr == nil) || !reflect.DeepEqual(o, again) {
		t.Errorf("%v: Read is not deterministic:\n%+v, %v\n%+v, %v", info, o, err, again, rereadErr)
	}
	if err != nil {
		if _, reason, _ := strings.Cut(err.Error(), ": "); !strings.HasPrefix(err.Error(), "cannot run task ") || len(reason) < 10 {
			t.Errorf("%v: uninformative error %q", info, err)
		}
		return false
	}
	data, err := o.Launch.Encode()
	if err == nil {
		_, err = task.ReadLaunch(data)
	}
	if err != nil {
		t.Errorf("%v: task.json cannot be read back: %v", info, err)
	}
	if strings.Contains(string(data), `"secret"`) {
		t.Errorf("%v: task.json contains the executor's token:\n%s", info, data)
	}
	return err == nil
}

// Any TaskInfo gives a request or an error.
func TestAnyTaskInfo(t *testing.T) {
	valid := 0
	rapid.Check(t, func(t *rapid.T) {
		r := rand.New(rand.NewSource(rapid.Int64().Draw(t, "seed")))
		info := mesos.NewPopulatedTaskInfo(r, false)
		if rapid.Bool().Draw(t, "simple") { // otherwise there is always something unsupported
			line := "true"
			info.Command = &mesos.CommandInfo{Value: &line}
			info.Container, info.HealthCheck, info.Check = nil, nil, nil
			info.Discovery = nil
		}
		if checkInvariants(t, info) {
			valid++
		}
	})
	if valid == 0 {
		t.Error("no generated TaskInfo was valid")
	}
}

// The TaskInfos that were launched on a real Mesos give a request, or have nothing to run.
func TestRecordedTaskInfos(t *testing.T) {
	files, err := filepath.Glob("../../local/minimesos/testdata/traces/*.jsonl")
	if err != nil || len(files) == 0 {
		t.Fatalf("%d recordings, %v", len(files), err)
	}
	seen := 0
	for _, file := range files {
		f, err := os.Open(file)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		lines := bufio.NewScanner(f)
		lines.Buffer(nil, 1<<20)
		for lines.Scan() {
			var line struct {
				Body struct {
					Launch *struct {
						Task *mesos.TaskInfo `json:"task"`
					} `json:"launch"`
				} `json:"body"`
			}
			if json.Unmarshal(lines.Bytes(), &line) != nil || line.Body.Launch == nil || line.Body.Launch.Task == nil {
				continue
			}
			seen++
			info := line.Body.Launch.Task
			if _, err := Read(info, testHost()); err == nil || !strings.Contains(err.Error(), "neither a command nor a Dewar task") {
				t.Errorf("%s: got %v, want an error about the missing command", file, err)
			}
			text := "sleep 60"
			info.Command = &mesos.CommandInfo{Value: &text}
			if !checkInvariants(t, info) {
				t.Errorf("%s: rejected even with a command", file)
			}
		}
	}
	if seen < 10 {
		t.Errorf("only %d launches were found", seen)
	}
}

func FuzzData(f *testing.F) {
	files, err := filepath.Glob("testdata/*.data")
	if err != nil {
		f.Fatal(err)
	}
	for _, file := range files {
		data, err := os.ReadFile(file)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(data)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		checkInvariants(t, &mesos.TaskInfo{TaskID: mesos.TaskID{Value: "x"}, Data: data, Resources: []mesos.Resource{{
			Name: "ports", Ranges: &mesos.Value_Ranges{Range: []mesos.Value_Range{{Begin: 31000, End: 31010}}},
		}}})
	})
}

// A framework may give a plain command a grace period of days.
func TestLongGrace(t *testing.T) {
	const days = 2 * 24 * time.Hour
	text := "sleep 60"
	info := &mesos.TaskInfo{
		TaskID: mesos.TaskID{Value: "x"}, Command: &mesos.CommandInfo{Value: &text},
		KillPolicy: &mesos.KillPolicy{GracePeriod: &mesos.DurationInfo{Nanoseconds: int64(days)}},
	}
	o, err := Read(info, testHost())
	if err != nil {
		t.Fatal(err)
	}
	if p := o.Launch.Task.Processes[0]; time.Duration(o.Grace) != days || p.StopTimeout < o.Grace {
		t.Errorf("with a grace period of %s, the process has stop timeout %s", o.Grace, p.StopTimeout)
	}
}

func TestTrailingStepUnderAurora(t *testing.T) {
	for first, want := range map[string]bool{"serve {{thermos.ports[http]}}": true, "fetch": false} {
		assigned := wire.AssignedTask{AssignedPorts: map[string]int{"http": 31000}}
		assigned.Task.IsService = true
		assigned.Task.ExecutorConfig.Data = `{"task": {"name": "t", "constraints": [{"order": ["a", "b"]}],
			"processes": [{"name": "a", "cmdline": "` + first + `"}, {"name": "b", "cmdline": "true"}]}}`
		data, err := codec.Marshal(assigned)
		if err != nil {
			t.Fatal(err)
		}
		o, err := Read(&mesos.TaskInfo{TaskID: mesos.TaskID{Value: "x"}, Data: data}, testHost())
		if err != nil {
			t.Fatal(err)
		}
		if got := o.Launch.Task.Has(task.IgnoreTrailingSteps); got != want {
			t.Errorf("after %q, the task ignores trailing steps: got %t, want %t", first, got, want)
		}
	}
}

func TestDeclaredGrace(t *testing.T) {
	const minute = task.Duration(time.Minute)
	assignment := func(wait string) []byte {
		return []byte(`{"version": 1, "task": {"name": "t", "finalization_wait": "` + wait + `", "processes": [{"name": "p", "cmdline": "true"}]}}`)
	}
	var assigned wire.AssignedTask
	assigned.Task.ExecutorConfig.Data = `{"task": {"name": "t", "finalization_wait": 180, "processes": [{"name": "p", "cmdline": "true"}]}}`
	thermos, err := codec.Marshal(assigned)
	if err != nil {
		t.Fatal(err)
	}
	policy := &mesos.KillPolicy{GracePeriod: &mesos.DurationInfo{Nanoseconds: int64(minute / 2)}}
	for name, c := range map[string]struct {
		info        mesos.TaskInfo
		stopTimeout task.Duration
		want        task.Duration
	}{
		"short finalization_wait": {mesos.TaskInfo{Data: assignment("30s")}, 0, minute},
		"long finalization_wait":  {mesos.TaskInfo{Data: assignment("3m")}, 0, 3 * minute},
		"longer stop-timeout":     {mesos.TaskInfo{Data: assignment("3m")}, 5 * minute, 5 * minute},
		"kill policy":             {mesos.TaskInfo{Data: assignment("3m"), KillPolicy: policy}, 0, minute / 2},
		"from Aurora":             {mesos.TaskInfo{Data: thermos}, 0, minute},
	} {
		host := testHost()
		host.Defaults.Grace = c.stopTimeout
		c.info.TaskID.Value = "x"
		req, err := Read(&c.info, host)
		if got := req.DeclaredGrace(); err != nil || got != c.want {
			t.Errorf("%s: got %s, %v; want %s", name, got, err, c.want)
		}
	}
}
