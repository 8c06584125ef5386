package main

import (
	"bytes"
	"os"

	"golang.org/x/sys/unix"
)

// disableDefaultHugePages keeps transparent huge pages from this process and its descendants, if the
// kernel gives them to every process, as Debian's does. Private memory then grows in steps of 2 MB,
// so the tests that limit a program's memory would measure that setting and not the program.
func disableDefaultHugePages() error {
	mode, _ := os.ReadFile("/sys/kernel/mm/transparent_hugepage/enabled") // missing if the kernel has none
	if !bytes.Contains(mode, []byte("[always]")) {
		return nil
	}
	return unix.Prctl(unix.PR_SET_THP_DISABLE, 1, 0, 0, 0)
}
