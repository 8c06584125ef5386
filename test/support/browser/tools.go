package browser

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/cache"
	"github.com/dewarhq/dewar/test/support/needs"
)

// npmPackages are used only by tests.
var npmPackages = []string{"axe-core@4.10.3", "typescript@5.8.3"}

// Tools returns a directory whose node_modules has the npmPackages. They are installed once, in
// the user's cache directory.
func Tools(t testing.TB) string {
	t.Helper()
	needs.Time(t)
	npm := needs.Program(t, "npm")
	base, err := cache.Dir("dewar-npm")
	if err != nil {
		t.Fatal(err)
	}
	dir, err := cache.Once(base, strings.Join(npmPackages, "_"), func(dir string) error {
		if err := os.Mkdir(dir, 0o755); err != nil {
			return err
		}
		install := exec.Command(npm, append([]string{"install", "--prefix", dir, "--no-audit", "--no-fund", "--ignore-scripts"}, npmPackages...)...)
		if out, err := install.CombinedOutput(); err != nil {
			return fmt.Errorf("install %s: %w\n%s", strings.Join(npmPackages, " "), err, out)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return dir
}
