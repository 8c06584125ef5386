// Package hosts runs Dewar's programs on hosts that differ from the one that runs the tests: with
// an old kernel, a hardened configuration, another file system, or accounts from a directory.
//
// Each test imitates its host on its own thread, with a mount namespace, a umask or a seccomp
// filter, which the programs inherit. Nothing outside the test changes.
//
// Some platforms of docs/reference/platforms.md are therefore only imitated:
//
//	Ubuntu 22.04          an ordinary user's cgroup lacks the cpu and io controllers
//	RHEL 8                the system calls of Linux 5.1 and later are blocked
//	a directory service   an NSS module stands for LDAP or SSSD
//
// Package packaging only installs the rpms into an empty directory. It builds the packages for
// arm64, but runs none of their programs.
package hosts
