package task

import (
	"slices"
)

func (v *validator) lifecycle(l *Lifecycle) {
	if l == nil {
		return
	}
	if l.HTTP == nil {
		v.add(Path{"lifecycle"}, "lifecycle is empty: set http, or remove lifecycle")
		return
	}
	at, h := Path{"lifecycle", "http"}, l.HTTP
	v.port(at.With("port"), h.Port)
	v.endpoint(at.With("graceful_shutdown_endpoint"), h.GracefulEndpoint)
	v.endpoint(at.With("shutdown_endpoint"), h.ShutdownEndpoint)
	v.nonNegativeDuration(at.With("graceful_shutdown_wait"), h.GracefulShutdownWait)
	v.nonNegativeDuration(at.With("shutdown_wait"), h.ShutdownWait)
}

func (v *validator) preStop(p *Process, at Path) {
	s := p.PreStop
	if s == nil {
		return
	}
	numSet := 0
	for _, isSet := range []bool{s.Cmdline != "", len(s.Argv) > 0, s.HTTP != nil} {
		if isSet {
			numSet++
		}
	}
	if numSet != 1 {
		v.add(at, "pre_stop of process %s requires exactly one of cmdline, argv and http (found %d)", Quote(p.Name), numSet)
	}
	v.addErr(at.With("cmdline"), checkArgument(s.Cmdline), "cmdline of pre_stop of process %s", Quote(p.Name))
	for j, arg := range s.Argv {
		v.addErr(at.With("argv", j), checkArgument(arg), "argv[%d] of pre_stop of process %s", j, Quote(p.Name))
	}
	if s.HTTP != nil {
		v.http(at.With("http"), s.HTTP)
	}
	v.positiveDuration(at.With("timeout"), s.Timeout)
}

// stopBudget rejects a finalization_wait that is too short.
func (v *validator) stopBudget(links []link) {
	if message := v.stopBudgetError(links); message != "" {
		v.add(Path{"finalization_wait"}, "%s", message)
	}
}

// hasStopHooks reports whether lifecycle requests or pre_stop hooks precede the stop signals.
func (t *Task) hasStopHooks() bool {
	return t.Lifecycle != nil || slices.ContainsFunc(t.Processes, func(p Process) bool { return p.PreStop != nil })
}
