package hosts

import (
	"os"
	"testing"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// overflow prints more than smallTmpfs can hold.
const overflow = "head -c 5M /dev/zero"

// The disk of the task directories fills up with the output that a command is printing.
func TestFullDiskFailsCommandThatPrintsOutput(t *testing.T) {
	needs.Root(t)
	needs.Time(t)
	for name, args := range map[string][]string{
		"simplerun":  {"simplerun", "--isolation", "none", "--", overflow},
		"run --logs": {"run", "--isolation", "none", "--logs", "file.yaml"},
		"console":    {"run", "--isolation", "none", "console.yaml"},
		"exec --new": {"exec", "--new", "svc", "--", "sh", "-c", overflow},
	} {
		t.Run(name, func(t *testing.T) {
			h := newDiskHost(t, smallTmpfs)
			h.start(h.service("old", ""))
			h.write("file.yaml", "processes: [{name: p, cmdline: "+overflow+"}]")
			h.write("console.yaml", "processes: [{name: p, cmdline: "+overflow+", logger: {destination: console}}]")
			cmd := h.command(args...)
			cmd.Dir = h.dir
			_, err := cmd.Output()
			if cmd.ProcessState.ExitCode() != cmdio.ExitSystem {
				t.Fatalf("%v, want exit status %d", err, cmdio.ExitSystem)
			}
		})
	}
}

// A service has dropped output, and is still running.
func TestLogsFailAfterDroppedOutput(t *testing.T) {
	needs.Root(t)
	needs.Time(t)
	h := newDiskHost(t, smallTmpfs)
	h.start("processes: [{name: main, cmdline: 'echo up; until test -e " + h.dir + "/go; do sleep 0.02; done; seq 100000; exec sleep 1000'}]")
	h.waitForLog("up")
	h.dewar(0, "logs", "svc")
	fill := h.fillDisk()
	h.write("go", "")
	wait.Until(t, "the logs to be incomplete", func() bool {
		status, _ := h.try("logs", "svc")
		return status == cmdio.ExitSystem
	})
	h.must(os.Remove(fill))
	for _, command := range []string{"logs", "tail"} {
		h.wantText(h.dewar(cmdio.ExitSystem, command, "svc"), "up\n", "part of the output of main/0 could not be written")
		h.dewar(0, command, "--lines", "10", "svc")
	}
	h.dewar(0, "logs", "--since", "1s", "svc")
}
