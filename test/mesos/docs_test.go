package mesos

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/local/minimesos"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
	"github.com/dewarhq/dewar/test/support/programs"
)

// serverName is the argv[0] with which the test binary acts as the examples' ./serve.
const serverName = "serve"

func serve() int {
	for i, arg := range os.Args {
		if arg == "--port" {
			handler := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "ok") })
			fmt.Fprintln(os.Stderr, http.ListenAndServe("127.0.0.1:"+os.Args[i+1], handler))
		}
	}
	return 1
}

// The examples of docs/reference/executor-protocol.md run unchanged, except for host-specific names (paths of
// programs, the archive, the port, the user) and the check intervals.
func TestDocExamples(t *testing.T) {
	needs.Root(t) // a task runs as its role
	port := uint64(ports.Port(t))
	f := newFixture(t, func(c *minimesos.Config) {
		kind := mesos.RANGES
		c.Agent.Resources = append(c.Agent.Resources, mesos.Resource{Name: "ports", Type: &kind, Ranges: &mesos.Value_Ranges{
			Range: []mesos.Value_Range{{Begin: port, End: port}},
		}})
	})
	self, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile("../../docs/reference/executor-protocol.md")
	if err != nil {
		t.Fatal(err)
	}
	localize := strings.NewReplacer(
		"/usr/libexec/dewar/dewar-shim", programs.Path(t, "dewar-shim"), "/usr/bin/dewar-executor", programs.Path(t, "dewar-executor"),
		"https://repo.example/web-1.4.tar.gz", createArchive(t), "31000", fmt.Sprint(port),
		`"role": "www"`, `"role": "`+self.Username+`"`,
		`"interval_seconds": 5`, `"interval_seconds": 0.1`, `{"http": {"port": "http"`, `{"interval": "100ms", "http": {"port": "http"`,
	)
	var examples []string
	for _, block := range regexp.MustCompile("(?s)```json\n(.*?)```").FindAllStringSubmatch(string(text), -1) {
		examples = append(examples, localize.Replace(block[1]))
	}
	var executor mesos.ExecutorInfo
	var plain mesos.TaskInfo
	for i, into := range map[int]any{0: &executor, 2: &plain} {
		if err := json.Unmarshal([]byte(examples[i]), into); err != nil {
			t.Fatalf("%v in %s", err, examples[i])
		}
	}

	f.launchGroup(executor, plain)
	f.waitHealthy(plain.TaskID.Value)
	f.kill(plain.TaskID.Value, -1)
	f.waitForState(plain.TaskID.Value, mesos.TASK_KILLED, 30*time.Second)
	f.waitForExit(executor.ExecutorID.Value, 30*time.Second)

	executor.ExecutorID.Value = "dewar-web-4"
	own := mesos.TaskInfo{Name: "web", TaskID: mesos.TaskID{Value: "web-4"}, Executor: &executor, Resources: plain.Resources, Data: []byte(examples[1])}
	f.launch(own)
	f.waitHealthy("web-4")
	f.kill("web-4", -1)
	f.waitForState("web-4", mesos.TASK_KILLED, 30*time.Second)
}

// waitHealthy waits until a task is reported as healthy.
func (f *fixture) waitHealthy(task string) {
	f.t.Helper()
	f.waitForEvent(task+" to be healthy", 30*time.Second, func() bool {
		all := f.updates[task]
		return len(all) > 0 && (all[len(all)-1].GetHealthy() || isTerminal(all[len(all)-1].GetState()))
	})
	f.waitForState(task, mesos.TASK_RUNNING, time.Second)
}

// createArchive creates the archive with the programs of the examples.
func createArchive(t *testing.T) string {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	files := tar.NewWriter(z)
	for name, script := range map[string]string{"migrate": "#!/bin/sh\n", "serve": "#!/bin/bash\nexec -a " + serverName + " " + self + ` "$@"` + "\n"} {
		if err := files.WriteHeader(&tar.Header{Name: name, Mode: 0o755, Size: int64(len(script))}); err != nil {
			t.Fatal(err)
		}
		if _, err := files.Write([]byte(script)); err != nil {
			t.Fatal(err)
		}
	}
	path := filepath.Join(t.TempDir(), "web-1.4.tar.gz")
	for _, err := range []error{files.Close(), z.Close(), os.WriteFile(path, b.Bytes(), 0o644)} {
		if err != nil {
			t.Fatal(err)
		}
	}
	return path
}
