package cgroup

import (
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path"
	"strconv"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/test/support/load"
)

// payload performs the action in its arguments, writes one byte, and then blocks until it
// is killed.
func payload(what []string) {
	args := what[1:]
	switch what[0] {
	case "sleep":
		signalReady()
		blockForever()
	case "family": // argument: number of children
		n, _ := strconv.Atoi(args[0])
		for range n {
			if child, err := fork(0); err != 0 {
				fail(err)
			} else if child == 0 {
				pause()
			}
		}
		signalReady()
		blockForever()
	case "quiet":
		blockForever()
	case "daemon": // double fork and setsid
		child := startChild("orphan-maker")
		child.Wait()
		signalReady()
		blockForever()
	case "orphan-maker":
		startChild("quiet")
	case "stubborn": // ignores all signals that can be ignored
		signal.Ignore(syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP, syscall.SIGQUIT)
		signalReady()
		blockForever()
	case "stopped":
		signalReady()
		syscall.Kill(os.Getpid(), syscall.SIGSTOP)
		blockForever()
	case "bomb":
		fail(load.ForkBomb(signalReady))
	case "delegated":
		if err := runDelegated(); err != nil {
			fail(err)
		}
	case "burrow": // moves into a group that it makes below its own
		moveToSubgroup(args)
		signalReady()
		blockForever()
	case "eat": // argument: bytes
		n, _ := strconv.Atoi(args[0])
		b, err := unix.Mmap(-1, 0, n, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
		if err != nil {
			fail(err)
		}
		if len(args) > 1 {
			signalReady()
			os.Stdin.Read(make([]byte, 1))
		}
		for i := 0; i < n; i += 4096 {
			b[i] = 1
		}
		signalReady()
		blockForever()
	case "open":
		signalReady()
		_, err := os.Stat(args[0])
		fail(err)
	case "spin":
		signalReady()
		for end := time.Now().Add(maxSpinTime); time.Now().Before(end); {
		}
	case "vfork": // a chain of processes, each waiting in the kernel for the next
		vforks(8)
	}
}

// maxSpinTime ends a payload that its test has failed to kill.
const maxSpinTime = 5 * time.Minute

// signalReady also works in a forked child, and at the limit on PIDs: it needs no other thread.
//
//go:nosplit
//go:norace
func signalReady() {
	x := byte('x')
	syscall.RawSyscall(syscall.SYS_WRITE, 1, uintptr(unsafe.Pointer(&x)), 1)
}

func fail(err error) {
	fmt.Fprintln(os.Stderr, err)
	os.Exit(121)
}

func blockForever() {
	for {
		time.Sleep(time.Hour)
	}
}

// startChild starts the test binary again with another payload.
func startChild(what string) *exec.Cmd {
	cmd := payloadCommand(what)
	if err := cmd.Start(); err != nil {
		fail(err)
	}
	return cmd
}

func payloadCommand(what string) *exec.Cmd {
	cmd := exec.Command("/proc/self/exe")
	cmd.Env = []string{payloadEnv + "=" + what, "GOMAXPROCS=1"}
	cmd.Stdout = os.Stdout
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	return cmd
}

// moveToSubgroup makes a sub-group in each directory and moves there.
func moveToSubgroup(dirs []string) {
	for _, dir := range dirs {
		below := path.Join(dir, "burrow", "deeper")
		if err := os.MkdirAll(below, 0o755); err != nil {
			fail(err)
		}
		if err := writeFile(below+"/cgroup.procs", "0"); err != nil {
			fail(err)
		}
	}
}

// fork is fork(2), for a child that does nothing but system calls.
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
func vforks(n int) {
	for ; n > 0; n-- {
		if child, err := fork(syscall.CLONE_VFORK); err != 0 || child != 0 {
			pause()
		}
	}
	signalReady()
	pause()
}
