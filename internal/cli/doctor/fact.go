package doctor

import (
	"os"
	"slices"
)

// State says whether a fact is a problem.
type State string

const (
	OK   State = "ok"
	Warn State = "warn" // something will not work, but tasks are contained
	Bad  State = "bad"  // tasks cannot be started or contained here
)

// Fact is one thing about this machine.
type Fact struct {
	Name   string `json:"name"`
	State  State  `json:"state"`
	Said   string `json:"said"`             // what was found, as a clause
	Remedy string `json:"remedy,omitempty"` // what to do about it
}

func ok(name, said string) Fact           { return Fact{name, OK, said, ""} }
func warn(name, said, remedy string) Fact { return Fact{name, Warn, said, remedy} }
func bad(name, said, remedy string) Fact  { return Fact{name, Bad, said, remedy} }

// AnyBad reports whether tasks cannot be started or contained.
func AnyBad(facts []Fact) bool {
	for _, f := range facts {
		if f.State == Bad {
			return true
		}
	}
	return false
}

// Options are the inputs that do not come from the machine.
type Options struct {
	Root     string   // directory of the tasks
	Programs Programs // Dewar's own
	Version  string   // of this program
}

// Look performs all checks.
func Look(o Options) []Fact {
	var all []Fact
	all = append(all, groups()...)
	all = append(all, kernel()...)
	all = append(all, limits()...)
	all = append(all, clock(), users(), privateNetwork())
	all = append(all, o.Programs.facts(o.Version)...)
	return append(all, place(o.Root)...)
}

// Machine performs the checks whose results are the same for every process. A service with few
// rights would find fault with its own control groups, limits and system calls.
func Machine(root string) []Fact {
	all := []Fact{kernelVersion(release()), pressure(os.ReadFile("/proc/pressure/cpu"))}
	return slices.Concat(all, settings(), room(existing(root)))
}
