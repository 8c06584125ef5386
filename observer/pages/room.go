package pages

import (
	"fmt"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/cli/doctor"
	"github.com/dewarhq/dewar/internal/cli/show"
	"github.com/dewarhq/dewar/observer"
)

// gauge says how much of something is used.
type gauge struct {
	Name, Text string
	Percent    int64
}

func free(name string, left, all int64) gauge {
	return gauge{name, show.Size(left) + " free", 100 - 100*left/max(all, 1)}
}

// findings returns what dewar doctor says of the machine, and which of that are problems.
func findings(root string) (all show.Table, problems []doctor.Fact) {
	for _, f := range doctor.Machine(root) {
		all = append(all, []string{f.Name, f.Said})
		if f.State != doctor.OK {
			problems = append(problems, f)
		}
	}
	return all, problems
}

// roomLeft says how much room this machine has, and for what its processes wait. What the kernel does
// not say is left out.
func roomLeft(places observer.Places) (said []gauge) {
	memory := make(map[string]int64)
	text, _ := os.ReadFile("/proc/meminfo")
	for line := range strings.Lines(string(text)) {
		if f := strings.Fields(line); len(f) > 1 {
			kilobytes, _ := strconv.ParseInt(f[1], 10, 64) // 0 if it is none
			memory[f[0]] = kilobytes << 10
		}
	}
	if total := memory["MemTotal:"]; total > 0 {
		said = append(said, free("Memory", memory["MemAvailable:"], total))
	}
	for _, at := range [][2]string{{"Disk", places.Root}, {"Disk of Mesos", places.Mesos}} {
		var disk unix.Statfs_t
		if unix.Statfs(at[1], &disk) == nil {
			said = append(said, free(at[0], int64(disk.Bavail)*disk.Bsize, int64(disk.Blocks)*disk.Bsize))
		}
	}
	for i, file := range []string{"cpu", "memory", "io"} {
		text, _ := os.ReadFile("/proc/pressure/" + file)
		var share float64
		if _, err := fmt.Sscanf(string(text), "some avg10=%f", &share); err == nil {
			said = append(said, gauge{pressures[i], percent(share), int64(share)})
		}
	}
	return said
}
