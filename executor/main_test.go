package executor

import (
	"context"
	"flag"
	"fmt"
	"os"
	"strconv"
	"testing"

	"go.uber.org/goleak"
	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/supervisor/evidence"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/zookeeper"
)

// supervisorEnv makes the test binary the executor: the shim starts it with this variable in its
// environment.
const supervisorEnv = "DEWAR_TEST_EXECUTOR"

func TestMain(m *testing.M) {
	if len(os.Args) == 3 && os.Args[1] == evidence.ChildArgument {
		os.Exit(evidence.Main(os.Args[2]))
	}
	if os.Getenv(supervisorEnv) != "" && len(os.Args) == 1 {
		os.Exit(supervisorMain())
	}
	if len(os.Args) == 4 && os.Args[1] == discoveryProbeArg {
		os.Exit(discoveryProbeMain(os.Args[2], os.Args[3]))
	}
	needs.QuickTests()
	flag.Parse()
	if err := flag.Set("test.parallel", "4"); err != nil { // the parallel tests mostly wait
		panic(err)
	}
	code := m.Run()
	zookeeper.StopShared()
	if code == 0 {
		if err := goleak.Find(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			code = 1
		}
	}
	os.Exit(code)
}

// supervisorMain is dewar-executor with crash points. POINTS is a file that gets a line for each point,
// CRASH_AT is the number of the one at which to die (or CRASH_POINT its name), and CRASHED is a file that is made then and
// prevents a second death. With CRASH_SHIM the shim dies instead. Points before the one named
// FIRST_POINT are ignored. At STALL_POINT, the executor's loop waits until the task has finished.
func supervisorMain() int {
	c, err := FromEnv(os.Environ())
	if err == nil {
		c.Supervisor.ShimBinary, c.Supervisor.SupervisorBinary = os.Getenv("SHIM"), os.Args[0]
		c.Supervisor.Version, c.Supervisor.Log, c.Supervisor.Crash = "test", os.Stderr, crashHook()
		c.Announce.Ensemble = os.Getenv("ZOOKEEPER")
		err = Run(context.Background(), c)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "test executor:", err)
		return 111
	}
	return 0
}

func crashHook() func(point string) {
	if stall := os.Getenv("STALL_POINT"); stall != "" {
		return stallHook(stall)
	}
	points, crashed := os.Getenv("POINTS"), os.Getenv("CRASHED")
	at, _ := strconv.Atoi(os.Getenv("CRASH_AT"))
	if points+crashed == "" {
		return nil
	}
	first := os.Getenv("FIRST_POINT")
	passed := make(chan int, 1) // two loops pass points
	passed <- 0
	return func(point string) {
		n := <-passed
		if n > 0 || first == "" || point == first {
			n++
		}
		passed <- n
		if n == 0 {
			return
		}
		if f, err := os.OpenFile(points, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600); err == nil {
			fmt.Fprintln(f, point)
			f.Close()
		}
		if n != at && point != os.Getenv("CRASH_POINT") {
			return
		}
		if f, err := os.OpenFile(crashed, os.O_CREATE|os.O_EXCL, 0o600); err == nil {
			f.Close()
			fmt.Fprintln(os.Stderr, "test: dies", point)
			if os.Getenv("CRASH_SHIM") != "" {
				unix.Kill(os.Getppid(), unix.SIGKILL)
				return
			}
			unix.Kill(os.Getpid(), unix.SIGKILL)
			select {}
		}
	}
}

// stallHook returns a hook that blocks at the point stall until the supervisor has recorded the task's end.
func stallHook(stall string) func(point string) {
	finished := make(chan struct{})
	return func(point string) {
		switch point {
		case stall:
			<-finished
		case "after writing machine.Finished":
			close(finished)
		}
	}
}
