package launch

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestListUndos(t *testing.T) {
	sample, err := os.ReadFile("testdata/undo-8.json")
	if err != nil {
		t.Fatal(err)
	}
	root := t.TempDir()
	for name, content := range map[string]string{
		".undo-shop-1":        string(sample),
		".undo-shop-2.new.77": "", // the host went down during the write
		".undo-v1.2-3":        strings.Replace(string(sample), "shop+", "../shop+", 1),
	} {
		if err := os.WriteFile(filepath.Join(root, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	undos, err := ListUndos(root)
	if err == nil || !strings.Contains(err.Error(), ".undo-v1.2-3") || strings.Contains(err.Error(), ".new") {
		t.Errorf("the error is %v, want one about the file that points outside the root", err)
	}
	want := Undo{Version: 8, Name: "shop", Previous: "shop", Next: "shop", Aside: "shop+abcdef", Path: root + "/.undo-shop-1", Owner: os.Geteuid()}
	if len(undos) != 1 || *undos[0] != want {
		t.Errorf("got %+v, want only %+v", undos, want)
	}
}
