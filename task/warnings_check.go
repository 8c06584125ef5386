package task

import (
	"fmt"
	"path"
	"strings"
)

// checkWarnings warns about checks that do less than they seem to, or more.
func (t *Task) checkWarnings(warn func(Path, string)) {
	refs := t.checkRefs()
	if len(refs) == 0 {
		return
	}
	for i := range refs {
		ref := &refs[i]
		if ref.Timeout > ref.Interval && ref.Interval > 0 {
			step := ref.Interval.times(ceilDiv(ref.Timeout, ref.Interval))
			warn(ref.path.With("timeout"), fmt.Sprintf("check %s has a timeout (%s) longer than its interval (%s): probes never overlap, so a hung target is probed only every %s", ref.label(), ref.Timeout, ref.Interval, step))
		}
		if ref.Capture != "" && ref.Action == NoAction {
			warn(ref.path.With("capture"), fmt.Sprintf("capture has no effect in check %s, which never kills a process", ref.label()))
		}
	}
	warnSharedTargets(refs, warn)
	t.warnIneffectiveRestarts(warn)
	t.warnShortDeadlines(warn)
}

// warnSharedTargets warns if a liveness and a readiness check probe the same target: the
// liveness check then kills a process that is merely not ready.
func warnSharedTargets(refs []checkRef, warn func(Path, string)) {
	first := make(map[Role]map[string]*checkRef)
	for _, role := range []Role{Liveness, Readiness} {
		first[role] = make(map[string]*checkRef)
	}
	for i := range refs {
		ref := &refs[i]
		target, other := ref.target(), Liveness
		if ref.Role == Liveness {
			other = Readiness
		}
		if first[ref.Role] == nil || target == "" {
			continue
		}
		if match := first[other][target]; match != nil {
			alive, ready := ref, match
			if ref.Role == Readiness {
				alive, ready = match, ref
			}
			warn(ref.path, fmt.Sprintf("checks %s and %s probe the same target, so a process that is briefly not ready is killed: point %s at a target that responds unless the process hangs", alive.label(), ready.label(), alive.label()))
		}
		if first[ref.Role][target] == nil {
			first[ref.Role][target] = ref
		}
	}
}

// warnIneffectiveRestarts warns about checks whose restart action would make the process fail
// permanently.
func (t *Task) warnIneffectiveRestarts(warn func(Path, string)) {
	for i, p := range t.Processes {
		for j, c := range p.Checks {
			if c.Action == Restart && p.MaxFailures == 1 {
				warn(Path{"processes", i, "checks", j, "action"}, fmt.Sprintf("check %s cannot restart process %s, because max_failures: 1 allows no retry: increase max_failures, or set it to 0 for no limit", Quote(c.Name), Quote(p.Name)))
			}
		}
	}
}

// warnShortDeadlines warns if a process must be healthy in less time than one attempt of its
// check may take.
func (t *Task) warnShortDeadlines(warn func(Path, string)) {
	examined := make(map[int]bool)
	for _, l := range t.links(t.indexes()) {
		p := &t.Processes[l.from]
		if l.when != WhenHealthy || examined[l.from] {
			continue
		}
		examined[l.from] = true
		for _, c := range p.Checks {
			if c.Timeout > p.ReadyTimeout {
				warn(Path{"processes", l.from, "ready_timeout"}, fmt.Sprintf("process %s must be healthy within ready_timeout (%s), but one probe of check %s can take %s: increase ready_timeout or lower the check's timeout", Quote(p.Name), p.ReadyTimeout, Quote(c.Name), c.Timeout))
				break
			}
		}
	}
}

// target returns a comparable description of what a check probes. It returns "" if the check
// waits for the process to report.
func (c *Check) target() string {
	if kind, port := c.port(); port != nil {
		var host, socket, request string
		switch {
		case c.HTTP != nil:
			host = c.HTTP.Host
			socket = c.HTTP.Socket
			request = strings.TrimRight(c.HTTP.Endpoint, "/?")
		case c.TCP != nil:
			host = c.TCP.Host
			socket = c.TCP.Socket
			request = c.TCP.Send
		case c.GRPC != nil:
			host = c.GRPC.Host
			request = c.GRPC.Service
		}
		return fmt.Sprintf("%s %s %q", kind, normalizeAddress(host, *port, socket), request)
	}
	switch {
	case c.Shell != "":
		return fmt.Sprintf("shell %q", strings.Fields(c.Shell))
	case len(c.Argv) > 0:
		return fmt.Sprintf("argv %q", c.Argv)
	case c.File != nil:
		return "file " + path.Clean(c.File.Path)
	}
	return ""
}

// normalizeAddress returns the address to which a check connects, in a comparable form. A
// port's name and its variable count as equal, since a launch binds them to the same number.
func normalizeAddress(host string, port Port, socket string) string {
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
