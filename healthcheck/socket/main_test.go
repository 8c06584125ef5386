package socket_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/healthcheck"
	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/healthcheck/socket"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// roleEnv selects another program for the test binary to run.
const roleEnv = "DEWAR_SOCKET_TEST"

func TestMain(m *testing.M) {
	switch os.Getenv(roleEnv) {
	case "server":
		serveNumber()
	case "alone":
		isolatedMain()
	default:
		os.Exit(m.Run())
	}
}

// serveNumber responds with $NUMBER at 127.0.0.1:$PORT, in its own network namespace.
func serveNumber() {
	if err := raiseLoopback(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	l, err := net.Listen("tcp4", "127.0.0.1:"+os.Getenv("PORT"))
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	fmt.Println(l.Addr())
	err = http.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, os.Getenv("NUMBER")) }))
	fmt.Fprintln(os.Stderr, err)
	os.Exit(1)
}

// raiseLoopback does the same as `ip link set lo up`.
func raiseLoopback() error {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	lo, err := unix.NewIfreq("lo")
	if err != nil {
		return err
	}
	if err := unix.IoctlIfreq(fd, unix.SIOCGIFFLAGS, lo); err != nil || lo.Uint16()&unix.IFF_UP != 0 {
		return err
	}
	lo.SetUint16(lo.Uint16() | unix.IFF_UP)
	return unix.IoctlIfreq(fd, unix.SIOCSIFFLAGS, lo)
}

// startServer starts a process that responds with a number.
func startServer(t *testing.T, number, port int, flags uintptr) (pid int, address string) {
	t.Helper()
	cmd := exec.Command("/proc/self/exe")
	cmd.Env = append(os.Environ(), roleEnv+"=server", "NUMBER="+strconv.Itoa(number), "PORT="+strconv.Itoa(port))
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: flags, Pdeathsig: syscall.SIGKILL}
	cmd.Stderr = os.Stderr
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	runtime.LockOSThread() // it is killed when this thread ends
	t.Cleanup(runtime.UnlockOSThread)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have ended
		_ = cmd.Wait()
	})
	line, err := bufio.NewReader(stdout).ReadString('\n')
	if err != nil {
		t.Fatalf("the server %d did not start: %v", number, err)
	}
	return cmd.Process.Pid, strings.TrimSpace(line)
}

// The kernel still accepts connections for a stopped server, so only a check that expects a
// response detects it.
func TestStoppedServer(t *testing.T) {
	pid, address := startServer(t, 7, 0, 0)
	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	// Threads keep serving until one of them has handled the signal.
	if err := unix.Waitid(unix.P_PID, pid, nil, unix.WSTOPPED, nil); err != nil {
		t.Fatal(err)
	}
	expect(t, probeOnce(t, tcpCheck(address), 10*time.Second), judge.OK, healthcheck.Connect, "")
	check := tcpCheck(address)
	check.TCP.Send, check.TCP.Expect = "GET / HTTP/1.0\r\n\r\n", "HTTP/"
	expectTimeout(t, check, healthcheck.Body)
	expectTimeout(t, httpCheck(address), healthcheck.Headers)
	if err := syscall.Kill(pid, syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	expect(t, probeOnce(t, check, 5*time.Second), judge.OK, healthcheck.Body, "")
}

// procDirOf returns a ProcessContext.ProcDir for a process.
func procDirOf(pid int) func() (*os.File, error) {
	return func() (*os.File, error) { return os.Open(fmt.Sprintf("/proc/%d", pid)) }
}

// TestNetworkNamespaces probes the same port in several network namespaces and in ours at the
// same time. Each result is from the right namespace, and no reusable thread remains in another
// one. (The main thread cannot exit before the process, and is not reused.)
func TestNetworkNamespaces(t *testing.T) {
	needs.Root(t)
	const networks, times = 6, 40
	home, err := os.Readlink("/proc/thread-self/ns/net")
	if err != nil {
		t.Fatal(err)
	}
	_, ours := startServer(t, 0, 0, 0)
	_, port, _ := net.SplitHostPort(ours)
	number, _ := strconv.Atoi(port)
	var group sync.WaitGroup
	for i := range networks {
		place := socket.ProcessContext{}
		if i > 0 {
			pid, _ := startServer(t, i, number, syscall.CLONE_NEWNET)
			place.ProcDir, place.OwnNetwork = procDirOf(pid), true
		}
		check := httpCheck("localhost:" + port)
		check.HTTP.Expect = strconv.Itoa(i)
		prober, err := socket.New(check, place)
		if err != nil {
			t.Fatal(err)
		}
		group.Go(func() {
			for range times {
				if result := prober.Probe(time.Now().Add(10 * time.Second)); result.Outcome != judge.OK {
					t.Errorf("network %d: %+v", i, result)
					return
				}
			}
		})
	}
	group.Wait()
	away := func() (threads []string) {
		paths, _ := filepath.Glob("/proc/self/task/*/ns/net")
		for _, path := range paths {
			if at, err := os.Readlink(path); err == nil && at != home && !strings.Contains(path, fmt.Sprintf("/%d/", os.Getpid())) {
				threads = append(threads, path)
			}
		}
		return threads
	}
	if !wait.Poll(wait.DefaultTimeout, func() bool { return len(away()) == 0 }) { // they exit with their goroutines
		t.Fatalf("reusable threads are still in other network namespaces: %v", away())
	}
}

// A lack of our own resources says nothing about the target.
func TestOutOfDescriptors(t *testing.T) {
	_, address := startServer(t, 7, 0, 0) // a process with its own descriptors
	check := httpCheck(address)
	check.HTTP.Expect = "7"
	prober, err := socket.New(check, socket.ProcessContext{})
	if err != nil {
		t.Fatal(err)
	}
	var saved, none syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &saved); err != nil {
		t.Fatal(err)
	}
	none = syscall.Rlimit{Cur: 3, Max: saved.Max}
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &none); err != nil {
		t.Fatal(err)
	}
	result := prober.Probe(time.Now().Add(5 * time.Second))
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &saved); err != nil {
		t.Fatal(err)
	}
	expect(t, result, judge.Inconclusive, healthcheck.Connect, "too many open files")
	expect(t, prober.Probe(time.Now().Add(5*time.Second)), judge.OK, "", "")
}

// The path is relative to the sandbox, and may be long.
func TestUnixSocket(t *testing.T) {
	sandbox := filepath.Join(t.TempDir(), strings.Repeat("long", 40))
	if err := os.Mkdir(sandbox, 0o755); err != nil {
		t.Fatal(err)
	}
	dir, err := os.Open(sandbox)
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close()
	l := listen(t, "unix", fmt.Sprintf("/proc/self/fd/%d/s", dir.Fd()))
	go http.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "ok") }))
	h := task.DefaultHTTP()
	h.Socket = "s"
	check := &task.Check{HTTP: &h}
	expect(t, probeIn(t, check, socket.ProcessContext{Sandbox: sandbox}, 5*time.Second), judge.OK, healthcheck.Body, "")
	h.Socket = "other"
	expect(t, probeIn(t, check, socket.ProcessContext{Sandbox: sandbox}, 5*time.Second), judge.Fail, healthcheck.Connect, "the socket does not exist")
}
