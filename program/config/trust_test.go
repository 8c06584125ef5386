package config

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
)

func TestTrust(t *testing.T) {
	needs.Root(t)
	const other = 65534
	for _, c := range []struct {
		uid, gid int
		mode     os.FileMode
		want     string
	}{
		{0, 0, 0o644, ""}, {0, 0, 0o664, ""}, {0, other, 0o640, ""},
		{0, 0, 0o646, "world-writable"}, {0, other, 0o664, "writable by group 65534"}, {other, 0, 0o600, "owned by uid 65534"},
	} {
		path := filepath.Join(t.TempDir(), "executor.yaml")
		if err := errors.Join(os.WriteFile(path, []byte("path: /opt\n"), 0o600), os.Chown(path, c.uid, c.gid), os.Chmod(path, c.mode)); err != nil {
			t.Fatal(err)
		}
		f, err := Load(path)
		if c.want == "" && (err != nil || f.Value("path") != "/opt") {
			t.Errorf("%+v: got %+v, %v; want path /opt", c, f, err)
		}
		if c.want != "" && (!errors.Is(err, ErrUntrusted) || !strings.Contains(err.Error(), c.want) || len(f.Entries) != 0) {
			t.Errorf("%+v: got %+v, %v; want ErrUntrusted and no entries", c, f, err)
		}
	}
}
