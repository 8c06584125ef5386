package test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// expectRetry checks that the commands know of the worker that is retrying after an error with this text.
func (tr *switchTrial) expectRetry(cause string) {
	tr.t.Helper()
	retry := fmt.Sprint("being retried by process ", tr.performer)
	wait.Until(tr.t, "the status to show the retry", func() bool { return strings.Contains(tr.dewar(0, "status", "shop"), retry) })
	for _, args := range [][]string{{"status", "shop"}, {"status", "--only", "failing"}, {"why", "shop"}, {"why"}} {
		checkContains(tr.t, strings.Join(args, " "), tr.dewar(0, args[0], args[1:]...), retry, cause)
	}
	secondCopy := slices.DeleteFunc(tr.deployArgs("copy"), func(arg string) bool { return arg == "--replace" })
	checkContains(tr.t, "the error of run", tr.startJob(secondCopy...).finish(5), retry, "--replace")
}

func (tr *switchTrial) expectNoRetry() {
	tr.t.Helper()
	if status := tr.dewar(0, "status"); strings.Contains(status, "being retried") {
		tr.t.Errorf("%s: the status still shows a retry:\n%s", tr.name, status)
	}
}

func TestCommandsSeeRetry(t *testing.T) {
	needs.Time(t)
	needs.Root(t)
	t.Parallel()
	startUnder := func(t *testing.T, op switchOperation, fault switchFault) *switchTrial {
		tr := newSwitchTrial(newSmallShop(t), op)
		tr.start(op.command(tr.shop))
		tr.findPerformer()
		tr.stopUnder(fault)
		tr.signal(syscall.SIGCONT)
		return tr
	}
	for name, test := range map[string]func(*testing.T){
		"after the command has given up": func(t *testing.T) {
			tr := startUnder(t, restartOperation, descriptorFault)
			tr.job.finish(111)
			tr.expectRetry("too many open files")
			tr.dewar(0, "gc", "--max-size", "1")
			descriptorFault.end(tr)
			tr.expectOneVersion()
			tr.expectNoRetry()
		},
		"undo on a full disk": func(t *testing.T) {
			tr := startUnder(t, undoOperation, switchFault{begin: func(tr *switchTrial) { fillBlocks(t, tr.root) }})
			tr.expectRetry("no space left")
			removeFillers(t, tr.root)
			tr.expectOneVersion()
			tr.expectNoRetry()
		},
		"killed worker": func(t *testing.T) {
			tr := startUnder(t, restartOperation, descriptorFault)
			tr.expectRetry("too many open files")
			tr.signal(syscall.SIGKILL)
			wait.Until(t, "the worker to exit", func() bool { return !isRunning(tr.performer) })
			tr.expectNoRetry()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			onPrivateHost(t, test)
		})
	}
}

// failDisk makes the disk of a shop from newShopOnDisk read-only, as an I/O error does.
func (s *shop) failDisk() {
	s.runProgram("mount", "-o", "remount,errors=remount-ro", s.root)
	s.runProgram("sync", "-f", s.root)
	var stat unix.Stat_t
	must(s.t, unix.Stat(s.root, &stat))
	device, err := os.Readlink(fmt.Sprintf("/sys/dev/block/%d:%d", unix.Major(stat.Dev), unix.Minor(stat.Dev)))
	must(s.t, err)
	if err := os.WriteFile(filepath.Join("/sys/fs/ext4", filepath.Base(device), "trigger_fs_error"), []byte("test"), 0); err != nil {
		s.t.Skipf("%serrors on demand in ext4: %v", needs.ReasonKernel, err)
	}
}

// The operator must unmount a failed disk to repair it, so no worker may keep it busy.
func TestRetryReleasesFailedDisk(t *testing.T) {
	needs.FullCheck(t)
	needs.Time(t)
	needs.Root(t)
	mkfs := needs.Program(t, "mkfs.ext4")
	needs.Program(t, "mount")
	t.Parallel()
	var trials []*switchTrial
	for _, op := range []switchOperation{restartOperation, replaceOperation} {
		tr := newSwitchTrial(newShopOnDisk(t, mkfs), op)
		tr.start(op.command(tr.shop))
		tr.findPerformer()
		tr.failDisk()
		tr.release()
		trials = append(trials, tr)
	}
	for _, tr := range trials {
		output := tr.job.finish(111)
		wait.Until(t, "the disk to be unmounted", func() bool { return syscall.Unmount(tr.root, 0) == nil })
		tr.runProgram("cp", "--sparse=always", tr.image(), tr.image()+".repaired") // another namespace may still have the original
		tr.mountImage(tr.image() + ".repaired")
		checkContains(t, "the output", output, "dewar resume --all")
		tr.clearEvents()
		tr.expectOnly("old")
	}
}
