package health

// ShutdownLabel is the key of a label on the status updates of a task that is stopped or rejected
// because its host is shutting down. Its value is "true".
const ShutdownLabel = "dewar.host_shutdown"

// UnsupportedFormatLabel is the key of a label on the rejection of a task whose format the executor cannot
// read. Its value is "true".
const UnsupportedFormatLabel = "dewar.unsupported_format"

// Starting returns the summary of a task whose supervisor has not started yet.
func Starting() Summary {
	s := Summary{Cause: CauseStarting}
	s.SetProblem(Problem{Kind: TaskStarting}, "")
	return s
}

// BeingStopped returns the summary of the same task after a stop request.
func (s Summary) BeingStopped() Summary {
	s = s.down(TaskStopping)
	s.Stopping = true
	return s
}

// Ended returns the summary of the same task after its end.
func (s Summary) Ended(hostFault bool) Summary {
	s = s.down(TaskEnded)
	s.HostFault = hostFault
	return s
}

// down keeps the history of a task that is out of service and restarts no process. That
// includes a grant that the task has used, but not a request that is waiting.
func (s Summary) down(kind ProblemKind) Summary {
	if s.Restart.Value().Waiting() {
		s.Restart = Handle[RestartRequest]{}
	}
	next := Summary{Restarts: s.Restarts, Failures: s.Failures, LastFailure: s.LastFailure, Restart: s.Restart}
	next.SetProblem(Problem{Kind: kind}, "")
	return next
}
