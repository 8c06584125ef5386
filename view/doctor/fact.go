package doctor

import (
	"context"
	"os"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/taskdir"
)

// State is the severity of a Fact.
type State string

const (
	OK   State = "ok"
	Warn State = "warn" // something will not work, but tasks are contained
	Bad  State = "bad"  // tasks cannot be started or contained here
)

// Fact is the result of one host check.
type Fact struct {
	Name   string `json:"name"`
	State  State  `json:"state"`
	Detail string `json:"said"`             // what was found
	Remedy string `json:"remedy,omitempty"` // how to fix the problem
}

func okFact(name, detail string) Fact           { return Fact{name, OK, detail, ""} }
func warnFact(name, detail, remedy string) Fact { return Fact{name, Warn, detail, remedy} }
func badFact(name, detail, remedy string) Fact  { return Fact{name, Bad, detail, remedy} }

// Title returns the name to display. Name is part of the JSON output and does not change.
func (f Fact) Title() string {
	switch f.Name {
	case "cgroup strangers":
		return "cgroup ownership"
	case "clone3 into a group":
		return "clone3 into a cgroup"
	}
	return f.Name
}

// AnyBad reports whether tasks cannot be started or contained.
func AnyBad(facts []Fact) bool {
	for _, f := range facts {
		if f.State == Bad {
			return true
		}
	}
	return false
}

// Verdict says what works despite the Bad facts, or returns "" if there are none.
func Verdict(facts []Fact) string {
	switch {
	case slices.ContainsFunc(facts, func(f Fact) bool { return f.State == Bad && !strings.HasPrefix(f.Name, "cgroup ") }):
		return "Tasks cannot be started on this host until the bad results are fixed."
	case AnyBad(facts):
		return "Tasks, health checks, logs and \"dewar local\" work on this host. Without cgroups, CPU and memory limits\n" +
			"are not enforced, and a process may outlive its task if the shim is killed."
	}
	return ""
}

// Options holds the inputs that are not read from the host.
type Options struct {
	Root     string   // task root directory
	Mesos    string   // work directory of a Mesos agent, which need not exist
	Programs Programs // Dewar's binaries
	Version  string   // version of the calling binary

	Tasks []*taskdir.View // the tasks on this host
}

// CheckAll runs all checks. The process must be in the cgroup from which it would start a task, and
// the program must handle network.ProbeStepName.
func CheckAll(ctx context.Context, o Options) []Fact {
	var facts []Fact
	facts = append(facts, checkCgroups()...)
	facts = append(facts, checkLogout(ctx)...)
	facts = append(facts, checkKernel()...)
	facts = append(facts, checkLimits()...)
	facts = append(facts, checkClock(), checkPrivateUsers())
	facts = append(facts, checkPrivateNetwork()...)
	facts = append(facts, o.Programs.checkVersions(o.Version)...)
	facts = append(facts, o.Programs.checkSettings()...)
	facts = append(facts, checkTaskRoot(o.Root)...)
	facts = append(facts, checkAgentDisk(o.Mesos)...)
	facts = append(facts, checkHardening(o.Root, o.Mesos)...)
	facts = append(facts, checkIO(o.Root)...)
	return append(facts, checkUnapplied(o.Tasks)...)
}

// CheckHost runs only the checks whose results are the same for every process. An unprivileged
// service would otherwise report problems with its own cgroups, limits and system calls.
func CheckHost(root string) []Fact {
	facts := []Fact{kernelVersionFact(kernelRelease()), pressureFact(os.ReadFile("/proc/pressure/cpu"))}
	return slices.Concat(facts, checkSysctls(), checkCapacity(nearestExisting(root)))
}
