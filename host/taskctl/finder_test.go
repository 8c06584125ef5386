package taskctl

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/dewarhq/dewar/host/cmdio"
)

func TestRootDir(t *testing.T) {
	cwd, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	type env map[string]string
	for _, tt := range []struct {
		name    string
		flag    string
		env     env
		want    string
		nonRoot bool // want applies only to users other than root
	}{
		{"flag", "/a", env{"DEWAR_ROOT": "/b"}, "/a", false},
		{"relative flag", "a/../b", nil, filepath.Join(cwd, "b"), false},
		{"environment", "", env{"DEWAR_ROOT": "/b", "XDG_STATE_HOME": "/c"}, "/b", false},
		{"XDG", "", env{"XDG_STATE_HOME": "/c", "HOME": "/d"}, "/c/dewar/tasks", true},
		{"relative XDG is ignored", "", env{"XDG_STATE_HOME": "c", "HOME": "/d"}, "/d/.local/state/dewar/tasks", true},
		{"home", "", env{"HOME": "/d"}, "/d/.local/state/dewar/tasks", true},
		{"unset", "", nil, "", true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			finder := &Finder{Root: tt.flag, Getenv: func(name string) string { return tt.env[name] }}
			want := tt.want
			if tt.nonRoot && os.Geteuid() == 0 {
				want = "/var/lib/dewar/tasks"
			}
			got, err := finder.RootDir()
			if got != want || (err != nil) != (want == "") || err != nil && cmdio.ExitCode(err) != cmdio.ExitUsage {
				t.Errorf("RootDir() = %q, %v; want %q", got, err, want)
			}
		})
	}
}
