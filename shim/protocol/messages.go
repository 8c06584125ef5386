package protocol

import (
	"strings"
	"syscall"
)

// A shim lives as long as its task, and reports some facts only as text. This file is the only one that
// reads that text, so it must accept the wording of every release.

// BySignal is the prefix of the "by" field when the shutdown was requested by a signal to the shim.
const BySignal = "signal "

// IsBySignal reports whether the "by" field of a shutdown request names a signal to the shim.
func IsBySignal(by string) bool { return strings.HasPrefix(by, BySignal) }

// A start error that concerns the run's cgroups begins with one of these operations.
const (
	OpOpenCgroup = "open cgroup"
	OpJoinCgroup = "join cgroup"
)

// IsCgroupError reports whether a start error, from a status file or a rejected spawn request,
// concerns the run's cgroups.
func IsCgroupError(message string) bool {
	for _, op := range []string{OpOpenCgroup, OpJoinCgroup, "open the group", "join the group"} {
		if strings.HasPrefix(message, op+" ") {
			return true
		}
	}
	return false
}

// IsNoSpaceError reports whether a start error is due to a full disk or an exhausted quota.
func IsNoSpaceError(message string) bool {
	if IsCgroupError(message) {
		return false // for example an empty cpuset; waiting does not help
	}
	return strings.HasSuffix(message, syscall.ENOSPC.Error()) || strings.HasSuffix(message, syscall.EDQUOT.Error())
}

// IsExecError reports whether a start error says that the command could not be executed because of errno.
// It also accepts the errors of dewar-container, in which the errno begins with a capital letter.
func IsExecError(message string, errno syscall.Errno) bool {
	return strings.HasPrefix(message, "execute ") && strings.HasSuffix(strings.ToLower(message), strings.ToLower(errno.Error()))
}

// IsNotFoundError reports whether a start error says that the named command does not exist.
func IsNotFoundError(message, command string) bool {
	return strings.HasSuffix(message, command+`": no such file or directory`)
}

// IsNoShellError reports whether a start error says that there is no /bin/sh.
func IsNoShellError(message string) bool {
	return strings.HasSuffix(strings.ToLower(message), `execute "/bin/sh": no such file or directory`)
}
