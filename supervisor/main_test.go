package supervisor

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"go.uber.org/goleak"
	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/supervisor/evidence"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

// The test binary doubles as the supervisor and the payload. The shim starts it with this
// variable set.
const supervisorEnv = "DEWAR_TEST_BRAIN"

// binDir is the directory of Dewar's programs.
var binDir string

func TestMain(m *testing.M) {
	if len(os.Args) == 3 && os.Args[1] == evidence.ChildArgument {
		os.Exit(evidence.Main(os.Args[2]))
	}
	if os.Getenv(supervisorEnv) != "" && len(os.Args) == 2 {
		os.Exit(runSupervisor(task.Dir(os.Args[1])))
	}
	if len(os.Args) > 1 && os.Args[1] == "payload" {
		os.Exit(runPayload(os.Args[2:]))
	}
	needs.QuickTests()
	os.Exit(withPrograms(m))
}

func withPrograms(m *testing.M) int {
	var err error
	binDir, err = programs.Locate()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	// Most tests spend most of their time waiting.
	if err := flag.Set("test.parallel", "4"); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	home = inheritedHome()
	code := m.Run()
	if code == 0 {
		if err := goleak.Find(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
	}
	return code
}

func shimBinary() string { return filepath.Join(binDir, "dewar-shim") }
func executor() string   { return filepath.Join(binDir, "dewar-executor") }

// runSupervisor is dewar-executor with crash points, which the environment controls:
//
//	CRASH_AT      number of the point at which the supervisor dies
//	CRASH_BEFORE  name of that point, without its "before"
//	CRASH_STEP    whole name of that point, such as a step of a compaction
//	CRASHED       file that is made then, and that prevents a second death
//	POINTS        file that gets a byte for each point
//	PANIC         file that makes each supervisor panic while it exists
//	REPLIES       named pipe that delivers the scheduler's replies under a restart budget, as JSON
//	COMPACT       after how many records the journal is compacted
//	SUCCESSOR     version of the program that could take over, or, after a "!",
//	              why it cannot
func runSupervisor(dir task.Dir) int {
	signal.Ignore(unix.SIGXFSZ) // a limit on the size of its files is to look like a full disk
	at, err := strconv.Atoi(os.Getenv("CRASH_AT"))
	if err != nil {
		at = 0
	}
	passed := 0
	c := Config{
		Dir: dir, ShimBinary: os.Getenv("SHIM"), SupervisorBinary: os.Args[0], ContainerBinary: os.Getenv("CONTAINER"), Version: "test", Log: os.Stderr,
		Crash: func(point string) {
			passed++
			if f := os.Getenv("POINTS"); f != "" {
				appendTo(f, ".")
			}
			if f := os.Getenv("PANIC"); f != "" {
				if _, err := os.Lstat(f); err == nil {
					panic("injected supervisor panic")
				}
			}
			if before := os.Getenv("CRASH_BEFORE"); passed == at || before != "" && point == "before "+before || point == os.Getenv("CRASH_STEP") {
				if f, err := os.OpenFile(os.Getenv("CRASHED"), os.O_CREATE|os.O_EXCL, 0o600); err == nil {
					fmt.Fprintln(os.Stderr, "test: dies", point)
					f.Close()
					unix.Kill(os.Getpid(), unix.SIGKILL)
					select {}
				}
			}
		},
	}
	c.CheckSuccessor = func(context.Context, int) (string, error) {
		if reason, no := strings.CutPrefix(os.Getenv("SUCCESSOR"), "!"); no {
			return "", errors.New(reason)
		}
		return os.Getenv("SUCCESSOR"), CheckTakeover(dir, 1)
	}
	if after, err := strconv.Atoi(os.Getenv("COMPACT")); err == nil {
		c.CompactAfter = after
	}
	if path := os.Getenv("REPLIES"); path != "" {
		c.Callbacks.RestartReplies = readReplies(path)
	}
	if os.Getenv("CRASH_AT")+os.Getenv("CRASH_BEFORE")+os.Getenv("CRASH_STEP")+os.Getenv("POINTS")+os.Getenv("PANIC") == "" {
		c.Crash = nil
	}
	if err := Run(context.Background(), c); err != nil {
		fmt.Fprintln(os.Stderr, "test supervisor:", err)
		return 111
	}
	return 0
}

// readReplies returns the replies that are written to a named pipe.
func readReplies(path string) <-chan health.RestartReply {
	pipe, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		panic(err)
	}
	replies := make(chan health.RestartReply)
	go func() {
		for lines := bufio.NewScanner(pipe); lines.Scan(); {
			var reply health.RestartReply
			if json.Unmarshal(lines.Bytes(), &reply) == nil { // a killed supervisor may have read half a line
				replies <- reply
			}
		}
	}()
	return replies
}

func appendTo(path, text string) {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o666)
	if err != nil {
		panic(err)
	}
	defer f.Close()
	if _, err := f.WriteString(text); err != nil {
		panic(err)
	}
}
