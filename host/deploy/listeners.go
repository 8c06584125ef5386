package deploy

import (
	"maps"
	"slices"

	"github.com/dewarhq/dewar/internal/procnet"
	"github.com/dewarhq/dewar/task"
)

// A program that already listens on a task's port answers the task's checks, so the task looks ready before
// its own server has found the port in use. But the two may also share the port, through SO_REUSEPORT or
// different addresses. A port is therefore foreign only while all its TCP sockets are older than the task.

// oldListeners holds the sockets that listened on the named ports of a task before its start.
type oldListeners []procnet.Listener

// findOldListeners must be called before the task starts.
func findOldListeners(l *task.Launch) oldListeners {
	ports := slices.Collect(maps.Values(l.Ports))
	listeners, _ := procnet.Listeners() // without the table, no port counts as foreign
	return slices.DeleteFunc(listeners, func(s procnet.Listener) bool { return !slices.Contains(ports, int(s.Address.Port())) })
}

// findForeignPort returns a port on which only old sockets listen, or 0.
func (old oldListeners) findForeignPort() int {
	if len(old) == 0 {
		return 0
	}
	current, _ := procnet.Listeners() // as in findOldListeners
	for _, socket := range old {
		port := socket.Address.Port()
		isNew := func(s procnet.Listener) bool { return s.Address.Port() == port && !slices.Contains(old, s) }
		if slices.Contains(current, socket) && !slices.ContainsFunc(current, isNew) {
			return int(port)
		}
	}
	return 0
}
