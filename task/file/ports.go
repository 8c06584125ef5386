package file

import (
	"fmt"
	"maps"
	"slices"

	"github.com/dewarhq/dewar/task"
)

// clientFields lists the fields whose strings name a port to connect to, not one to listen on.
// Each of them has subfields; a scalar with such a name is a variable in env.
var clientFields = []string{"announce", "check", "checks", "health_check_config", "lifecycle", "pre_stop"}

// portUsage collects the ports that the templates below a node name, separately for
// clientFields and for all other fields, which pass ports to processes.
type portUsage struct {
	bindings  task.Bindings
	contents  map[*node]fileContent
	served    map[string]bool
	requested map[string]templateUse
	others    map[string]bool // variables that are not ports
}

// templateUse is the template at an offset in a scalar.
type templateUse struct {
	node   *node
	offset int
}

func (d *decoder) scanPorts(root *node) *portUsage {
	usage := &portUsage{d.bindings, d.fileContents, make(map[string]bool), make(map[string]templateUse), make(map[string]bool)}
	usage.walk(root, false)
	return usage
}

// addTo adds the variables that a task uses in templates and as names of ports.
func (u *portUsage) addTo(variables map[string]bool, t *task.Task) {
	maps.Copy(variables, u.others)
	ports := slices.Collect(maps.Keys(u.served))
	ports = slices.AppendSeq(ports, maps.Keys(u.requested))
	for _, a := range t.TargetPorts() {
		ports = append(ports, string(a.Port))
	}
	if t.Announce != nil {
		ports = append(ports, string(t.Announce.PrimaryPort))
		for name, port := range t.Announce.PortMap {
			ports = append(ports, name, string(port))
		}
	}
	for _, port := range ports {
		variables[task.PortVariable(port)] = true
	}
}

func (u *portUsage) walk(n *node, isClient bool) {
	content := u.contents[n]
	if content.text != nil && content.text != n {
		u.walk(content.text, isClient)
	}
	for _, m := range n.fields {
		if m.value == content.field && m.key == "content" {
			continue
		}
		hasChildren := len(m.value.fields)+len(m.value.items) > 0
		u.walk(m.value, isClient || hasChildren && slices.Contains(clientFields, m.key))
	}
	for _, item := range n.items {
		u.walk(item, isClient)
	}
	for variable, offset := range u.bindings.WithShortNames(n.text).Variables(n.text) {
		port := task.PortOf(variable)
		_, known := u.requested[port]
		switch {
		case port == "":
			u.others[variable] = true
		case !isClient:
			u.served[port] = true
		case !known:
			u.requested[port] = templateUse{n, offset}
		}
	}
}

// checkPorts rejects checks and requests on ports that are passed to no process. It also warns
// where Aurora does something implicitly.
func (d *decoder) checkPorts(f *File, e locatedEntry, usage *portUsage) []Error {
	targets := e.Task.TargetPorts()
	path := e.path
	if e.Job != nil {
		path = path.With("task")
	}
	serves := func(p task.Port) bool {
		to := e.Task.Announce.Target(p)
		return usage.served[string(p)] || usage.served[string(to)] || to != p && to.Number(nil) != 0
	}
	for _, a := range targets {
		portPath := f.top.sourcePath(path.With(a.Path...))
		if serves(a.Port) || d.failedAt(portPath) {
			continue
		}
		d.errs.add(f.top.positionOf(portPath), "%s%s", unservedMessage(string(a.Port)), auroraNote(e, a))
	}
	for _, port := range slices.Sorted(maps.Keys(usage.requested)) {
		if use := usage.requested[port]; !serves(task.Port(port)) {
			d.addAtTemplate(use.node, use.offset, unservedMessage(port))
		}
	}
	found := implicitCheckWarning(f, e, f.top.follow(e.path).pos, usage.served[string(task.HealthPort)])
	if a := e.Task.Announce; a != nil && a.PrimaryPort.Number(nil) == 0 && !serves(a.PrimaryPort) {
		pos := f.top.positionOf(f.top.sourcePath(path.With("announce")))
		found = append(found, Error{File: f.Name, Line: pos.line, Col: pos.col, Sentence: fmt.Sprintf(
			"port %s is announced but not passed to any process: use {{ports.%[1]s}} in the command of the process that listens on it", a.PrimaryPort)})
	}
	return found
}

func unservedMessage(port string) string {
	return fmt.Sprintf("port %s is used here but not passed to any process: use {{ports.%[1]s}} in the command of the process that listens on it, or use a port number here", port)
}

// auroraNote describes what Aurora does with such a job, which explains why it may have worked
// there.
func auroraNote(e locatedEntry, target task.TargetPort) string {
	switch {
	case e.Job == nil || target.Port != task.HealthPort:
		return ""
	case target.Path[0] == "check":
		return ` (Aurora treated such a task as healthy without probing it; if that is intended, remove the check)`
	case target.Path[0] == "lifecycle":
		return ` (Aurora skipped such requests; if that is intended, remove lifecycle)`
	}
	return ""
}

// implicitCheckWarning returns a warning for jobs that Aurora checks although they do not
// configure a check.
func implicitCheckWarning(f *File, e locatedEntry, pos position, hasHealth bool) []Error {
	if e.Job == nil || !hasHealth {
		return nil
	}
	for range e.Task.AllChecks() {
		return nil
	}
	return []Error{{File: f.Name, Line: pos.line, Col: pos.col, Sentence: "the health port has no check; add health_check_config: {} to probe it, as Aurora does by default"}}
}
