package health

// ShutdownLabel is the key of a label on the status updates of a task that is stopped or rejected
// because its host is shutting down. Its value is "true".
const ShutdownLabel = "dewar.host_shutdown"

// Starting returns the summary of a task whose supervisor has not started yet.
func Starting() Summary {
	return Summary{Reason: reasonStarting, Cause: CauseStarting}
}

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
