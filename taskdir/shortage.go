package taskdir

import (
	"errors"
	"syscall"
)

// IsShortage reports whether err means that this process or the host has run out of descriptors,
// memory or processes. Such an error says nothing about the task that was being read.
func IsShortage(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) ||
		errors.Is(err, syscall.ENOMEM) || errors.Is(err, syscall.EAGAIN)
}

// Shortage returns the error of a shortage that has left the View incomplete, or nil. Such a task
// may look quarantined, or active although it has finished.
func (v *View) Shortage() error {
	if IsShortage(v.Quarantine) {
		return v.Quarantine
	}
	for _, problem := range v.Problems {
		if IsShortage(problem) {
			return problem
		}
	}
	return nil
}
