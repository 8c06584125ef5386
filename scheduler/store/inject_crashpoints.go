//go:build crashpoints

package store

import "github.com/dewarhq/dewar/scheduler/fsm"

// applyEvent lets tests of whole programs inject a bug: a kill with the reason "panic" changes
// the state and then panics.
func applyEvent(s *fsm.State, e fsm.Event) fsm.Outcome {
	outcome := s.Apply(e)
	if e.Killed != nil && e.Killed.Reason == "panic" {
		panic("injected")
	}
	return outcome
}
