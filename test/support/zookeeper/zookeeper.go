// Package zookeeper starts Debian's ZooKeeper for tests, on loopback and with its own data
// directory. Each test binary gets one server, which starts in a second or two and is killed
// when the binary exits.
//
//	func TestMain(m *testing.M) {
//		code := m.Run()
//		zookeeper.StopShared()
//		os.Exit(code)
//	}
package zookeeper

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
	"github.com/dewarhq/dewar/test/support/wait"
)

// Server is one ZooKeeper server.
type Server struct {
	Addr string // 127.0.0.1:port; unchanged by a restart
	dir  string
	kill func() // kills the server and waits; nil if it is not running

	releasePort func()
}

// MinSessionTimeout is the shortest session timeout that the server accepts.
const MinSessionTimeout = 400 * time.Millisecond

var shared struct {
	sync.Mutex
	*Server
}

// StopShared stops the shared server, if there is one, and removes its data.
func StopShared() {
	if s := shared.Server; s != nil {
		s.Stop()
		if s.releasePort != nil {
			s.releasePort()
		}
		os.RemoveAll(s.dir)
	}
}

// Shared returns the test binary's server, starting it if necessary. It skips the test if
// ZooKeeper is not installed.
func Shared(t testing.TB) *Server {
	t.Helper()
	needs.Program(t, "java")
	needs.File(t, jar)
	shared.Lock()
	defer shared.Unlock()
	if shared.Server == nil {
		dir, err := os.MkdirTemp("", "dewar-zookeeper-")
		if err != nil {
			t.Fatal(err)
		}
		shared.Server = &Server{dir: dir}
	}
	if err := shared.Start(); err != nil {
		t.Fatal(err)
	}
	return shared.Server
}

const jar = "/usr/share/java/zookeeper.jar" // its manifest names the others

// Start starts the server unless it is running, and waits until it is ready.
func (s *Server) Start() error {
	if s.kill != nil {
		return nil
	}
	if s.Addr == "" {
		port, release, err := ports.Reserve(1)
		if err != nil {
			return err
		}
		s.Addr, s.releasePort = net.JoinHostPort("127.0.0.1", strconv.Itoa(port)), release
	}
	_, port, _ := net.SplitHostPort(s.Addr)
	conf := filepath.Join(s.dir, "zoo.cfg")
	err := os.WriteFile(conf, fmt.Appendf(nil, `dataDir=%s
clientPortAddress=127.0.0.1
clientPort=%s
tickTime=100
minSessionTimeout=%d
maxSessionTimeout=60000
maxClientCnxns=0
admin.enableServer=false
4lw.commands.whitelist=srvr
`, s.dir, port, MinSessionTimeout.Milliseconds()), 0o600)
	if err != nil {
		return err
	}
	log, err := os.OpenFile(filepath.Join(s.dir, "log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.Command("java", "-Xms16m", "-Xmx64m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
		"-Dzookeeper.jmx.log4j.disable=true", "-Dzookeeper.forceSync=no",
		"-cp", jar+":/usr/share/java/slf4j-simple.jar", "org.apache.zookeeper.server.ZooKeeperServerMain", conf)
	cmd.Stdout, cmd.Stderr = log, log
	exited, err := startProcess(cmd)
	if err != nil {
		return err
	}
	s.kill = func() {
		cmd.Process.Kill()
		<-exited
	}
	return s.waitReady(exited)
}

// startProcess starts a command that is killed when this process exits for any reason.
func startProcess(cmd *exec.Cmd) (exited chan struct{}, err error) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	started := make(chan error)
	exited = make(chan struct{})
	go func() {
		runtime.LockOSThread() // the kernel sends the signal when this thread exits
		err := cmd.Start()
		started <- err
		if err == nil {
			cmd.Wait()
		}
		close(exited)
	}()
	return exited, <-started
}

// waitReady waits until the server responds to requests.
func (s *Server) waitReady(exited chan struct{}) error {
	ready := false
	wait.Poll(wait.DefaultTimeout, func() bool {
		select {
		case <-exited:
			return true
		default:
			ready = s.isServing()
			return ready
		}
	})
	if ready {
		return nil
	}
	log, _ := os.ReadFile(filepath.Join(s.dir, "log"))
	return fmt.Errorf("ZooKeeper did not become ready:\n%s", log)
}

func (s *Server) isServing() bool {
	c, err := net.Dial("tcp", s.Addr)
	if err != nil {
		return false
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(5 * time.Second))
	if _, err := io.WriteString(c, "srvr"); err != nil {
		return false
	}
	response, _ := io.ReadAll(c)
	return bytes.Contains(response, []byte("Mode: standalone"))
}

// Stop kills the server. Its data stays on disk.
func (s *Server) Stop() {
	if s.kill != nil {
		s.kill()
		s.kill = nil
	}
}

// DeleteData deletes the server's data. The server must not be running.
func (s *Server) DeleteData() error { return os.RemoveAll(filepath.Join(s.dir, "version-2")) }
