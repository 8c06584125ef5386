// Package notify checks when a run last sent WATCHDOG=1 to its $NOTIFY_SOCKET. The shim
// receives these notifications and records their time in the run's watchdog file, even while
// there is no supervisor.
package notify

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/healthcheck"
	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/shim/protocol"
)

// prober checks the watchdog file of one run.
type prober struct {
	runDir    string
	maxAge    time.Duration
	heartbeat healthcheck.Heartbeat
}

// New returns a Prober for the run in runDir. A probe fails if the last notification is older
// than maxAge. Until the first notification, the age is measured from floor, the earliest time
// at which the run could have sent one. The phase is always healthcheck.Exec.
func New(runDir string, floor time.Time, maxAge time.Duration) healthcheck.Prober {
	return &prober{runDir: runDir, maxAge: maxAge, heartbeat: healthcheck.Heartbeat{Floor: floor}}
}

// Probe blocks only if the last notification is too old. The shim may then be behind, so Probe
// lets it catch up and checks again.
func (p *prober) Probe(deadline time.Time) healthcheck.Result {
	start := time.Now()
	result := p.checkAge()
	if result.Outcome == judge.Fail {
		if err := awaitBarrier(p.runDir, deadline); err != nil {
			// The process may have sent a notification that is still unread.
			result.Outcome = judge.Inconclusive
			result.Reason = healthcheck.Clean(err.Error())
		} else {
			result = p.checkAge()
		}
	}
	result.Phase, result.Latency = healthcheck.Exec, time.Since(start)
	return result
}

func (p *prober) checkAge() healthcheck.Result {
	w, err := protocol.ReadWatchdog(p.runDir)
	if err != nil {
		return healthcheck.Result{Outcome: judge.Inconclusive, Reason: healthcheck.Clean(err.Error())}
	}
	if age := p.heartbeat.Age(time.Now(), w.At, time.Duration(proc.BootTime()-w.At)); age > p.maxAge {
		return healthcheck.Result{Outcome: judge.Fail, Reason: fmt.Sprintf("WATCHDOG=1 was not sent for %v (max_age: %v)", age.Round(time.Millisecond), p.maxAge)}
	}
	return healthcheck.Result{Outcome: judge.OK}
}

func (p *prober) Close() error { return nil }

// awaitBarrier waits until the shim has recorded everything that the run has sent so far. Like
// sd_notify_barrier(3), it sends the write end of a pipe, which the shim closes on receipt.
func awaitBarrier(runDir string, deadline time.Time) error {
	w, err := protocol.ReadWatchdog(runDir)
	if err != nil || w.Socket == "" {
		return err
	}
	conn, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Name: w.Socket, Net: "unixgram"})
	if err != nil {
		return fmt.Errorf("connect to the notify socket: %w", err)
	}
	defer conn.Close()
	read, write, err := os.Pipe()
	if err != nil {
		return fmt.Errorf("check whether the shim receives notifications: %w", err)
	}
	defer read.Close()
	err = errors.Join(conn.SetDeadline(deadline), read.SetReadDeadline(deadline), sendBarrier(conn, write), write.Close())
	if err == nil {
		_, err = read.Read(make([]byte, 1))
	}
	switch {
	case err == io.EOF:
		return nil
	case errors.Is(err, os.ErrDeadlineExceeded):
		return errors.New("the shim is not reading notifications: it is stopped or starved of CPU")
	}
	return fmt.Errorf("check whether the shim receives notifications: %w", err)
}

// sendBarrier sends BARRIER=1 with a file descriptor, which package net cannot do on a
// connected datagram socket.
func sendBarrier(conn *net.UnixConn, file *os.File) error {
	raw, err := conn.SyscallConn()
	if err != nil {
		return err
	}
	rights := unix.UnixRights(int(file.Fd()))
	waitErr := raw.Write(func(fd uintptr) bool {
		err = unix.Sendmsg(int(fd), []byte("BARRIER=1"), rights, nil, 0)
		return err != unix.EAGAIN // the socket's queue is full: wait until the shim has read from it
	})
	if waitErr != nil {
		return waitErr
	}
	return err
}
