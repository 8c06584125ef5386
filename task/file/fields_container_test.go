package file

import (
	"fmt"
	"testing"
)

// What a file says wins over the defaults of an image, also if it is the default without one.
func TestDefaultsWithAnImage(t *testing.T) {
	f, err := Parse("t.yaml", []byte(`jobs: [{role: r, environment: e, cluster: c, container: {docker: {image: web}},
  task: {isolation: {ipc: host}, processes: [{name: a}, {name: b, stop_signal: TERM}]}}]`))
	if err != nil {
		t.Fatal(err)
	}
	c, err := f.Jobs(nil)
	if err != nil {
		t.Fatal(err)
	}
	its := c.Entries[0].Job.Task
	got := fmt.Sprintln(its.Isolation.PID, its.Isolation.IPC, its.Processes[0].StopSignal, its.Processes[1].StopSignal)
	if want := "private host image TERM\n"; got != want {
		t.Errorf("it has %q, want %q", got, want)
	}
}
