package task

import (
	"maps"
	"slices"
)

// PrivateNetwork reports whether the task has a network of its own that leads to the machine's.
func (t *Task) PrivateNetwork() bool {
	return t.Isolation != nil && t.Isolation.Network == NetworkPrivate
}

// PublishedPorts returns the sorted names in Publish, which a launch has to bind. It leaves out numbers.
func (t *Task) PublishedPorts() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(t.Publish)), func(p string) bool { return !Port(p).isName() })
}

// Forwards returns the ports in a private network by the ports of the machine that lead to them. A port
// of the task that is not in Publish has the same number inside.
func (l *Launch) Forwards() map[int]int {
	all := map[int]int{}
	for name, number := range l.Ports {
		if l.Task.Announce.Target(Port(name)) == Port(name) { // otherwise it is only announced
			all[number] = number
		}
	}
	for _, port := range slices.Sorted(maps.Keys(l.Task.Publish)) {
		all[Port(port).Number(l.Ports)] = l.Task.Publish[port]
	}
	return all
}

// PortsInside returns Ports with the numbers at which the task's processes listen.
func (l *Launch) PortsInside() map[string]int {
	if len(l.Task.Publish) == 0 {
		return l.Ports
	}
	ports, forwards := maps.Clone(l.Ports), l.Forwards()
	for name, number := range ports {
		if inside, ok := forwards[number]; ok {
			ports[name] = inside
		}
	}
	return ports
}

func (v *validation) publish() {
	if len(v.Publish) > 0 && !v.PrivateNetwork() {
		v.add(Path{"publish"}, "publish leads into a network of the task's own, and it has none: write isolation: {network: private}")
	}
	for _, name := range slices.Sorted(maps.Keys(v.Publish)) {
		at := Path{"publish", name}
		if p := Port(name); !p.isName() && p.Number(nil) == 0 {
			v.add(at, "publish has the port %s: write a name, which begins with a letter, or a number from 1 to 65535", Quote(name))
		}
		if n := v.Publish[name]; n < 1 || n > 65535 {
			v.add(at, "port %s leads to %d: a port is 1 to 65535", name, n)
		}
	}
}
