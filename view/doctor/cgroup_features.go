package doctor

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/dewarhq/dewar/sandbox/cgroup"
)

func (h host) checkKill() Fact {
	const name = "cgroup.kill"
	switch {
	case h.Own[cgroup.UnifiedKey] == "" && h.unified != "":
		return warnFact(name, "the unified hierarchy at "+h.unified+" is not writable: processes are killed individually (frozen first, if possible)", h.delegationRemedy())
	case h.Own[cgroup.UnifiedKey] == "":
		return warnFact(name, "no unified hierarchy: processes are killed individually (frozen first, if possible)",
			"mount cgroup2 as root: mkdir -p /sys/fs/cgroup/unified && mount -t cgroup2 none /sys/fs/cgroup/unified")
	case h.hasFile(name) || versionAtLeast(h.release, 5, 14):
		return okFact(name, "a cgroup can be killed atomically")
	}
	return warnFact(name, "not supported by Linux "+h.release+": processes are killed individually", "use Linux 5.14 or later")
}

func (h host) checkFreezer() Fact {
	const name = "pause"
	switch {
	case h.Own[cgroup.UnifiedKey] != "" && (h.hasFile("cgroup.freeze") || versionAtLeast(h.release, 5, 2)):
		return okFact(name, "cgroup.freeze")
	case h.Own["freezer"] != "":
		return okFact(name, "v1 freezer")
	}
	return warnFact(name, "no freezer: tasks cannot be paused, and fork bombs take longer to kill", "use Linux 5.2 or later with cgroup2, or the v1 freezer controller")
}

func (h host) checkOOM() Fact {
	const name = "OOM"
	c := h.Controllers["memory"]
	switch {
	case !c.Usable:
		return warnFact(name, "OOM kills are not detected without the memory controller", "see controller memory")
	case c.Hierarchy == cgroup.V1 && !versionAtLeast(h.release, 4, 13):
		return warnFact(name, "Linux "+h.release+" does not count OOM kills", "use Linux 4.13 or later")
	}
	return okFact(name, "OOM kills are detected, on "+string(c.Hierarchy))
}

func (h host) checkSwapAccounting() Fact {
	const name = "swap accounting"
	if strings.Count(strings.TrimSpace(h.procSwaps), "\n") == 0 {
		return okFact(name, "not needed: the host has no swap")
	}
	if dir := h.Own["memory"]; dir != "" {
		if _, err := os.Stat(filepath.Join(dir, "memory.memsw.limit_in_bytes")); err == nil {
			return okFact(name, "memory.memsw")
		}
	} else if h.hasFile("memory.swap.max") {
		return okFact(name, "memory.swap.max")
	}
	return warnFact(name, "swap is not accounted: a task can exceed its ram limit by swapping", "boot with swapaccount=1, or disable swap")
}

// pressureFact evaluates the result of reading /proc/pressure/cpu.
func pressureFact(text []byte, err error) Fact {
	const name = "PSI"
	switch {
	case err == nil && strings.HasPrefix(string(text), "some "):
		return okFact(name, "pressure is reported (per cgroup only on v2)")
	case errors.Is(err, fs.ErrNotExist): // also if the kernel has PSI, but disables it by default
		return warnFact(name, "this kernel does not report pressure", "boot with psi=1, which requires Linux 4.20 or later built with CONFIG_PSI")
	}
	return warnFact(name, fmt.Sprintf("this kernel does not report pressure: %v", err), "boot with psi=1")
}
