package machine

import (
	"slices"
)

// printWhy prints the facts from which a process, or the task if name is "", is explained.
func (s *simulator) printWhy(name string) {
	lines := s.m.StopProgress(s.instant())
	if name == "" {
		lines = slices.Concat(s.m.Why(s.instant()), lines)
	}
	for _, line := range lines {
		s.printf("  %s", line)
	}
	state := s.m.State()
	for _, z := range state.Snoozes {
		s.printf("  snooze of %q until %s by %s: %s", CheckID{z.Process, z.Check}, s.formatTime(z.Until.Boot), z.By, z.Reason)
	}
	for _, p := range state.Processes {
		if name == p.Name {
			s.printRuns(p)
		}
		if name == p.Name || (name == "" && state.State == Active && !p.Final) {
			for _, reason := range p.WaitReasons {
				s.printf("  %s %s", p.Name, reason)
			}
		}
	}
}

// printRuns prints the state of a process and of its last two runs.
func (s *simulator) printRuns(p ProcessState) {
	s.printf("  %s is %s, failures: %d", p.Name, p.State, p.Failures)
	if deadline := s.m.ReadyDeadline(p.Name); deadline != 0 {
		s.printf("  must be ready at %s", s.formatTime(deadline))
	}
	for _, d := range s.m.UnmetDependencies(p.Name) {
		s.printf("  unmet: %s %s", d.Process, d.When)
	}
	for _, run := range p.History[max(0, len(p.History)-2):] {
		if !run.Live() {
			s.printf("  run %d of %s %s", run.Run, p.Name, run.DescribeExit())
		}
		if run.PreStop != nil && run.PreStop.Failure != "" {
			s.printf("  pre_stop failed: %s", run.PreStop.Failure)
		}
		if run.OOMKilled != nil {
			s.printf("  OOM kills in run %d: %d, the last at %s", run.Run, run.OOMKilled.Kills, s.formatTime(run.OOMKilled.At.Boot))
		}
		for _, e := range run.Evidence {
			s.printf("  evidence for run %d (%s), failure: %q", run.Run, e.For, e.Failure)
		}
		for _, phrase := range run.QuoteOutput() {
			s.printf("  %s", phrase)
		}
	}
}
