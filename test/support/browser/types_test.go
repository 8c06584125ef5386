package browser

import (
	"os/exec"
	"path/filepath"
	"testing"
)

// TestScriptTypes type-checks the pages' scripts against their JSDoc comments.
func TestScriptTypes(t *testing.T) {
	tsc := filepath.Join(Tools(t), "node_modules/.bin/tsc")
	scripts, err := filepath.Glob("../../../view/web/assets/*.js")
	if err != nil || len(scripts) == 0 {
		t.Fatalf("found no scripts (%v)", err)
	}
	for _, script := range scripts {
		library := "dom,dom.iterable"
		if filepath.Base(script) == "events.js" { // a worker has other globals
			library = "webworker"
		}
		out, err := exec.Command(tsc, "--noEmit", "--checkJs", "--allowJs", "--strict", "--target", "es2024",
			"--module", "esnext", "--moduleDetection", "force", "--lib", "es2024,"+library, script).CombinedOutput()
		if err != nil {
			t.Errorf("%s: %v\n%s", script, err, out)
		}
	}
}
