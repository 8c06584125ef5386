package watch

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/healthcheck"
	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
	"go.uber.org/goleak"
)

// watcherEnv makes the test binary watch a server at the given address, and print each result, until
// its standard input is closed.
const watcherEnv = "DEWAR_TEST_WATCHER"

func TestMain(m *testing.M) {
	if address := os.Getenv(watcherEnv); address != "" {
		os.Exit(watcherMain(address))
	}
	code := m.Run()
	if err := goleak.Find(); code == 0 && err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

const watcherChecks = 100 // number of checks in the watcher process

func watcherMain(address string) int {
	w := New("t")
	for i := range watcherChecks {
		w.Add(newSpec(fmt.Sprint(i), time.Second, 3*time.Second, echo(address)))
	}
	eof := make(chan struct{})
	go func() { io.Copy(io.Discard, os.Stdin); close(eof) }()
	out := json.NewEncoder(os.Stdout)
	for {
		select {
		case <-w.Ready():
			results, _ := w.Drain()
			for _, result := range results {
				if err := out.Encode(result); err != nil {
					return 1
				}
			}
		case <-eof:
			w.Stop()
			return 0
		}
	}
}

// echo checks whether an address echoes a line.
type echo string

func (e echo) Probe(deadline time.Time) healthcheck.Result {
	fail := func(err error) healthcheck.Result {
		return healthcheck.Result{Outcome: judge.Fail, Reason: err.Error()}
	}
	conn, err := (&net.Dialer{Deadline: deadline}).Dial("unix", string(e))
	if err != nil {
		return fail(err)
	}
	defer conn.Close()
	conn.SetDeadline(deadline)
	if _, err := io.WriteString(conn, "ping\n"); err != nil {
		return fail(err)
	}
	if _, err := bufio.NewReader(conn).ReadString('\n'); err != nil {
		return fail(err)
	}
	return healthcheck.Result{Outcome: judge.OK}
}

func (echo) Close() error { return nil }

// serveGatedEcho echoes each line once the lock is free, and signals received when a line
// arrives.
func serveGatedEcho(listener net.Listener, received chan<- struct{}, lock *sync.RWMutex) {
	for {
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		go func() {
			defer conn.Close()
			line, err := bufio.NewReader(conn).ReadString('\n')
			if err != nil {
				return
			}
			select {
			case received <- struct{}{}:
			default:
			}
			lock.RLock()
			defer lock.RUnlock()
			io.WriteString(conn, line) // the client may have given up
		}()
	}
}

// The watching process is stopped by a signal, also in the middle of attempts. No healthy target
// fails because of that, and the process then continues normally.
func TestWatcherStopped(t *testing.T) {
	needs.Time(t)
	stops := []time.Duration{4 * time.Second} // longer than the timeout
	if n := soak.Promised(t, 0, 1); n > 0 {
		stops = append(stops, time.Minute)
	}
	address := t.TempDir() + "/s"
	listener, err := net.Listen("unix", address)
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	received := make(chan struct{})
	var lock sync.RWMutex
	go serveGatedEcho(listener, received, &lock)

	watcher := exec.Command(os.Args[0])
	watcher.Env = append(os.Environ(), watcherEnv+"="+address)
	watcher.Stderr = os.Stderr
	in, err := watcher.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := watcher.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := watcher.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { watcher.Process.Kill(); watcher.Wait() }()

	decoder := json.NewDecoder(out)
	counts := make(map[judge.Outcome]int)
	missed := 0
	read := func(n int) {
		for range n {
			var result Result
			if err := decoder.Decode(&result); err != nil {
				t.Fatal(err)
			}
			counts[result.Probe.Outcome]++
			missed += result.Missed
			if result.Probe.Outcome == judge.Fail {
				t.Errorf("%s failed: %s", result.Check, result.Probe.Reason)
			}
			if result.Probe.Outcome == judge.Inconclusive && !strings.Contains(result.Probe.Reason, "the supervisor was") {
				t.Errorf("%s: got %s, want a reason that names the supervisor", result.Check, result.Probe.Reason)
			}
		}
	}
	read(watcherChecks)
	for _, span := range stops {
		lock.Lock()
		<-received // in the middle of an attempt
		if err := watcher.Process.Signal(syscall.SIGSTOP); err != nil {
			t.Fatal(err)
		}
		time.Sleep(span) // this delay is what is tested
		if err := watcher.Process.Signal(syscall.SIGCONT); err != nil {
			t.Fatal(err)
		}
		// Results from before the stop may precede that of the interrupted attempt, whose time is over.
		for before := counts[judge.Inconclusive]; counts[judge.Inconclusive] == before && !t.Failed(); {
			read(1)
		}
		lock.Unlock()
		read(2 * watcherChecks)
	}
	if counts[judge.Inconclusive] == 0 {
		t.Errorf("outcomes = %v, want an inconclusive one from a stop during a probe", counts)
	}
	if counts[judge.OK] == 0 {
		t.Errorf("outcomes = %v, want at least one success", counts)
	}
	if missed == 0 {
		t.Error("got no missed attempts, want at least one")
	}
	soak.Record(t, "SIGSTOP to the probing process, for up to a minute", len(stops), "no failure counted")
	in.Close()
}
