package store

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/dewarhq/dewar/internal/logging"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/test/support/needs"
)

// The test binary can also run as a node, which can be killed and frozen. It acts like a
// scheduler, and reports in lines:
//
//	joined            the node knows of three voters
//	leads TERM        a Term begins
//	ack ID…           events were acknowledged
//	act TERM NANOS    the node might have made a call to Mesos after this time
//	has ID…           events in the state when a Term begins, if childConfig.PrintEvents is set
//	all               the end of these events
//	log TEXT          a line of the log

const childEnv = "DEWAR_STORE_TEST_NODE"

func TestMain(m *testing.M) {
	if text := os.Getenv(childEnv); text != "" {
		runChild(text)
		return
	}
	goleak.VerifyTestMain(m)
}

// childConfig is a Config that can be passed to another process.
type childConfig struct {
	Dir, Name, Bind, Advertise string
	Join                       []string
	Proposers                  int
	PrintEvents                bool   // whether it prints its events when it begins to lead
	Namespace                  string // its network namespace; empty to use the test's
}

func (c childConfig) config() Config {
	return Config{Dir: c.Dir, Name: c.Name, Bind: c.Bind, Advertise: c.Advertise, Join: c.Join, Insecure: c.Namespace != "", listenTime: time.Millisecond}
}

func runChild(encoded string) {
	var cfg childConfig
	if err := json.Unmarshal([]byte(encoded), &cfg); err != nil {
		panic(err)
	}
	c := cfg.config()
	c.Log = logging.NewFunc(func(format string, args ...any) { fmt.Printf("log "+format+"\n", args...) })
	s, err := Open(c)
	if err != nil {
		fmt.Println("log", err)
		os.Exit(1)
	}
	if c.Bind != "" {
		go reportJoined(s)
	}
	for term := range s.Leading() {
		fmt.Println("leads", term.number)
		if cfg.PrintEvents {
			s.View(func(state *fsm.State) {
				for id := range state.Requests {
					fmt.Println("has", id)
				}
			})
			fmt.Println("all")
		}
		for p := range cfg.Proposers {
			go proposeLoop(term, fmt.Sprintf("%s-%d-%d", s.node.ID, term.number, p))
		}
		go confirmLoop(term)
	}
}

func reportJoined(s *Store) {
	for s.servers().voterCount() < 3 {
		time.Sleep(5 * time.Millisecond)
	}
	fmt.Println("joined")
}

func proposeLoop(t *Term, prefix string) {
	for i := 0; ; i++ {
		events := make([]fsm.Event, 1+i%3)
		for n := range events {
			events[n] = newEvent(fmt.Sprintf("%s-%d-%d", prefix, i, n))
		}
		if _, err := t.Propose(context.Background(), events...); err != nil {
			return
		}
		ids := ""
		for _, e := range events {
			ids += " " + e.Request
		}
		fmt.Println("ack" + ids)
	}
}

// confirmLoop prints the time before each Confirm. A Term cannot prevent the process from being
// frozen between Confirm and the following call. Like the scheduler's loop, confirmLoop
// continues after an error until the Term is over.
func confirmLoop(t *Term) {
	for ; !t.isDone(); time.Sleep(time.Millisecond) {
		confirmedAt := time.Now()
		if err := t.Confirm(context.Background()); err != nil {
			fmt.Println("log", err)
			continue
		}
		fmt.Println("act", t.number, confirmedAt.UnixNano())
	}
	fmt.Println("log term", t.number, "is over")
}

// child is a node in its own process.
type child struct {
	cmd  *exec.Cmd
	done chan struct{} // closed when all of its output was read

	mu             sync.Mutex
	terms          []uint64
	acks           []string
	actions        []action
	events         map[string]bool
	eventsComplete bool
	leader         string // the leader, according to its last message
	joined         bool   // whether it knows of three voters
}

type action struct {
	term uint64
	at   int64
}

func startChild(t *testing.T, cfg childConfig) *child {
	t.Helper()
	encoded, err := json.Marshal(cfg)
	if err != nil {
		t.Fatal(err)
	}
	c := &child{cmd: exec.Command("/proc/self/exe"), done: make(chan struct{}), events: map[string]bool{}}
	if cfg.Namespace != "" {
		c.cmd = exec.Command(needs.Program(t, "ip"), "netns", "exec", cfg.Namespace, testBinary(t))
	}
	c.cmd.Env = append(os.Environ(), childEnv+"="+string(encoded))
	c.cmd.Stderr = os.Stderr
	c.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	out, err := c.cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := c.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.kill)
	go func() {
		defer close(c.done)
		for lines := bufio.NewScanner(out); lines.Scan(); {
			if encoded, ok := strings.CutPrefix(lines.Text(), "log "); ok {
				t.Logf("%s %s: %s", time.Now().Format("05.000"), cfg.Name, encoded)
				c.trackLeader(encoded)
				continue
			}
			c.handleLine(strings.Fields(lines.Text()))
		}
	}()
	return c
}

func (c *child) handleLine(words []string) {
	number := func(i int) int64 {
		n, _ := strconv.ParseInt(words[i], 10, 64)
		return n
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case len(words) > 1 && words[0] == "leads":
		c.terms = append(c.terms, uint64(number(1)))
	case len(words) > 1 && words[0] == "ack":
		c.acks = append(c.acks, words[1:]...)
	case len(words) == 3 && words[0] == "act":
		c.actions = append(c.actions, action{uint64(number(1)), number(2)})
	case len(words) == 2 && words[0] == "has":
		c.events[words[1]] = true
	case len(words) == 1 && words[0] == "all":
		c.eventsComplete = true
	case len(words) == 1 && words[0] == "joined":
		c.joined = true
	}
}

// trackLeader updates the current leader from a log line.
func (c *child) trackLeader(text string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if text == "the cluster has no leader" {
		c.leader = ""
	} else if rest, ok := strings.CutPrefix(text, "the leader is "); ok {
		c.leader, _, _ = strings.Cut(rest, " ")
	}
}

func testBinary(t *testing.T) string {
	t.Helper()
	path, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// kill kills the process, and waits until all of its output was read.
func (c *child) kill() {
	_ = c.cmd.Process.Kill() // the process may have ended already
	<-c.done
	_ = c.cmd.Wait()
}

// progress returns the number of its last Term, and the number of acknowledged events.
func (c *child) progress() (term uint64, acks int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.terms) > 0 {
		term = c.terms[len(c.terms)-1]
	}
	return term, len(c.acks)
}
