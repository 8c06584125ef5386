package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// startHealthServer starts the HTTP server in a separate process.
func (b *bench) startHealthServer() (address string, stop func() error, err error) {
	server := exec.Command(b.self, "wells", "127.0.0.1:0")
	server.Env = append(os.Environ(), b.markerEnv)
	held, stdinErr := server.StdinPipe()
	output, stdoutErr := server.StdoutPipe()
	if err := errors.Join(stdinErr, stdoutErr); err != nil {
		return "", nil, err
	}
	if err := server.Start(); err != nil {
		return "", nil, err
	}
	stop = func() error { return errors.Join(held.Close(), server.Wait()) }
	address, err = bufio.NewReader(output).ReadString('\n')
	if err != nil {
		return "", nil, errors.Join(fmt.Errorf("start the server that is asked: %w", err), stop())
	}
	return strings.TrimSpace(address), stop, nil
}

// healthServer runs the server. It responds with "ok" until its standard input ends.
func healthServer(args []string) error {
	l, err := net.Listen("tcp4", args[0])
	if err != nil {
		return err
	}
	fmt.Println(l.Addr())
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "ok") })}
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		server.Close()
	}()
	if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// measureBareProbes measures the cost of the same requests with system calls alone, in a
// separate process, in percent of a core.
func (b *bench) measureBareProbes(address string) (core float64, err error) {
	cmd := exec.Command(b.self, "asks", address, b.duration().String())
	cmd.Env = append(os.Environ(), b.markerEnv)
	out, err := cmd.Output()
	if err != nil {
		return 0, fmt.Errorf("ask with the system calls alone: %w", err)
	}
	return core, json.Unmarshal(out, &core)
}

// runBareProbes sends a thousand requests per second from one thread, with only the necessary
// system calls, and prints their cost.
func runBareProbes(args []string) error {
	runtime.GOMAXPROCS(1)
	if len(args) != 2 {
		return errors.New("asks ADDRESS SPAN")
	}
	span, spanErr := time.ParseDuration(args[1])
	to, addrErr := net.ResolveTCPAddr("tcp4", args[0])
	if err := errors.Join(spanErr, addrErr); err != nil {
		return err
	}
	addr := &unix.SockaddrInet4{Port: to.Port, Addr: [4]byte(to.IP.To4())}
	request := []byte("GET /health HTTP/1.1\r\nHost: " + args[0] + "\r\nUser-Agent: dewar\r\nAccept: */*\r\nConnection: close\r\n\r\n")
	runtime.LockOSThread()
	start, used := time.Now(), selfCPUTime()
	for i := range int(span.Seconds() * checksPerSecond) {
		if err := bareProbe(addr, request); err != nil {
			return err
		}
		pause := unix.NsecToTimespec(int64(time.Until(start.Add(time.Duration(i+1) * time.Second / checksPerSecond))))
		if pause.Nano() > 0 {
			_ = unix.Nanosleep(&pause, nil) // a signal only shortens the pause
		}
	}
	return json.NewEncoder(os.Stdout).Encode(100 * float64(selfCPUTime()-used) / float64(time.Since(start)))
}

// selfCPUTime returns the CPU time of this process.
func selfCPUTime() time.Duration {
	var u unix.Rusage
	_ = unix.Getrusage(unix.RUSAGE_SELF, &u) // it cannot fail
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

func bareProbe(addr unix.Sockaddr, request []byte) error {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	if err := unix.Connect(fd, addr); err != nil {
		return err
	}
	if _, err := unix.Write(fd, request); err != nil {
		return err
	}
	var resp []byte
	buf := make([]byte, 1024)
	for {
		n, err := unix.Read(fd, buf)
		if err == unix.EINTR {
			continue
		}
		if err != nil || n == 0 {
			break
		}
		resp = append(resp, buf[:n]...)
	}
	if err := unix.SetsockoptLinger(fd, unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1}); err != nil {
		return err
	}
	if !strings.HasSuffix(string(resp), "ok") {
		return fmt.Errorf("probe %v: unexpected response %q", addr, resp)
	}
	return nil
}
