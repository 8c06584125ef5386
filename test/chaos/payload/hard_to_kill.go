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
)

// hardToKill makes a process hard to kill. Every process that it starts has the mark
// among its arguments, even if its environment is empty.
type hardToKill struct {
	what, book, mark, leave, setuid string
	children                        int
}

var tormentor hardToKill

// torments are the available kinds. Each records its beginning in the book when all
// its processes have started, and none of them ends by itself.
var torments = map[string]func(*hardToKill){
	"bomb":     (*hardToKill).bomb,
	"daemon":   (*hardToKill).daemon,
	"setuid":   (*hardToKill).dropped,
	"regained": (*hardToKill).regained,
	"stubborn": (*hardToKill).stubborn,
	"vforks":   (*hardToKill).vforks,
	"stopped":  (*hardToKill).stopped,
	"burrow":   (*hardToKill).burrow,
	"sleepers": (*hardToKill).sleepers,
	// These are started by daemon, setuid and regained.
	"orphaner": (*hardToKill).orphaner,
	"quiet":    (*hardToKill).quiet,
	"root":     (*hardToKill).root,
}

// begin never returns.
func (m *hardToKill) begin() {
	do, known := torments[m.what]
	if !known {
		fail("there is no torment %q", m.what)
	}
	if m.leave == "" {
		do(m)
		forever()
	}
	m.another(m.what, &syscall.SysProcAttr{Setsid: true})
	leave(m.leave)
}

// leave ends this process when another one opens the other end of a FIFO. It makes the
// system calls directly, because the Go runtime might start another thread, for which
// the limit of processes may leave no room.
func leave(fifo string) {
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

// another starts this program again, with an environment by which it cannot be
// identified.
func (m *hardToKill) another(what string, as *syscall.SysProcAttr) *exec.Cmd {
	program := "/proc/self/exe"
	if what == "root" {
		program = m.setuid
	}
	cmd := exec.Command(program, "-torment", what, "-book", m.book, "-mark", m.mark, "-setuid", m.setuid, "-children", strconv.Itoa(m.children))
	cmd.Env = []string{"GOMAXPROCS=1"}
	cmd.SysProcAttr = as
	cmd.Stderr = os.Stderr
	if err := cmd.Start(); err != nil {
		fail("%v", err)
	}
	return cmd
}

// open opens the book for entered.
func (m *hardToKill) open() uintptr {
	fd, err := syscall.Open(m.book, syscall.O_WRONLY|syscall.O_APPEND|syscall.O_CLOEXEC, 0)
	if err != nil {
		fail("open the book: %v", err)
	}
	return uintptr(fd)
}

// begun is a line of the book for processes that cannot use the Go runtime to format
// one.
var begun = []byte("begin 0 0 0\n")

// entered writes begun to the book.
//
//go:nosplit
//go:norace
func entered(book uintptr) {
	syscall.RawSyscall(syscall.SYS_WRITE, book, uintptr(unsafe.Pointer(&begun[0])), uintptr(len(begun)))
}

// quiet only records its beginning.
func (m *hardToKill) quiet() { entered(m.open()) }

// bomb forks as often as it can, and so does every child.
func (m *hardToKill) bomb() {
	book := m.open()
	for {
		child, err := fork(0)
		if err == 0 && child != 0 {
			continue
		}
		if err != 0 {
			entered(book) // the limit is reached
		}
		explode()
	}
}

// daemon forks twice and starts a new session.
func (m *hardToKill) daemon() {
	if err := m.another("orphaner", &syscall.SysProcAttr{Setsid: true}).Wait(); err != nil {
		fail("%v", err)
	}
}

func (m *hardToKill) orphaner() {
	m.another("quiet", &syscall.SysProcAttr{Setsid: true})
	os.Exit(0)
}

// dropped starts a child as another user.
func (m *hardToKill) dropped() {
	const nobody = 65534
	m.another("quiet", &syscall.SysProcAttr{Setsid: true, Credential: &syscall.Credential{Uid: nobody, Gid: nobody}})
}

// regained is run by an ordinary user and starts a child that becomes root.
func (m *hardToKill) regained() { m.another("root", &syscall.SysProcAttr{Setsid: true}) }

func (m *hardToKill) root() {
	if err := syscall.Setresuid(0, 0, 0); err != nil {
		fail("become root: %v", err)
	}
	m.stubborn()
}

// stubborn and its child ignore all signals that can be ignored.
func (m *hardToKill) stubborn() {
	signal.Ignore(syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP, syscall.SIGQUIT)
	m.family(1)
}

func (m *hardToKill) sleepers() { m.family(m.children) }

// family starts n children. It retries, because other tests may use up the machine's
// processes, and ended processes count until they are reaped.
func (m *hardToKill) family(n int) {
	const patience = 30 * time.Second
	book, begun := m.open(), time.Now()
	for i := range n {
		child, err := fork(0)
		for ; err == syscall.EAGAIN && time.Since(begun) < patience; child, err = fork(0) {
			time.Sleep(10 * time.Millisecond)
		}
		if err != 0 {
			fail("fork child %d: %v", i, err)
		}
		if child == 0 {
			pause()
		}
	}
	entered(book)
}

// stopped stops its child and itself.
func (m *hardToKill) stopped() {
	m.family(1)
	if err := syscall.Kill(0, syscall.SIGSTOP); err != nil {
		fail("%v", err)
	}
}

// vforks starts a chain of processes that each wait in the kernel for the next.
func (m *hardToKill) vforks() {
	const length = 8
	chain(m.open(), length)
}

// burrow leaves a child in its control groups, creates new ones below them and moves
// there.
func (m *hardToKill) burrow() {
	host, err := cgroup.Look()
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
			continue // the process has no group of its own in this hierarchy
		}
		below := filepath.Join(own, "burrow", "deeper")
		if err := os.MkdirAll(below, 0o755); err != nil {
			fail("%v", err)
		}
		if err := os.WriteFile(filepath.Join(below, "cgroup.procs"), []byte("0"), 0); err != nil {
			fail("move into %s: %v", below, err)
		}
	}
	entered(m.open())
}

func forever() {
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
func explode() {
	for {
		if _, err := fork(0); err != 0 {
			var moment = syscall.Timespec{Nsec: 1e6}
			syscall.RawSyscall(syscall.SYS_NANOSLEEP, uintptr(unsafe.Pointer(&moment)), 0, 0)
		}
	}
}

//go:nosplit
//go:norace
func chain(book uintptr, n int) {
	for ; n > 0; n-- {
		if child, err := fork(syscall.CLONE_VFORK); err != 0 || child != 0 {
			pause()
		}
	}
	entered(book)
	pause()
}
