// libcontainer starts this program in the isolated environment, with the user's ids,
// capabilities and seccomp filter. It becomes the command (@exec), or it is the init
// of a pid namespace (@init), which starts the command, passes signals on to it, reaps
// processes, and reports the command's end.
//
//	@exec|@init REAL_TMPDIR FORWARD DIRECTORY COMMAND…
//
// REAL_TMPDIR is what TMPDIR must lead to. With FORWARD, init passes on the signals of
// processes inside. Each of the first three arguments may be empty.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "wire.h"

// command enters the directory argv[0], unless it is empty, and executes the rest. The
// user needs the right to enter it: libcontainer would do that as root, and make it.
static void command(char **argv) __attribute__((noreturn));
static void command(char **argv) {
	dewar_default_signals();
	int failed = WORD_NODIR;
	if (argv[0][0] == 0 || chdir(argv[0]) == 0) {
		failed = WORD_NOEXEC;
		execvp(argv[1], argv + 1);
	}
	int err = errno;
	dewar_say(INSIDE_SOCKET, failed, err);
	_exit(127);
}

// place moves the descriptors to where the command expects them. Only the socket stays
// open, until the execve. A terminal without a session becomes the controlling one:
// libcontainer has already created a session for this process.
static int place(void) {
	close(INSIDE_SELF);
	if (dup2(INSIDE_STDOUT, 1) < 0 || dup2(INSIDE_STDERR, 2) < 0)
		return 0;
	close(INSIDE_STDOUT);
	close(INSIDE_STDERR);
	if (isatty(0))
		ioctl(0, TIOCSCTTY, 0); // if this fails, there is only no job control
	return fcntl(INSIDE_SOCKET, F_SETFD, FD_CLOEXEC) == 0;
}

// drain asks all other processes in the namespace to end, unless they were already
// asked, and waits for them.
static void drain(int signals) {
	struct word w;
	do
		if (!dewar_hear(INSIDE_SOCKET, &w))
			_exit(127);
	while (w.kind != WORD_REST);
	struct rest rest = {w.value, (long long)w.soft, w.hard};
	if (rest.before != ULLONG_MAX) {
		dewar_ask(&rest, 0);
	} else {
		kill(-1, SIGTERM);
		kill(-1, SIGCONT);
	}
	for (;;) {
		pid_t pid;
		do
			pid = waitpid(-1, NULL, WNOHANG);
		while (pid > 0 || (pid < 0 && errno == EINTR));
		long long left = rest.until - dewar_now_ms();
		if (pid < 0 || left <= 0)
			return;
		struct pollfd p = {signals, POLLIN, 0};
		struct signalfd_siginfo info;
		if (poll(&p, 1, (int)left) > 0 && read(signals, &info, sizeof info) < 0)
			return;
	}
}

// reap reaps ended processes and reports whether the command has ended.
static int reap(pid_t main) {
	int status;
	pid_t pid;
	while ((pid = waitpid(-1, &status, WNOHANG)) > 0)
		if (pid == main) {
			dewar_say(INSIDE_SOCKET, WORD_STATUS, status);
			return 1;
		}
	return 0;
}

// from_inside reports whether a process in this pid namespace has sent a signal. The kernel
// hides the pid of a sender outside, such as the shim, which signals the command itself.
static int from_inside(const struct signalfd_siginfo *s) {
	return s->ssi_pid != 0 && (s->ssi_code == SI_USER || s->ssi_code == SI_QUEUE || s->ssi_code == SI_TKILL);
}

// hide_arguments reduces this process's command line to "@init", so that pkill -f does not
// mistake it for the command. It returns a copy of argv, or NULL if there is no memory.
static char **hide_arguments(int argc, char **argv) {
	char *start = argv[0], *end = strchr(argv[argc - 1], 0);
	char **copy = calloc(argc + 1, sizeof *copy);
	for (int i = 0; copy && i < argc; i++)
		if (!(copy[i] = strdup(argv[i])))
			return NULL;
	memset(start, 0, end - start);
	strcpy(start, "@init");
	*end = ' '; // without the final NUL, the kernel shows only the first string
	return copy;
}

static void init(char **argv, int forward) __attribute__((noreturn));
static void init(char **argv, int forward) {
	sigset_t set;
	sigfillset(&set);
	int signals = signalfd(-1, &set, SFD_CLOEXEC);
	pid_t main = fork();
	if (signals < 0 || main < 0) {
		dewar_say(INSIDE_SOCKET, WORD_NOFORK, errno);
		_exit(127);
	}
	if (main == 0) {
		setsid();
		command(argv);
	}
	struct pollfd p[2] = {{signals, POLLIN, 0}, {INSIDE_SOCKET, POLLIN, 0}};
	while (!reap(main)) {
		struct signalfd_siginfo info;
		struct word w;
		if (poll(p, 2, -1) < 0)
			continue;
		if (p[0].revents && read(signals, &info, sizeof info) < 0)
			_exit(127);
		if (p[0].revents && forward && from_inside(&info))
			kill(main, (int)info.ssi_signo);
		if (p[1].revents) {
			if (!dewar_hear(INSIDE_SOCKET, &w))
				_exit(127); // @hold has ended
			if (w.kind == WORD_SIGNAL)
				kill(main, w.value);
		}
	}
	drain(signals);
	_exit(0);
}

// limit sets a limit on this process and returns the errno, or 0.
static int limit(const struct word *w) {
	int resource = w->value < 0 ? -1 - w->value : w->value;
	struct rlimit64 old, new = {w->soft, w->hard};
	if (w->value < 0 && prlimit64(0, resource, NULL, &old) == 0) {
		if (new.rlim_max > old.rlim_max)
			new.rlim_max = old.rlim_max;
		if (new.rlim_cur > new.rlim_max)
			new.rlim_cur = new.rlim_max;
	}
	return prlimit64(0, resource, &new, NULL) == 0 ? 0 : errno;
}

// check_tmpdir sets TMPDIR to the real path unless it leads there. Only here are all mounts
// and the user's permissions in effect.
static int check_tmpdir(const char *real) {
	const char *path = getenv("TMPDIR");
	struct stat got, want;
	if (real[0] == 0 || path == NULL)
		return 1;
	if (stat(path, &got) == 0 && stat(real, &want) == 0 && got.st_dev == want.st_dev && got.st_ino == want.st_ino)
		return 1;
	return setenv("TMPDIR", real, 1) == 0;
}

void dewar_payload(int argc, char **argv) {
	struct word w;
	sigset_t all;
	sigfillset(&all);
	sigprocmask(SIG_SETMASK, &all, NULL);
	if (argc < 6 || !place() || !check_tmpdir(argv[2]) || !dewar_say(INSIDE_SOCKET, WORD_HELLO, 0))
		_exit(127);
	do {
		if (!dewar_hear(INSIDE_SOCKET, &w))
			_exit(127);
		if (w.kind == WORD_LIMIT)
			dewar_say(INSIDE_SOCKET, WORD_LIMIT, limit(&w));
	} while (w.kind == WORD_LIMIT);
	if (w.kind != WORD_ARM)
		_exit(127);
	// The ids do not change any more, so the parent-death signal stays set, and @hold
	// has only one thread, so it is not sent too early. If @hold has already ended, no
	// GO arrives.
	if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || !dewar_say(INSIDE_SOCKET, WORD_ARMED, 0) || !dewar_hear(INSIDE_SOCKET, &w) || w.kind != WORD_GO)
		_exit(127);
	if (strcmp(argv[1], "@exec") == 0)
		command(argv + 4);
	argv = hide_arguments(argc, argv);
	if (argv == NULL) {
		dewar_say(INSIDE_SOCKET, WORD_NOFORK, ENOMEM);
		_exit(127);
	}
	init(argv + 4, argv[3][0] != 0);
}
