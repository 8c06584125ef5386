//go:build !crashpoints

package store

import "github.com/dewarhq/dewar/scheduler/fsm"

func applyEvent(s *fsm.State, e fsm.Event) fsm.Outcome { return s.Apply(e) }
