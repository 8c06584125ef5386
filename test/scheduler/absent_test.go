package scheduler

import (
	"os/exec"
	"slices"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
)

// The archive is the directory of a release with format 2. Its last entry restarts a service
// whose only instance an aborted update left absent, and made that release panic at every start.
func TestLogThatPanickedOpens(t *testing.T) {
	needs.Time(t)
	needs.Root(t) // the role of the service
	t.Parallel()
	tar := needs.Program(t, "tar")
	f := newCluster(t, 1, false)
	f.node = f.newNode()
	dir := f.options[slices.Index(f.options, "--dir")+1]
	if out, err := exec.Command(tar, "-xzf", "testdata/restart-panics.tar.gz", "-C", dir).CombinedOutput(); err != nil {
		t.Fatalf("extract the state: %v\n%s", err, out)
	}
	f.startNode(f.node)
	f.waitFor("the service to run", func() bool { return len(f.running("/v1/jobs/root/t/web")) == 1 })
}
