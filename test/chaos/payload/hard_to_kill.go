package main

import (
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
	"unsafe"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/test/support/load"
)

// hardToKill holds the options of a payload that is hard to kill. Every process that it starts
// has the mark among its arguments, even if its environment is empty.
type hardToKill struct {
	mode, ledger, mark, leave, setuid string
	children                          int
}

var hard hardToKill

// modes are the ways of being hard to kill. Each writes to the ledger once all its processes
// have started, and none exits by itself while its test waits.
var modes = map[string]func(*hardToKill){
	"bomb":     (*hardToKill).bomb,
	"daemon":   (*hardToKill).daemon,
	"setuid":   (*hardToKill).dropPrivileges,
	"regained": (*hardToKill).regainRoot,
	"stubborn": (*hardToKill).ignoreSignals,
	"vforks":   (*hardToKill).vforks,
	"stopped":  (*hardToKill).stopSelf,
	"burrow":   (*hardToKill).moveToChildCgroup,
	"sleepers": (*hardToKill).sleepers,
	// These are started by daemon, setuid and regained.
	"orphaner": (*hardToKill).orphaner,
	"quiet":    (*hardToKill).idle,
	"root":     (*hardToKill).becomeRoot,
}

// run never returns.
func (h *hardToKill) run() {
	do, known := modes[h.mode]
	if !known {
		fail("unknown mode %q", h.mode)
	}
	if h.leave == "" {
		do(h)
		sleepForever()
	}
	h.spawn(h.mode, &syscall.SysProcAttr{Setsid: true})
	exitOnOpen(h.leave)
}

// exitOnOpen exits when another process opens the other end of a FIFO. It makes raw system
// calls, because the Go runtime might start a thread, which the pids limit may not allow.
func exitOnOpen(fifo string) {
	const atCwd = ^uintptr(99) // AT_FDCWD, -100
	path, err := syscall.BytePtrFromString(fifo)
	if err != nil {
		fail("%v", err)
	}
	for {
		_, _, err := syscall.RawSyscall(syscall.SYS_OPENAT, atCwd, uintptr(unsafe.Pointer(path)), syscall.O_RDONLY)
		if err == syscall.EINTR {
			continue
		}
		syscall.RawSyscall(syscall.SYS_EXIT_GROUP, uintptr(err), 0, 0)
	}
}

// spawn starts this program again, with an environment that does not identify it.
func (h *hardToKill) spawn(mode string, attr *syscall.SysProcAttr) *exec.Cmd {
	program := "/proc/self/exe"
	if mode == "root" {
		program = h.setuid
	}
	cmd := exec.Command(program, "-torment", mode, "-book", h.ledger, "-mark", h.mark, "-setuid", h.setuid, "-children", strconv.Itoa(h.children))
	cmd.Env = []string{"GOMAXPROCS=1"}
	cmd.SysProcAttr = attr
	cmd.Stderr = os.Stderr
	if err := cmd.Start(); err != nil {
		fail("%v", err)
	}
	return cmd
}

// openLedger opens the ledger for recordStart.
func (h *hardToKill) openLedger() uintptr {
	fd, err := syscall.Open(h.ledger, syscall.O_WRONLY|syscall.O_APPEND|syscall.O_CLOEXEC, 0)
	if err != nil {
		fail("open the ledger: %v", err)
	}
	return uintptr(fd)
}

// startLine is a ledger entry for processes that cannot use the Go runtime to format one.
var startLine = []byte("begin 0 0 0\n")

// recordStart writes startLine to the ledger.
//
//go:nosplit
//go:norace
func recordStart(ledger uintptr) {
	syscall.RawSyscall(syscall.SYS_WRITE, ledger, uintptr(unsafe.Pointer(&startLine[0])), uintptr(len(startLine)))
}

// idle only records its start.
func (h *hardToKill) idle() { recordStart(h.openLedger()) }

// bomb forks as often as it can, and so does every child.
func (h *hardToKill) bomb() {
	ledger := h.openLedger()
	fail("%v", load.ForkBomb(func() { recordStart(ledger) }))
}

// daemon forks twice and starts a new session.
func (h *hardToKill) daemon() {
	if err := h.spawn("orphaner", &syscall.SysProcAttr{Setsid: true}).Wait(); err != nil {
		fail("%v", err)
	}
}

func (h *hardToKill) orphaner() {
	h.spawn("quiet", &syscall.SysProcAttr{Setsid: true})
	os.Exit(0)
}

// dropPrivileges starts a child as another user.
func (h *hardToKill) dropPrivileges() {
	const nobody = 65534
	h.spawn("quiet", &syscall.SysProcAttr{Setsid: true, Credential: &syscall.Credential{Uid: nobody, Gid: nobody}})
}

// regainRoot is run by an ordinary user and starts a child that becomes root.
func (h *hardToKill) regainRoot() { h.spawn("root", &syscall.SysProcAttr{Setsid: true}) }

func (h *hardToKill) becomeRoot() {
	if err := syscall.Setresuid(0, 0, 0); err != nil {
		fail("become root: %v", err)
	}
	h.ignoreSignals()
}

// ignoreSignals and its child ignore all signals that can be ignored.
func (h *hardToKill) ignoreSignals() {
	signal.Ignore(syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP, syscall.SIGQUIT)
	h.forkSleepers(1)
}

func (h *hardToKill) sleepers() { h.forkSleepers(h.children) }

// forkSleepers starts n children. It retries, because other tests may use up the host's pids,
// and exited processes count until they are reaped.
func (h *hardToKill) forkSleepers(n int) {
	const retryTimeout = 30 * time.Second
	ledger, start := h.openLedger(), time.Now()
	for i := range n {
		child, err := fork(0)
		for ; err == syscall.EAGAIN && time.Since(start) < retryTimeout; child, err = fork(0) {
			time.Sleep(10 * time.Millisecond)
		}
		if err != 0 {
			fail("fork child %d: %v", i, err)
		}
		if child == 0 {
			pause()
		}
	}
	recordStart(ledger)
}

// stopSelf stops its child and itself.
func (h *hardToKill) stopSelf() {
	h.forkSleepers(1)
	if err := syscall.Kill(0, syscall.SIGSTOP); err != nil {
		fail("%v", err)
	}
}

// vforks starts a chain of processes that each wait in the kernel for the next.
func (h *hardToKill) vforks() {
	const length = 8
	vforkChain(h.openLedger(), length)
}

// moveToChildCgroup leaves a child in its cgroups, creates new ones below them and moves there.
func (h *hardToKill) moveToChildCgroup() {
	host, err := cgroup.Detect()
	if err != nil {
		fail("%v", err)
	}
	if child, err := fork(0); err != 0 {
		fail("%v", err)
	} else if child == 0 {
		pause()
	}
	for _, own := range host.Own {
		if !strings.Contains(own, "/task/p-") {
			continue // the process has no cgroup of its own in this hierarchy
		}
		below := filepath.Join(own, "burrow", "deeper")
		if err := os.MkdirAll(below, 0o755); err != nil {
			fail("%v", err)
		}
		if err := os.WriteFile(filepath.Join(below, "cgroup.procs"), []byte("0"), 0); err != nil {
			fail("move into %s: %v", below, err)
		}
	}
	recordStart(h.openLedger())
}

func sleepForever() {
	for {
		time.Sleep(time.Hour)
	}
}

// fork is fork(2), for a child that makes only system calls.
//
//go:nosplit
//go:norace
func fork(flags uintptr) (uintptr, syscall.Errno) {
	child, _, err := syscall.RawSyscall6(syscall.SYS_CLONE, uintptr(syscall.SIGCHLD)|flags, 0, 0, 0, 0, 0)
	return child, err
}

//go:nosplit
//go:norace
func pause() {
	for {
		var long = syscall.Timespec{Sec: 3600}
		syscall.RawSyscall(syscall.SYS_NANOSLEEP, uintptr(unsafe.Pointer(&long)), 0, 0)
	}
}

//go:nosplit
//go:norace
func vforkChain(ledger uintptr, n int) {
	for ; n > 0; n-- {
		if child, err := fork(syscall.CLONE_VFORK); err != 0 || child != 0 {
			pause()
		}
	}
	recordStart(ledger)
	pause()
}
