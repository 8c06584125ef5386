package deploy

import (
	"net"
	"os"
	"testing"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

func TestFindFreedPorts(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	port := listener.Addr().(*net.TCPAddr).Port
	named := map[string]int{"http": port}
	for _, tc := range []struct {
		name  string
		shim  int
		ports map[string]int
		state machine.RunState
		want  bool
	}{
		{"hardcoded port", os.Getpid(), nil, machine.Running, true},
		{"port of another program", 0, nil, machine.Running, false},
		{"named port taken in a crash loop", 0, named, machine.Waiting, false},
		{"named port served by a daemon", 0, named, machine.Running, true},
	} {
		v := &taskdir.View{Launch: &task.Launch{Ports: tc.ports}}
		v.Shim = tc.shim
		v.State.Processes = []machine.ProcessState{{State: tc.state}}
		if got := findFreedPorts(v)[port]; got != tc.want {
			t.Errorf("%s: freed = %t, want %t", tc.name, got, tc.want)
		}
	}
}
