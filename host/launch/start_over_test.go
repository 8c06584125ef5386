package launch

import (
	"errors"
	"io/fs"
	"net"
	"os"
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
	v := &taskdir.View{Dir: task.Dir(t.TempDir()), Launch: &task.Launch{Ports: ports}}
	if err := os.Mkdir(v.Dir.Sandbox(), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := CheckRestore(v, nil); err == nil {
		t.Error("the port of another program counts as free")
	}
	freed := map[int]bool{ports["http"]: true}
	if err := CheckRestore(v, freed); err != nil {
		t.Errorf("with the port of the replaced task: %v", err)
	}
	v.Launch.Images = map[string]task.Image{"nginx": {Path: filepath.Join(t.TempDir(), "removed")}}
	if err := CheckRestore(v, freed); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("with a removed image: %v", err)
	}
}
