package cgroup

// Unapplied is a setting that has no effect on this host, or only part of its effect. OOMGroup is
// always Unapplied on v1, where the program that watches for OOM kills must kill the other
// processes itself.
type Unapplied struct {
	Resource Resource `json:"what"`              // as a task file names it
	Reason   string   `json:"why"`               // a clause
	Process  string   `json:"process,omitempty"` // empty for a setting of the task
	Default  bool     `json:"default,omitempty"` // the user did not request the setting
	Partial  bool     `json:"partial,omitempty"` // the setting has an effect, except as Reason states
}

// String returns a text such as "io.weight of process db: disk vda ignores weights".
func (u Unapplied) String() string {
	if u.Process == "" {
		return string(u.Resource) + ": " + u.Reason
	}
	return string(u.Resource) + " of process " + u.Process + ": " + u.Reason
}

// Unenforced returns the limits in l that the kernel accepts for the task or one of its processes,
// but does not enforce in full. The tree need not exist.
func (t *Tree) Unenforced(l Limits) (found []Unapplied) {
	if l.CPUSet != "" {
		found = append(found, t.unenforcedCPUSet(l.CPUSet)...)
	}
	if l.IOWeight > 0 {
		found = append(found, t.unenforcedIOWeight(l)...)
	}
	return append(found, t.unenforcedIORates(l)...)
}
