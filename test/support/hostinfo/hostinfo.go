// Package hostinfo describes the host on which benchmarks run.
package hostinfo

import (
	"bufio"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
)

// Facts describes the host, the commit and the current user.
type Facts struct {
	CPU        string  `json:"cpu"`
	Cores      int     `json:"cores"`
	MemoryMB   int     `json:"memory_mb"`
	Kernel     string  `json:"kernel"`
	Go         string  `json:"go"`
	Commit     string  `json:"commit"`
	Who        string  `json:"who"`
	LoadBefore float64 `json:"load_before,omitempty"`
	LoadAfter  float64 `json:"load_after,omitempty"`
}

// Detect collects the facts. Unknown ones are zero.
func Detect() Facts {
	user := "an ordinary user"
	if os.Geteuid() == 0 {
		user = "root"
	}
	return Facts{
		CPU: Field("/proc/cpuinfo", "model name"), Cores: runtime.NumCPU(), MemoryMB: totalMemoryKB() / 1024,
		Kernel: FirstLine("/proc/sys/kernel/osrelease"), Go: runtime.Version(), Commit: describeCommit(), Who: user,
		LoadBefore: LoadAverage(),
	}
}

// totalMemoryKB returns the host's memory in kB, or 0 if it is unknown.
func totalMemoryKB() int {
	kb, err := strconv.Atoi(strings.TrimSuffix(Field("/proc/meminfo", "MemTotal"), " kB"))
	if err != nil {
		return 0
	}
	return kb
}

// Field returns the value of the first line "name : value" of a file, or "".
func Field(file, name string) string {
	f, err := os.Open(file)
	if err != nil {
		return ""
	}
	defer f.Close()
	for s := bufio.NewScanner(f); s.Scan(); {
		if key, value, ok := strings.Cut(s.Text(), ":"); ok && strings.TrimSpace(key) == name {
			return strings.TrimSpace(value)
		}
	}
	return ""
}

// FirstLine returns the first line of a file, or "".
func FirstLine(file string) string {
	content, err := os.ReadFile(file)
	if err != nil {
		return ""
	}
	first, _, _ := strings.Cut(string(content), "\n")
	return first
}

// LoadAverage returns the load average of the last minute.
func LoadAverage() float64 {
	first, _, _ := strings.Cut(FirstLine("/proc/loadavg"), " ")
	load, err := strconv.ParseFloat(first, 64)
	if err != nil {
		return -1
	}
	return load
}

func describeCommit() string {
	out, err := exec.Command("git", "describe", "--always", "--dirty").Output()
	if err != nil {
		return "unknown"
	}
	return strings.TrimSpace(string(out))
}
