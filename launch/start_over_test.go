package launch

import (
	"errors"
	"io/fs"
	"net"
	"path/filepath"
	"testing"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

func TestCheckRestore(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	ports := map[string]int{"http": listener.Addr().(*net.TCPAddr).Port}
	v := &taskdir.View{Launch: &task.Launch{Ports: ports}}
	if err := CheckRestore(v, &task.Launch{}); err == nil {
		t.Error("the port of another program counts as free")
	}
	replaced := &task.Launch{Ports: ports}
	if err := CheckRestore(v, replaced); err != nil {
		t.Errorf("with the port of the replaced task: %v", err)
	}
	v.Launch.Images = map[string]task.Image{"nginx": {Path: filepath.Join(t.TempDir(), "removed")}}
	if err := CheckRestore(v, replaced); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("with a removed image: %v", err)
	}
}
