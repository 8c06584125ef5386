package supervisor

import (
	"bufio"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/dewarhq/dewar/task"
)

// A puppet is one run of a process that executes the shell commands of a test. It is connected
// to the test for as long as it lives, so its start and its exit are seen without any file.
type puppet struct {
	task.RunID
	notifySocket string
	conn         net.Conn
}

// puppetStage keeps track of the puppets of one task.
type puppetStage struct {
	port string

	mu      sync.Mutex
	running map[string]*puppet // by process
	started []task.RunID
}

func newPuppetStage(t *testing.T) *puppetStage {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := &puppetStage{port: strconv.Itoa(listener.Addr().(*net.TCPAddr).Port), running: make(map[string]*puppet)}
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			wg.Go(func() { s.follow(conn) })
		}
	})
	t.Cleanup(func() { listener.Close(); wg.Wait() }) // the fixture has killed the puppets by then
	return s
}

// process returns a service whose runs are puppets, and that restarts without a delay.
func (s *puppetStage) process(name string) task.Process {
	p := shellProcess(name, "")
	p.Argv = []string{"/bin/bash", "-c", `exec 3<>/dev/tcp/127.0.0.1/` + s.port +
		`; echo "$DEWAR_PROCESS $DEWAR_RUN $NOTIFY_SOCKET" >&3; while read -r command <&3; do eval "$command"; done`}
	p.Daemon = true
	p.MaxFailures = 0
	return p
}

func (s *puppetStage) follow(conn net.Conn) {
	defer conn.Close()
	reader := bufio.NewReader(conn)
	line, err := reader.ReadString('\n')
	if err != nil {
		return // it was stopped at once
	}
	fields := strings.Fields(line)
	run, _ := strconv.Atoi(fields[1])
	p := &puppet{RunID: task.RunID{Process: fields[0], Run: run}, notifySocket: fields[2], conn: conn}
	s.mu.Lock()
	s.running[p.Process] = p
	s.started = append(s.started, p.RunID)
	s.mu.Unlock()

	_, _ = reader.ReadByte() // it returns when the puppet exits
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.running[p.Process] == p {
		delete(s.running, p.Process)
	}
}

// get returns the running puppet of a process, or nil.
func (s *puppetStage) get(process string) *puppet {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.running[process]
}

// hasStarted reports whether a run has ever connected.
func (s *puppetStage) hasStarted(id task.RunID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Contains(s.started, id)
}

func (p *puppet) execute(format string, args ...any) error {
	_, err := fmt.Fprintf(p.conn, format+"\n", args...)
	return err
}
