package task

import "iter"

// checkRef is a check together with its process and its path in the task.
type checkRef struct {
	process string // "" for the task-level check
	path    Path
	*Check
}

// label returns the quoted display name of a check: web/readiness, or health for the task-level
// check.
func (ref *checkRef) label() string {
	if ref.process == "" {
		return Quote(ref.Name)
	}
	process := ref.process[:min(len(ref.process), MaxMessageSize)] // an invalid name can be very long
	return Quote(process + "/" + ref.Name)
}

func (t *Task) checkRefs() []checkRef {
	var refs []checkRef
	if t.Check != nil {
		refs = append(refs, checkRef{"", Path{"check"}, t.Check})
	}
	for i := range t.Processes {
		refs = append(refs, t.Processes[i].checkRefs(Path{"processes", i})...)
	}
	return refs
}

func (p *Process) checkRefs(at Path) []checkRef {
	var refs []checkRef
	for j := range p.Checks {
		refs = append(refs, checkRef{p.Name, at.With("checks", j), &p.Checks[j]})
	}
	return refs
}

// AllChecks yields the task-level check, with process "", and then the checks of each process
// in file order.
func (t *Task) AllChecks() iter.Seq2[string, *Check] {
	return func(yield func(string, *Check) bool) {
		for _, ref := range t.checkRefs() {
			if !yield(ref.process, ref.Check) {
				return
			}
		}
	}
}

// TargetPorts returns the named ports that checks, lifecycle requests and pre_stop hooks connect
// to, in file order, each with the path of its first use. It omits numbers and templates.
func (t *Task) TargetPorts() []TargetPort {
	var found []TargetPort
	known := make(map[Port]bool)
	add := func(path Path, p *Port) {
		if p != nil && p.isName() && !known[*p] {
			known[*p] = true
			found = append(found, TargetPort{path, *p})
		}
	}
	for _, ref := range t.checkRefs() {
		kind, port := ref.port()
		add(ref.path.With(kind, "port"), port)
	}
	if t.Lifecycle != nil && t.Lifecycle.HTTP != nil {
		add(Path{"lifecycle", "http", "port"}, &t.Lifecycle.HTTP.Port)
	}
	for i := range t.Processes {
		if p := t.Processes[i].PreStop; p != nil && p.HTTP != nil {
			add(Path{"processes", i, "pre_stop", "http", "port"}, &p.HTTP.Port)
		}
	}
	return found
}

// TargetPort is a named port and the path of the field that uses it.
type TargetPort struct {
	Path Path
	Port Port
}

// port returns the port that a check connects to, nil if there is none, and the kind
// of the check.
func (c *Check) port() (kind string, p *Port) {
	switch {
	case c.HTTP != nil:
		return "http", &c.HTTP.Port
	case c.TCP != nil:
		return "tcp", &c.TCP.Port
	case c.GRPC != nil:
		return "grpc", &c.GRPC.Port
	}
	return "", nil
}

// kinds returns the names of the kinds that are set in the check.
func (c *Check) kinds() []string {
	var found []string
	for _, k := range []struct {
		name string
		set  bool
	}{
		{"http", c.HTTP != nil}, {"tcp", c.TCP != nil}, {"shell", c.Shell != ""}, {"argv", len(c.Argv) > 0},
		{"grpc", c.GRPC != nil}, {"file", c.File != nil}, {"notify", c.Notify != nil},
	} {
		if k.set {
			found = append(found, k.name)
		}
	}
	return found
}
