package doctor

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

func checkLimits() []Fact {
	var files, procs unix.Rlimit
	filesErr := unix.Getrlimit(unix.RLIMIT_NOFILE, &files)
	procsErr := unix.Getrlimit(unix.RLIMIT_NPROC, &procs)
	return append([]Fact{nofileFact(files, filesErr), nprocFact(procs, os.Geteuid() == 0, procsErr)}, checkSysctls()...)
}

// checkSysctls checks the kernel settings.
func checkSysctls() (facts []Fact) {
	for _, s := range sysctls {
		data, err := os.ReadFile("/proc/sys/" + strings.ReplaceAll(s.name, ".", "/"))
		facts = append(facts, s.evaluate(string(data), err))
	}
	data, err := os.ReadFile("/proc/sys/vm/overcommit_memory")
	return append(facts, overcommitFact(string(data), err))
}

func formatLimit(n uint64) string {
	if n == unix.RLIM_INFINITY {
		return "unlimited"
	}
	return strconv.FormatUint(n, 10)
}

// nofileFact checks the limit of open files: a shim needs several for each process whose
// logs it writes.
func nofileFact(limit unix.Rlimit, err error) Fact {
	const name, minimum = "limit nofile", 4096
	if err != nil {
		return warnFact(name, err.Error(), "")
	}
	detail := fmt.Sprintf("%s (hard limit %s)", formatLimit(limit.Cur), formatLimit(limit.Max))
	if limit.Max < minimum {
		return warnFact(name, detail, fmt.Sprintf("large tasks may run out of file descriptors: raise the hard limit to at least %d (ulimit -Hn, LimitNOFILE=)", minimum))
	}
	return okFact(name, detail)
}

func nprocFact(limit unix.Rlimit, root bool, err error) Fact {
	const name, minimum = "limit nproc", 1024
	switch {
	case err != nil:
		return warnFact(name, err.Error(), "")
	case limit.Cur < minimum && !root:
		return warnFact(name, formatLimit(limit.Cur)+" processes and threads, shared by all tasks of this user", "raise the limit: ulimit -u, LimitNPROC=, /etc/security/limits.conf")
	}
	return okFact(name, formatLimit(limit.Cur))
}

// sysctl is a kernel setting and its minimum sufficient value.
type sysctl struct {
	name        string
	minimum     int
	consequence string
}

var sysctls = []sysctl{
	{"kernel.pid_max", 32768, "large tasks may run out of PIDs"},
	{"fs.inotify.max_user_instances", 128, "each dewar command that follows a task uses one or two instances"},
	{"fs.inotify.max_user_watches", 8192, "following tasks and logs uses one watch per directory"},
}

func (s sysctl) evaluate(text string, err error) Fact {
	n, parseErr := strconv.Atoi(strings.TrimSpace(text))
	if err := errors.Join(err, parseErr); err != nil {
		return warnFact(s.name, "cannot read: "+err.Error(), "")
	}
	if n < s.minimum {
		return warnFact(s.name, fmt.Sprintf("%d: %s", n, s.consequence), fmt.Sprintf("sysctl -w %s=%d", s.name, s.minimum))
	}
	return okFact(s.name, strconv.Itoa(n))
}

// overcommitFact checks the memory mode: in mode 2 a fork needs as much memory as its
// parent could write to.
func overcommitFact(text string, err error) Fact {
	const name = "vm.overcommit_memory"
	mode := strings.TrimSpace(text)
	switch {
	case err != nil:
		return warnFact(name, "cannot read: "+err.Error(), "")
	case mode == "2":
		return warnFact(name, "2: strict accounting may prevent the shim from forking even when memory is available", "sysctl -w vm.overcommit_memory=0, or raise vm.overcommit_ratio")
	}
	return okFact(name, mode)
}
