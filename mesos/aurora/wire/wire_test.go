package wire

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/dewarhq/dewar/mesos/aurora/codec"
	"github.com/dewarhq/dewar/task/file"
)

func assignedTask(data string) AssignedTask {
	a := AssignedTask{TaskID: "t", InstanceID: 3, AssignedPorts: map[string]int{"http": 31000}, Task: TaskConfig{
		Job:            JobKey{"www", "prod", "web"},
		Resources:      Resources{{NumCPUs: new(0.5)}, {RAMMB: new(int64(64))}, {DiskMB: new(int64(1024))}, {NamedPort: "http"}},
		ExecutorConfig: ExecutorConfig{Thermos, data},
		Container:      Container{Mesos: &MesosContainer{}},
	}}
	if strings.Contains(data, "ports[health]") {
		a.AssignedPorts["health"] = 31001
	}
	return a
}

func TestBothTranslationsAgree(t *testing.T) {
	printed, err := os.ReadFile("../../../cli/taskfile/aurorafile/testdata/client.json")
	if err != nil {
		t.Fatal(err)
	}
	const plain = `{"task": {"user": "root", "constraints": null, "processes": [{"name": "p", "cmdline": "serve {{thermos.ports[http]}} {{&x}}"}]}`
	healthy := strings.Replace(plain, "[http]", "[health]", 1)
	for _, data := range []string{
		string(printed), plain + "}", healthy + "}",
		healthy + `, "lifecycle": {}, "health_check_config": {"interval_secs": 2.5, "health_checker": {"http": {"endpoint": "/up"}}}}`,
		strings.Replace(healthy, `"user"`, `"finalization_wait": 0, "user"`, 1) + `, "lifecycle": {"http": {"shutdown_wait_secs": 0}}}`,
		healthy + `, "lifecycle": {"http": {"shutdown_wait_secs": 9}}}`,
		plain + `, "health_check_config": {"max_consecutive_failures": 2, "health_checker": {"http": {}, "shell": {"shell_command": "true"}}}}`,
		healthy + `, "health_check_config": {"min_consecutive_successes": 0}}`,
		`{"task": {"processes": [{"name": "optional", "cmdline": ""}]}}`,
		plain + `, "announce": {"portmap": {"health": "http", "web": 80}}}`,
	} {
		a := assignedTask(data)
		got, err := a.Assignment()
		if err != nil {
			t.Fatal(data, err)
		}
		text, err := (&JobConfiguration{TaskConfig: a.Task, InstanceCount: 1}).JSON("c")
		if err != nil {
			t.Fatal(data, err)
		}
		f, err := file.ParseAurora("job", text, nil)
		if err != nil {
			t.Fatal(data, err)
		}
		want, err := f.Jobs(nil)
		if err != nil {
			t.Fatal(data, err)
		}
		if diff := cmp.Diff(want.Entries[0].Task, got.Task, cmpopts.EquateEmpty()); diff != "" {
			t.Error(data, diff)
		}
	}
}

func TestBinaryForm(t *testing.T) {
	want := assignedTask("é\x00")
	data, err := codec.Marshal(want)
	if err != nil {
		t.Fatal(err)
	}
	const unknown = "\x0f\x00\x63\x08\x00\x00\x00\x01\x00\x00\x00\x07" // field 99, a list of one i32
	var got AssignedTask
	if err := codec.Unmarshal(append([]byte(unknown), data...), &got); err != nil || !cmp.Equal(want, got) {
		t.Error(err, cmp.Diff(want, got))
	}
	for n := range data {
		if codec.Unmarshal(data[:n], &got) == nil {
			t.Errorf("decoding the first %d of %d bytes succeeded, want an error", n, len(data))
		}
	}
	if err := codec.Unmarshal([]byte("\x02\x00\x06\x01\x00"), &got); err == nil {
		t.Error("decoding a bool as the instance ID succeeded, want an error")
	}
}

func TestPlainJSON(t *testing.T) {
	var got ScheduledTask
	err := json.Unmarshal([]byte(`{"status": "DRAINING", "assignedTask": {"task": {"resources": [{"ramMb": 2}]}}}`), &got)
	if err != nil || got.Status != 17 || got.AssignedTask.Task.Resources.Sum().RAM != 2<<20 {
		t.Errorf("got %v, %v; want status 17 and 2 MB of RAM", got, err)
	}
}
