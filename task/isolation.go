package task

import (
	"encoding/json"
	"slices"
)

// Isolation describes the isolation of a task beyond its cgroup. The default is
// DefaultIsolation, not the zero value. It shares all of the host's namespaces but restricts
// capabilities and system calls.
//
// Paths are absolute, clean, and as seen by the processes, except RootFS and the source of a
// volume, which are host paths.
type Isolation struct {
	PID          Scope    `json:"pid"`                               // private: a run sees only itself and its descendants, which are killed when it exits; Dewar's init reaps orphans
	Tmp          Scope    `json:"tmp"`                               // /tmp; with a RootFS, host is the /tmp of the RootFS
	Shm          Scope    `json:"shm"`                               // /dev/shm
	IPC          Scope    `json:"ipc"`                               // System V IPC and POSIX message queues
	UTS          Scope    `json:"uts"`                               // the host name
	Users        Scope    `json:"users,omitempty" since:"2"`         // private: root in the task is not a host user; empty: private with an image, otherwise host
	Hostname     string   `json:"hostname,omitempty" secret:"no"`    // requires UTS: private; empty: the host's name at start
	Network      Network  `json:"network"`                           //
	ReadOnly     []string `json:"read_only,omitempty" secret:"no"`   // paths that are read-only, with everything below them
	Hidden       []string `json:"hidden,omitempty" secret:"no"`      // paths whose contents are hidden
	RootFS       string   `json:"rootfs,omitempty" secret:"no"`      // a directory or a .tar that becomes /; empty: the host's root
	Volumes      []Volume `json:"volumes,omitempty"`                 // mounted in this order
	Capabilities []string `json:"capabilities,omitzero" secret:"no"` // see CapabilitiesOf
	Seccomp      Seccomp  `json:"seccomp"`
}

// Volume mounts a host file or directory at a path in the task.
type Volume struct {
	Source   string `json:"source" secret:"no"`
	Target   string `json:"target" secret:"no"`
	ReadOnly bool   `json:"read_only,omitempty"`
}

// Scope specifies whether a task shares a view of the system with the host.
type Scope string

const (
	Host    Scope = "host"    // shared with the host
	Private Scope = "private" // the task's own, shared by its processes; for PID each run has its own
)

// Network specifies a task's network mode.
type Network string

const (
	NetworkHost Network = "host" // the host's network
	NetworkNone Network = "none" // only a private loopback device

	NetworkPrivate Network = "private" // a private port space, with outbound access through the host's network
)

// Seccomp specifies which system calls a task may make.
type Seccomp string

const (
	SeccompDefault Seccomp = "default" // those that Moby's default profile allows
	SeccompNone    Seccomp = "none"    // all
)

// DefaultIsolation returns the meaning of "isolation: {}".
func DefaultIsolation() Isolation {
	return Isolation{
		PID: Host, Tmp: Host, Shm: Host, IPC: Host, UTS: Host,
		Network: NetworkHost, Seccomp: SeccompDefault,
	}
}

// Enabled reports whether the processes are started through dewar-container. That is true for
// any non-nil isolation, since even the default one limits capabilities.
func (i *Isolation) Enabled() bool { return i != nil }

// PrivateUsers reports whether the task has its own user namespace.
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
