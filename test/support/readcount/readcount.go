// Package readcount counts a process's read system calls. With many idle processes on the host,
// the count reveals a program that scans all processes for each task, however fast the host is.
package readcount

import (
	"fmt"
	"os"
	"os/exec"
	"testing"
)

// Reads returns how many read operations a process has made.
func Reads(t testing.TB, pid int) (n int) {
	t.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", pid))
	if err == nil {
		_, err = fmt.Sscanf(string(text), "rchar: %d\nwchar: %d\nsyscr: %d", new(int), new(int), &n)
	}
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// StartIdleProcesses starts n processes that sleep until the test finishes.
func StartIdleProcesses(t testing.TB, n int) {
	t.Helper()
	for range n {
		cmd := exec.Command("sleep", "1000")
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			_ = cmd.Process.Kill()
			_ = cmd.Wait()
		})
	}
}
