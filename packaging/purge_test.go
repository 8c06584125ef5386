package packaging_test

import (
	"os/exec"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
)

// A purge removes images and ranges, but not while a task runs, wherever its directory is.
func TestPurgeKeepsImagesInUse(t *testing.T) {
	needs.Root(t)
	runInEmptyHost(t, `mkdir -p /var/lib/dewar/tasks /var/lib/dewar/images/layers /var/lib/dewar/ranges
printf dewar-shim > /proc/$$/comm
sh scripts/agent/postrm purge
ls /var/lib/dewar/images/layers /var/lib/dewar/ranges
printf sh > /proc/$$/comm
sh scripts/agent/postrm purge
test ! -e /var/lib/dewar`)
}

// The state is on a linked disk, which has other files too.
func TestPurgeKeepsForeignFiles(t *testing.T) {
	needs.Root(t)
	runInEmptyHost(t, `scripts=$PWD/scripts
purge() { sh "$scripts/agent/postrm" purge; sh "$scripts/scheduler/postrm" purge; }
create() { for file; do mkdir -p "${file%/*}"; touch "$file"; done; }
mkdir '/run/my disk'; cd '/run/my disk'; ln -s "$PWD" /var/lib/dewar
create tasks/.storage/db/data/rows tasks/photos/a tasks/c+backup/a tasks/todo/task.json ranges/notes \
	images/layers/roads/a images/images/index.json images/artifacts/app@1/a \
	scheduler/backups/monday scheduler/notes scheduler/snapshots/2020-01-01/meta.json
find . | sort >/run/foreign

short=$(printf %024d 0) long=$(printf %064d 0)
create tasks/web/task.json tasks/web/lock tasks/web/sandbox/nas/a tasks/web+abcdef/lock tasks/.lock-0 tasks/.lock-0-web tasks/.undo-web-1 \
	images/names images/images/$long.json images/layers/$short/bin/sh images/layers/$short.whole.part/a \
	images/owned/$short/$short/a images/artifacts/@0/$long images/artifacts/@0/$long-0123456789abcdef \
	scheduler/node scheduler/admin-token scheduler/log.db scheduler/vote.db scheduler/snapshots/2-9-1700000000000/state.bin
ln -s nowhere ranges/1879048192
mount --bind tasks/photos tasks/web/sandbox/nas
mount --bind tasks/photos images/layers/$short/bin
purge 2>/run/output
grep 'dewar-agent: .*mount point.*sandbox/nas' /run/output
umount tasks/web/sandbox/nas images/layers/$short/bin

purge 2>/run/output
find . | sort | diff /run/foreign -
for kept in tasks/.storage tasks/photos images/layers ranges/notes scheduler/backups scheduler/notes; do
	grep "not removing .*/$kept:" /run/output
done`)
}

// runInEmptyHost runs a script that sees no other processes, and an empty /var/lib, /run and
// /etc/dewar.
func runInEmptyHost(t *testing.T, script string) {
	t.Helper()
	const hideHost = `mount -t tmpfs none /var/lib
mount -t tmpfs none /run
if [ -d /etc/dewar ]; then mount -t tmpfs none /etc/dewar; fi
`
	script = hideHost + script
	if output, err := exec.Command("unshare", "--pid", "--fork", "--mount-proc", "sh", "-exc", script).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, output)
	}
}
