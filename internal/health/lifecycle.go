package health

// ReasonStarting is the Reason of a task whose supervisor has not started yet.
const ReasonStarting = "the task is starting"

// ReasonUnkillable is the BriefReason of a task with a process that does not exit. It must not change.
const ReasonUnkillable = "a process survives SIGKILL"

// ShutdownLabel is the key of a label on the status updates of a task that is stopped or rejected
// because its host is shutting down. Its value is "true".
const ShutdownLabel = "dewar.host_shutdown"

// BeingStopped returns the summary of the same task after a stop request.
func (s Summary) BeingStopped() Summary {
	s = s.down("the task is being stopped")
	s.Stopping = true
	return s
}

// Ended returns the summary of the same task after its end.
func (s Summary) Ended(hostFault bool) Summary {
	s = s.down("the task has ended")
	s.HostFault = hostFault
	return s
}

// down keeps the history of a task that is out of service and restarts no process. That
// includes a grant that the task has used, but not a request that is waiting.
func (s Summary) down(reason string) Summary {
	if s.Restart.Request().Waiting() {
		s.Restart = RestartHandle{}
	}
	return Summary{Reason: reason, Restarts: s.Restarts, Failures: s.Failures, LastFailure: s.LastFailure, Restart: s.Restart}
}
