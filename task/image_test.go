package task

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

// An image sets what the task leaves to it, and nothing else.
func TestUseImages(t *testing.T) {
	images := map[string]Image{"web:1": {
		Command: []string{"/web", "-v"}, Env: []string{"A=image", "B=image", "S=image"}, Cwd: "/srv", User: "12:34", StopSignal: "QUIT",
	}}
	plain, own := DefaultProcess(), DefaultProcess()
	plain.Name, own.Name = "plain", "own"
	own.Cmdline, own.Env, own.Secrets = "true", map[string]string{"A": "task"}, map[string]string{"S": "file"}
	own.Cwd, own.User, own.StopSignal = "/tmp", "web", "TERM"
	plain.StopSignal = ImageSignal
	used := DefaultTask()
	used.Image, used.Processes = "web:1", []Process{plain, own}
	used.UseImages(images)

	plain.Argv, plain.Cwd, plain.User, plain.StopSignal = []string{"/web", "-v"}, "/srv", "", "QUIT"
	plain.Env = map[string]string{"A": "image", "B": "image", "S": "image"}
	own.Env = map[string]string{"A": "task", "B": "image"}
	if diff := cmp.Diff([]Process{plain, own}, used.Processes); diff != "" {
		t.Error(diff)
	}
	if !used.Isolation.Walled() || used.Isolation.PID != Private || !used.PrivateUsers() {
		t.Errorf("its isolation is %+v", used.Isolation)
	}
	again := used
	again.UseImages(images)
	if diff := cmp.Diff(used, again); diff != "" {
		t.Errorf("the second time it changes %s", diff)
	}
	again.Isolation = &Isolation{Users: Host}
	again.UseImages(images)
	if user := again.Processes[0].User; user != "12:34" {
		t.Errorf("with the machine's users it runs as %q", user)
	}
}
