package packaging_test

import (
	"os/exec"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
)

// A purge removes images and ranges, but not while a task runs, wherever its directory is.
func TestPurgeKeepsImagesInUse(t *testing.T) {
	needs.Root(t)
	const script = `mount -t tmpfs none /var/lib; mount -t tmpfs none /run
mkdir -p /var/lib/dewar/tasks /var/lib/dewar/images/layers /var/lib/dewar/ranges
printf dewar-shim > /proc/$$/comm
sh scripts/agent/postrm purge
ls /var/lib/dewar/images/layers /var/lib/dewar/ranges
printf sh > /proc/$$/comm
sh scripts/agent/postrm purge
test ! -e /var/lib/dewar`
	if output, err := exec.Command("unshare", "--pid", "--fork", "--mount-proc", "sh", "-exc", script).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, output)
	}
}
