package scheduler

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/internal/text"
)

// fault is a way in which a server breaks.
type fault string

const (
	exitsAtOnce  fault = "exits at once"
	diesLater    fault = "dies after 3s"
	hangs        fault = "hangs"
	neverListens fault = "never listens"
	oomKilled    fault = "is OOM-killed"
	beingStopped fault = "is being stopped"
)

var allFaults = []fault{exitsAtOnce, diesLater, hangs, neverListens, oomKilled, beingStopped}

const (
	// standInDirEnv makes the test binary act as a server. Its value is the directory of the fault files.
	standInDirEnv = "DEWAR_TEST_STAND_IN"
	// standInLastWords is what a stand-in prints before it exits with status 7.
	standInLastWords = "cannot read /etc/app.toml"
)

var (
	caseName = regexp.MustCompile(`case\d+`)
	portArg  = regexp.MustCompile(`\b\d{4,5}\b`)
)

// installStandIns returns a directory with the programs that the recipes run. All but migrate
// keep running until the file named by faultFile tells them how to break.
func installStandIns(t *testing.T) string {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	server := fmt.Sprintf(`%s=%s exec %s "$@"`, standInDirEnv, text.ShellQuote(dir), text.ShellQuote(self))
	for name, script := range map[string]string{"serve": server, "curl": server, "ship": server, "migrate": "true"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+script+"\n"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func faultFile(dir, job, process string) string { return filepath.Join(dir, job+"."+process) }

// runStandIn never returns if the test binary was started by a script of installStandIns.
func runStandIn() {
	dir := os.Getenv(standInDirEnv)
	if dir == "" {
		return
	}
	file := faultFile(dir, caseName.FindString(os.Getenv("DEWAR_TASK_ID")), os.Getenv("DEWAR_PROCESS"))
	readFault := func() fault {
		data, _ := os.ReadFile(file) // it is missing until the test breaks this process
		return fault(data)
	}
	stopRequests := make(chan os.Signal, 1)
	signal.Notify(stopRequests, syscall.SIGTERM)
	var listener net.Listener
	port := portArg.FindString(strings.Join(os.Args[1:], " "))
	if port != "" && !slices.Contains([]fault{exitsAtOnce, neverListens, oomKilled}, readFault()) {
		listener = serveUnlessHung(port, func() bool { return readFault() == hangs })
	}
	for poll := time.Tick(200 * time.Millisecond); ; <-poll {
		current := readFault()
		if len(stopRequests) > 0 && current != beingStopped {
			os.Exit(0)
		}
		breakStandIn(current, listener)
	}
}

// serveUnlessHung serves the response that an http check expects.
func serveUnlessHung(port string, hung func() bool) net.Listener {
	listener, err := net.Listen("tcp", "127.0.0.1:"+port)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	go http.Serve(listener, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if hung() {
			<-r.Context().Done()
			return
		}
		io.WriteString(w, "ok")
	}))
	return listener
}

func breakStandIn(f fault, listener net.Listener) {
	switch f {
	case diesLater:
		time.Sleep(3 * time.Second)
		fallthrough
	case exitsAtOnce:
		output := os.Stdout
		if slices.Contains(os.Args, "-fsS") { // curl, whose stdout is redirected to a file
			output = os.Stderr
		}
		fmt.Fprintln(output, standInLastWords)
		os.Exit(7)
	case neverListens:
		if listener != nil {
			listener.Close()
		}
	case oomKilled:
		var chunks [][]byte
		for range 512 { // far above the task's limit
			chunks = append(chunks, []byte(strings.Repeat("x", 1<<20)))
		}
		fmt.Println("still alive with", len(chunks), "MB")
		os.Exit(1)
	}
}
