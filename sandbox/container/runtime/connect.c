// @connect connects a Unix socket with the credentials of an isolated process, for a check. The
// supervisor cannot: the process's capabilities count only in its user namespace, which no
// program with threads can enter.
//
//	@connect PATH private|host CAPABILITIES UID GID [GROUP…]
//
// Descriptor 0 is the process's root directory, in which PATH is resolved, and 1 is the socket.
// With "private", descriptor 3 is the user namespace, in which the IDs apply. CAPABILITIES is a
// decimal mask. The exit status is 0, the errno of the attempt, or 100 if there was none.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/capability.h>
#include <linux/openat2.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>

#include "wire.h"

enum { ROOT = 0, SOCKET = 1, USERS = 3, EXIT_NO_ATTEMPT = 100 };

// assume takes on the credentials in the arguments that follow PATH, and returns 0 on failure.
static int assume(int argc, char **argv) {
	unsigned mask = strtoul(argv[1], NULL, 10);
	uid_t uid = strtoul(argv[2], NULL, 10);
	gid_t gid = strtoul(argv[3], NULL, 10);
	int count = argc - 4;
	gid_t groups[count + 1];
	for (int i = 0; i < count; i++)
		groups[i] = strtoul(argv[4 + i], NULL, 10);
	if (strcmp(argv[0], "private") == 0 && setns(USERS, CLONE_NEWUSER) != 0)
		return 0;
	if (prctl(PR_SET_KEEPCAPS, 1) != 0 || setgroups(count, groups) != 0)
		return 0;
	if (setresgid(gid, gid, gid) != 0 || setresuid(uid, uid, uid) != 0)
		return 0;
	struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
	struct __user_cap_data_struct sets[2] = {{.effective = mask, .permitted = mask}};
	return syscall(SYS_capset, &header, sets) == 0;
}

void dewar_connect(int argc, char **argv) {
	prctl(PR_SET_DUMPABLE, 0); // the task must not reach the host's files through this process
	if (argc < 7 || !assume(argc - 3, argv + 3))
		_exit(EXIT_NO_ATTEMPT);
	struct open_how how = {.flags = O_PATH, .resolve = RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS};
	int file, tries = 100;
	do
		file = syscall(SYS_openat2, ROOT, argv[2], &how, sizeof how);
	while (file < 0 && errno == EAGAIN && tries-- > 0); // caused by any concurrent rename on the host
	if (file < 0)
		_exit(errno == EPERM ? ENOSYS : errno); // the target is not to blame for an old seccomp profile
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	snprintf(address.sun_path, sizeof address.sun_path, "/proc/self/fd/%d", file);
	_exit(connect(SOCKET, (struct sockaddr *)&address, sizeof address) == 0 ? 0 : errno);
}
