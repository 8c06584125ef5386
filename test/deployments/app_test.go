package deployments

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// workInterval is the time between two records of an app that works.
const workInterval = 250 * time.Millisecond

// maxAppTime ends an app that a killed test has left behind.
const maxAppTime = 15 * time.Minute

// TestMain runs the stand-in for all workloads if the binary is called "app". Its arguments are
// actions, which it performs in order.
func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) != "app" {
		m.Run()
		return
	}
	time.AfterFunc(maxAppTime, func() { os.Exit(1) })
	for _, arg := range os.Args[1:] {
		action, value, _ := strings.Cut(arg, "=")
		if err := perform(action, value); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
	}
}

func perform(action, value string) error {
	switch action {
	case "listen":
		return listen(value, func(http.ResponseWriter, *http.Request) {})
	case "share": // the value is an address
		_, err := listenShared(value)
		return err
	case "listen-once": // later requests fail slowly
		var requests atomic.Int64
		return listen(value, func(w http.ResponseWriter, _ *http.Request) {
			if requests.Add(1) > 1 {
				time.Sleep(time.Second)
				w.WriteHeader(http.StatusServiceUnavailable)
			}
		})
	case "sleep":
		duration, err := time.ParseDuration(value)
		time.Sleep(duration)
		return err
	case "idle":
		select {}
	case "work-once":
		return recordWork()
	case "work":
		for {
			if err := recordWork(); err != nil {
				return err
			}
			time.Sleep(workInterval)
		}
	case "allocate":
		data := bytes.Repeat([]byte{1}, 512<<20)
		return fmt.Errorf("allocated %d bytes without being killed", len(data))
	case "crash":
		return errors.New("no module named shop")
	}
	return fmt.Errorf("unknown action %q", action)
}

// listen answers HTTP requests until the app exits.
func listen(port string, handler http.HandlerFunc) error {
	listener, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", port))
	if err != nil {
		return err
	}
	go http.Serve(listener, handler)
	return nil
}

// listenShared answers HTTP requests on a socket with SO_REUSEPORT, until that is closed.
func listenShared(address string) (net.Listener, error) {
	config := net.ListenConfig{Control: func(_, _ string, conn syscall.RawConn) error {
		var optionErr error
		err := conn.Control(func(fd uintptr) { optionErr = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_REUSEPORT, 1) })
		return errors.Join(err, optionErr)
	}}
	listener, err := config.Listen(context.Background(), "tcp", address)
	if err != nil {
		return nil, err
	}
	go http.Serve(listener, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	return listener, nil
}

// recordWork appends the app's version to the file "work".
func recordWork() error {
	f, err := os.OpenFile(filepath.Join(os.Getenv("SHARED"), "work"), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(f, os.Getenv("VERSION"))
	return errors.Join(err, f.Close())
}
