package shim_test

import (
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/test/support/needs"
)

// TestCollectsAtProcessLimit makes a shim collect garbage while it cannot create a thread.
func TestCollectsAtProcessLimit(t *testing.T) {
	needs.Time(t)
	f := startAtProcessLimit(t)
	const failures = 10_000 // enough for several collections
	for n := range failures {
		if f.conn.Do(client.Spawn(run(strings.Repeat("p", 200), n))) == nil {
			t.Fatal("a run without a spec was started")
		}
	}
	f.roundTrip() // fails if the shim has crashed
}

func startAtProcessLimit(t *testing.T) *fixture {
	if os.Getuid() != 0 {
		f := start(t, withBinary(t))
		prlimit(t, f.cmd.Process.Pid, unix.RLIMIT_NPROC, 1)
		return f
	}
	const uid = 54778 // the limit does not apply to root
	dir := newDir(t)
	if err := os.Chown(string(dir), uid, uid); err != nil {
		t.Fatal(err)
	}
	f := launch(t, dir, withBinary(t), withUID(uid))
	f.user = uid
	f.asUser(uid, func() {
		f.connect()
		prlimit(t, f.cmd.Process.Pid, unix.RLIMIT_NPROC, 1)
	})
	return f
}
