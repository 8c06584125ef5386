package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/test/support/wait"
)

// exitGracePeriod is how long programs may keep running after the tests have finished.
const exitGracePeriod = 3 * time.Second

// killLeaked kills the programs from bin that outlive the tests, such as shims and
// supervisors, so that the next lane starts without them. It returns their pids.
func killLeaked(bin string) []string {
	var pids []string
	wait.Poll(exitGracePeriod, func() bool {
		pids = findProcesses(bin)
		return len(pids) == 0
	})
	for _, pid := range pids {
		n, err := strconv.Atoi(pid)
		if err == nil {
			err = unix.Kill(n, unix.SIGKILL)
		}
		if err != nil && err != unix.ESRCH {
			fmt.Fprintf(os.Stderr, "kill leaked process %s: %v\n", pid, err)
		}
	}
	return pids
}

// findProcesses returns the pids of the processes whose executable is below bin.
func findProcesses(bin string) []string {
	links, _ := filepath.Glob("/proc/[0-9]*/exe") // the pattern is valid
	var pids []string
	for _, link := range links {
		executable, err := os.Readlink(link)
		if err == nil && strings.HasPrefix(executable, bin+"/") {
			pids = append(pids, filepath.Base(filepath.Dir(link)))
		}
	}
	return pids
}
