package proc

import "golang.org/x/sys/unix"

// JoinNewKeyring gives the calling thread, and the processes that it starts, a new anonymous session
// keyring. The goroutine must be locked to its thread. The keyring counts toward the quota of the
// current user, so the call should precede a switch from root to another user.
//
// Errors are ignored: a process must also start where the kernel or a seccomp filter has no keyrings.
func JoinNewKeyring() {
	_, _ = unix.KeyctlInt(unix.KEYCTL_JOIN_SESSION_KEYRING, 0, 0, 0, 0)
}
