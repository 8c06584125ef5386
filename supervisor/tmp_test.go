package supervisor

import (
	"strings"
	"testing"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/task"
)

func TestEarlierTaskKeepsTmpDir(t *testing.T) {
	dir := task.Dir(t.TempDir() + "/" + strings.Repeat("x", sandbox.MaxTmpDirLen))
	l := newLaunchedTask(dir, task.Launch{}, "")
	if got := l.tmpDir(); got != sandbox.TmpDir(dir) {
		t.Errorf("TMPDIR is %s, want the real path", got)
	}
}
