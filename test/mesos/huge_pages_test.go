package mesos

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/local/minimesos"
	"github.com/dewarhq/dewar/test/support/needs"
)

// The shim and the supervisor get no transparent huge pages, which the guest's kernel uses by
// default. A workload does not notice, even if it inherits the executor's environment.
func TestOnlyDewarAvoidsHugePages(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest)
	const unset = "unset"
	for _, godebug := range []string{unset, "netdns=go", "disablethp=1"} {
		t.Run(godebug, func(t *testing.T) {
			f := newFixture(t, func(c *minimesos.Config) {
				if godebug != unset {
					c.Agent.Environment["GODEBUG"] = godebug
				}
			})
			const report = `{ echo "GODEBUG: ${GODEBUG-unset}"; cat /proc/self/status; } >report; `
			info := f.task("web", process("serve", report+f.recordRun("web", "serve")+"exec sleep 1000"))
			info.Executor.Command.Arguments = append(info.Executor.Command.Arguments, "--preserve-env")
			f.launch(info)
			f.waitForState("web", mesos.TASK_RUNNING, time.Minute)
			f.waitForRun("web", "serve")

			for _, pid := range slices.Concat(f.shims(), f.supervisors()) {
				if got := readProcField(t, fmt.Sprintf("/proc/%d/smaps_rollup", pid), "AnonHugePages"); got != "0 kB" {
					t.Errorf("Dewar's process %d has %s of huge pages, want none", pid, got)
				}
			}
			path := fmt.Sprintf("/proc/%d/cwd/sandbox/report", f.shims()[0])
			if got := readProcField(t, path, "GODEBUG"); got != godebug {
				t.Errorf("the workload's GODEBUG is %q, want %q", got, godebug)
			}
			want := readProcField(t, "/proc/self/status", "THP_enabled")
			if got := readProcField(t, path, "THP_enabled"); got != want {
				t.Errorf("the workload's THP_enabled is %q, want %q", got, want)
			}
			f.kill("web", -1)
			f.waitForState("web", mesos.TASK_KILLED, time.Minute)
		})
	}
}

// readProcField returns the value of a "name: value" line, or "" if the file has none.
func readProcField(t *testing.T, path, name string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	match := regexp.MustCompile(`(?m)^` + name + `:[ \t]*(.*)`).FindSubmatch(data)
	if match == nil {
		return ""
	}
	return string(match[1])
}
