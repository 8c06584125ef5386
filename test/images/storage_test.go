package images

import (
	"fmt"
	"testing"
)

// Tasks with different ID ranges write to the same storage, at its path and in the sandbox.
func TestStorageInImage(t *testing.T) {
	image := pushSmallImage(t, "web")
	forEachMode(t, []mode{asRoot, forRole, asOrdinary}, func(_ *testing.T, f *fixture) {
		const fields = "storage: [{name: data, size: 1GB, path: /var/lib/db}]\nisolation: {read_only: [/var]}"
		const script = `echo path >>/var/lib/db/log; echo sandbox >>$DEWAR_SANDBOX/data/log; echo $(stat -c %u:%a $DEWAR_STORAGE_DATA) $(wc -l <{{storage.data}}/log)`
		f.checkEqual("the first task's output", f.runScript("a", image, fields, script), "12:700 2")
		f.checkEqual("the second task's output", f.runScript("b", image, fields, script), "12:700 4")
		owner := f.uid
		if f.mode == asRoot {
			owner = 12
		}
		f.waitUntil("the tasks to be removed", func() bool {
			_, _ = f.try("gc", "--max-age", "1ms")
			return len(f.glob("tasks/[ab]*")) == 0
		})
		f.checkEqual("the owner on disk", f.owner("tasks/.storage/t/data/log"), owner)
		f.dewar("volume", "rm", "--local", "--yes", "t")
		f.checkEqual("remaining volumes", fmt.Sprint(f.glob("tasks/.storage/*")), "[]")
	})
}
