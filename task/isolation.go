package task

import (
	"encoding/json"
	"slices"
)

// Isolation describes the isolation of a task beyond its control group. Its zero value
// is not its default; DefaultIsolation is. The default isolates no view of the
// machine, but takes away capabilities and system calls.
//
// Paths are absolute, clean, and as seen by the processes, except RootFS and the
// source of a volume, which are paths of the machine.
type Isolation struct {
	PID          Scope    `json:"pid"`                       // private: a run sees only itself and the processes that it has started, which end with it; an init of Dewar's reaps orphans
	Tmp          Scope    `json:"tmp"`                       // /tmp; with a RootFS, host is the /tmp of the RootFS
	Shm          Scope    `json:"shm"`                       // /dev/shm
	IPC          Scope    `json:"ipc"`                       // System V IPC and POSIX message queues
	UTS          Scope    `json:"uts"`                       // the host name
	Users        Scope    `json:"users,omitempty" since:"2"` // private: root in the task is no user of the machine; empty: private with an image, else host
	Hostname     string   `json:"hostname,omitempty"`        // needs UTS: private; empty: the machine's at the start
	Network      Network  `json:"network"`                   //
	ReadOnly     []string `json:"read_only,omitempty"`       // paths that are read-only, with everything below them
	Hidden       []string `json:"hidden,omitempty"`          // paths whose contents are hidden
	RootFS       string   `json:"rootfs,omitempty"`          // a directory, or a .tar, that becomes /; empty: the machine's
	Volumes      []Volume `json:"volumes,omitempty"`         // mounted in this order
	Capabilities []string `json:"capabilities,omitzero"`     // see CapabilitiesOf
	Seccomp      Seccomp  `json:"seccomp"`
}

// Volume makes a file or directory of the machine visible at a path in the task.
type Volume struct {
	Source   string `json:"source"`
	Target   string `json:"target"`
	ReadOnly bool   `json:"read_only,omitempty"`
}

// Scope says whether a task shares a view of the system with the machine.
type Scope string

const (
	Host    Scope = "host"    // shared with the machine
	Private Scope = "private" // the task's own, shared by its processes; for PID each run has its own
)

// Network says which network a task has.
type Network string

const (
	NetworkHost Network = "host" // the machine's
	NetworkNone Network = "none" // only a loopback device of its own

	NetworkPrivate Network = "private" // ports of its own, and a way out through the machine's
)

// Seccomp says which system calls a task may make.
type Seccomp string

const (
	SeccompDefault Seccomp = "default" // those that runc's default profile allows
	SeccompNone    Seccomp = "none"    // all
)

// DefaultIsolation returns the meaning of "isolation: {}".
func DefaultIsolation() Isolation {
	return Isolation{
		PID: Host, Tmp: Host, Shm: Host, IPC: Host, UTS: Host,
		Network: NetworkHost, Seccomp: SeccompDefault,
	}
}

// Walled reports whether the processes are started through dewar-container. That is so
// for any isolation, since even the default one limits the capabilities.
func (i *Isolation) Walled() bool { return i != nil }

// PrivateUsers reports whether the task has a user namespace of its own.
func (t *Task) PrivateUsers() bool {
	if t.Isolation != nil && t.Isolation.Users != "" {
		return t.Isolation.Users == Private
	}
	return slices.ContainsFunc(t.Processes, func(p Process) bool { return t.ImageOf(p) != "" })
}

// CapabilitiesOf returns the capabilities that an isolated process has and can
// acquire: those in the list, none if the list is empty but present. Without a list
// root has DefaultCapabilities and any other user has none.
func (i *Isolation) CapabilitiesOf(root bool) []string {
	switch {
	case i.Capabilities != nil:
		return i.Capabilities
	case root:
		return DefaultCapabilities
	}
	return nil
}

// UnmarshalJSON sets defaults for absent fields. It ignores unknown fields, which a
// newer version may have written.
func (i *Isolation) UnmarshalJSON(data []byte) error {
	type plain Isolation
	p := plain(DefaultIsolation())
	if err := json.Unmarshal(data, &p); err != nil {
		return err
	}
	*i = Isolation(p)
	return nil
}
