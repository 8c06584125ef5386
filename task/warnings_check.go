package task

import (
	"fmt"
	"path"
	"strings"
)

// checkWarnings warns about checks that do less than they seem to, or more.
func (t *Task) checkWarnings(warn func(Path, string)) {
	asked := t.asked()
	if len(asked) == 0 {
		return
	}
	for i := range asked {
		a := &asked[i]
		if a.Timeout > a.Interval && a.Interval > 0 {
			step := a.Interval.times(ceil(a.Timeout, a.Interval))
			warn(a.path.With("timeout"), fmt.Sprintf("the check %s has a timeout, %s, longer than its interval, %s: two attempts never overlap, so while it hangs it is asked every %s only", a.label(), a.Timeout, a.Interval, step))
		}
		if a.Capture != "" && a.Action == NoAction {
			warn(a.path.With("capture"), fmt.Sprintf("capture has no effect in the check %s, which never kills", a.label()))
		}
	}
	sameQuestions(asked, warn)
	t.lateRestarts(warn)
	t.warnShortDeadlines(warn)
}

// sameQuestions warns if a liveness and a readiness check ask for the same thing: the
// first one then kills a process that is only not ready.
func sameQuestions(asked []askedCheck, warn func(Path, string)) {
	first := make(map[Role]map[string]*askedCheck)
	for _, role := range []Role{Liveness, Readiness} {
		first[role] = make(map[string]*askedCheck)
	}
	for i := range asked {
		a := &asked[i]
		target, other := a.target(), Liveness
		if a.Role == Liveness {
			other = Readiness
		}
		if first[a.Role] == nil || target == "" {
			continue
		}
		if b := first[other][target]; b != nil {
			alive, ready := a, b
			if a.Role == Readiness {
				alive, ready = b, a
			}
			warn(a.path, fmt.Sprintf("the checks %s and %s ask the same: what is only not ready for a moment is killed; let %s ask something that answers whenever the process does not hang", alive.label(), ready.label(), alive.label()))
		}
		if first[a.Role][target] == nil {
			first[a.Role][target] = a
		}
	}
}

// lateRestarts warns about checks that should restart a process which has by then
// failed for good.
func (t *Task) lateRestarts(warn func(Path, string)) {
	for i, p := range t.Processes {
		for j, c := range p.Checks {
			if c.Action == Restart && p.MaxFailures == 1 {
				warn(Path{"processes", i, "checks", j, "action"}, fmt.Sprintf("the check %s is to restart process %s, and that has failed for good by then, with max_failures: 1: raise it, or write 0 for no limit", Quote(c.Name), Quote(p.Name)))
			}
		}
	}
}

// warnShortDeadlines warns if a process must be healthy in less time than one attempt of its
// check may take.
func (t *Task) warnShortDeadlines(warn func(Path, string)) {
	index, said := t.indexes(), make(map[int]bool)
	for _, l := range t.links(index) {
		p := &t.Processes[l.from]
		if l.when != WhenHealthy || said[l.from] {
			continue
		}
		for _, c := range p.Checks {
			if c.Timeout > p.ReadyTimeout && !said[l.from] {
				said[l.from] = true
				warn(Path{"processes", l.from, "ready_timeout"}, fmt.Sprintf("process %s is to be healthy within ready_timeout, %s, and one attempt of its check %s may take longer, %s: raise the one or lower the other", Quote(p.Name), p.ReadyTimeout, Quote(c.Name), c.Timeout))
			}
		}
	}
}

// target returns what a check asks for, in a form that is equal for equal questions.
// It returns "" if the check waits for the process to report.
func (c *Check) target() string {
	switch {
	case c.HTTP != nil:
		h := c.HTTP
		return fmt.Sprintf("http %s %q", server(h.Host, h.Port, h.Socket), strings.TrimRight(h.Endpoint, "/?"))
	case c.TCP != nil:
		return fmt.Sprintf("tcp %s %q", server(c.TCP.Host, c.TCP.Port, c.TCP.Socket), c.TCP.Send)
	case c.GRPC != nil:
		return fmt.Sprintf("grpc %s %q", server(c.GRPC.Host, c.GRPC.Port, ""), c.GRPC.Service)
	case c.Shell != "":
		return fmt.Sprintf("shell %q", strings.Fields(c.Shell))
	case len(c.Argv) > 0:
		return fmt.Sprintf("argv %q", c.Argv)
	case c.File != nil:
		return "file " + path.Clean(c.File.Path)
	}
	return ""
}

// server returns the address to which a check connects, in a form that can be
// compared. A port's name and its variable count as equal, since a launch binds them
// to the same number.
func server(host string, port Port, socket string) string {
	switch host = strings.ToLower(host); host {
	case "127.0.0.1", "::1", "localhost":
		host = ""
	}
	name := strings.TrimLeft(string(port), "0")
	if bound := PortOf(strings.Trim(name, "{}")); bound != "" {
		name = bound
	}
	return fmt.Sprintf("%q %q %q", host, name, path.Clean(socket))
}
