package cluster

import (
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/machine"
)

// BeginShutdown stops the host's tasks as dewar-tasks.service does, and rejects new ones until
// Recover. The agent keeps running until PowerOff.
func (h *Host) BeginShutdown() {
	h.change("shuts down", func() {
		h.stopping = true
		for _, t := range h.tasks {
			if e := t.executor; e != nil && e.machine != nil {
				e.requestKill(machine.KillRequested{Grace: control.DefaultGrace, By: "dewar kill", Reason: "host is shutting down", Shutdown: true})
				e.run()
			}
		}
	})
}

// PowerOff is like Crash, but the agent closes its connection to the master first.
func (h *Host) PowerOff() {
	h.change("stops its agent", func() {
		if h.conn != nil {
			h.conn.Close()
		}
	})
	h.Crash()
}
