package executor

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/test/support/wait"
)

// processes returns the live processes of the container, with their command lines. They are found
// by the container's directory in their environment.
func (f *fixture) processes() map[int]string {
	files, err := filepath.Glob("/proc/[0-9]*/environ")
	if err != nil {
		f.Fatal(err)
	}
	found := make(map[int]string)
	for _, file := range files {
		env, err := os.ReadFile(file)
		if err != nil || !bytes.Contains(env, []byte(f.dir)) {
			continue
		}
		pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(file)))
		cmdline, _ := os.ReadFile(filepath.Join(filepath.Dir(file), "cmdline"))
		found[pid] = strings.Trim(string(cmdline), "\x00")
	}
	return found
}

// killSupervisor kills the executor process, once there is one.
func (f *fixture) killSupervisor() {
	f.Helper()
	f.eventually("an executor is running", func() bool {
		for pid, cmdline := range f.processes() {
			// The executor's children have its command line until they execute a command.
			if stat, err := proc.ReadStat(pid); err == nil && cmdline == os.Args[0] && stat.Ppid == f.shim.Process.Pid {
				return syscall.Kill(pid, syscall.SIGKILL) == nil
			}
		}
		return false
	})
}

// eventually waits for a condition by polling.
func (f *fixture) eventually(what string, cond func() bool) {
	f.Helper()
	if !wait.Poll(testTimeout, cond) {
		f.Fatalf("timed out waiting until %s; running processes: %v", what, f.processes())
	}
}
