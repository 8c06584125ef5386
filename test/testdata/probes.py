"""Attempts what a setting may forbid, and prints "PROBE: RESULT" for each argument.

An argument is the name of a function, optionally followed by "=" and its parameter. Each probe
runs in a child process. The result is its return value or "ok", or the errno or signal that
stopped it.
"""
import ctypes
import errno
import mmap
import os
import signal
import socket
import sys
import threading
import time

MB = 1 << 20
OWN_CPUCLOCK_PROF = -8  # the clock ID for this process
libc = ctypes.CDLL(None, use_errno=True)


def check(result: int) -> None:
    if result == -1:
        raise OSError(ctypes.get_errno(), "")


def open_100_files() -> None:
    for _ in range(100):
        os.open("/dev/null", os.O_RDONLY)


def write_2mb() -> None:
    with open("big", "wb") as file:
        file.write(bytes(2 * MB))


def map_512mb_shared() -> None:
    mmap.mmap(-1, 512 * MB, mmap.MAP_SHARED)


def map_128mb_private() -> None:
    mmap.mmap(-1, 128 * MB, mmap.MAP_PRIVATE)


def use_2mb_of_stack() -> None:
    with open("/proc/self/maps") as maps:
        line = next(line for line in maps if "[stack]" in line)
    top = int(line.split()[0].split("-")[1], 16)
    ctypes.memset(top - 2 * MB, 0, 1)


def crash() -> str:
    os.mkdir("crash")
    if os.fork() == 0:
        os.chdir("crash")
        os.abort()
    os.wait()
    return "core file" if os.listdir("crash") else "no core file"


def lock_48kb() -> None:
    check(libc.mlock(ctypes.create_string_buffer(48 << 10), 48 << 10))


def create_message_queue() -> None:
    name = f"/probe-{os.getpid()}".encode()
    check(libc.mq_open(name, os.O_CREAT | os.O_RDWR, 0o600, None))
    check(libc.mq_unlink(name))


def queue_50_signals() -> None:
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGRTMIN])
    for _ in range(50):
        signal.pthread_kill(threading.get_ident(), signal.SIGRTMIN)


def start_threads(count: str) -> None:
    attributes = ctypes.create_string_buffer(256)
    libc.pthread_attr_init(attributes)
    libc.pthread_attr_setstacksize(attributes, 128 << 10)
    for _ in range(int(count)):
        thread = ctypes.c_ulong()
        if error := libc.pthread_create(ctypes.byref(thread), attributes, libc.pause, None):
            raise OSError(error, "")


def raise_priority() -> None:
    os.nice(-5)


def become_real_time() -> None:
    os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))


def spin_in_real_time() -> None:
    become_real_time()
    # The kernel measures rttime in timer ticks, and so does this clock. A guest on a busy host
    # misses ticks, so the precise CPU time can be far ahead.
    while time.clock_gettime(OWN_CPUCLOCK_PROF) < 0.5:
        pass


def create_file() -> str:
    return oct(os.fstat(os.open("new", os.O_CREAT, 0o666)).st_mode & 0o777)


def run_setuid(program: str) -> None:
    os.execv(program, [program, "-u"])


def read(path: str) -> None:
    os.open(path, os.O_RDONLY)


def write(path: str) -> None:
    os.open(path, os.O_WRONLY)


def signal_process(pid: str) -> None:
    os.kill(int(pid), 0)


def find_shared_memory(key: str) -> None:
    check(libc.shmget(int(key), 0, 0))


def hostname() -> str:
    return socket.gethostname()


def connect(port: str) -> None:
    socket.socket().connect(("127.0.0.1", int(port)))


def chown() -> None:
    os.fchown(os.open("owned", os.O_CREAT), 1, 1)


def create_user_namespace() -> None:
    check(libc.unshare(0x10000000))


for argument in sys.argv[1:]:
    probe, *parameters = argument.split("=")
    print(argument, end=": ", flush=True)
    if os.fork() == 0:
        try:
            print(globals()[probe](*parameters) or "ok", flush=True)
        except OSError as failure:
            print(errno.errorcode[failure.errno], flush=True)
        os._exit(0)
    if (status := os.waitstatus_to_exitcode(os.wait()[1])) != 0:
        print(signal.Signals(-status).name if status < 0 else "exception", flush=True)
