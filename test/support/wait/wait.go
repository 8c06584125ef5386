// Package wait polls for conditions in tests.
package wait

import (
	"testing"
	"time"
)

// DefaultTimeout is generous because tests also run on busy hosts and in emulated guests.
const DefaultTimeout = time.Minute

// The interval between polls doubles from minInterval to maxInterval, so that a quick
// condition is noticed at once and a slow one costs little CPU.
const (
	minInterval = time.Millisecond
	maxInterval = 20 * time.Millisecond
)

// Until waits until cond returns true, and fails the test after DefaultTimeout. what
// completes the sentence "timed out waiting for ...".
func Until(tb testing.TB, what string, cond func() bool) {
	tb.Helper()
	UntilWithin(tb, DefaultTimeout, what, cond)
}

// UntilWithin is like Until with a different timeout.
func UntilWithin(tb testing.TB, timeout time.Duration, what string, cond func() bool) {
	tb.Helper()
	if !Poll(timeout, cond) {
		tb.Fatalf("timed out after %v waiting for %s", timeout, what)
	}
}

// Poll calls cond until it returns true or timeout has passed, and returns the last result.
// It is for callers that print diagnostics before they fail, or that run outside the test's
// goroutine.
func Poll(timeout time.Duration, cond func() bool) bool {
	deadline := time.Now().Add(timeout)
	for interval := minInterval; !cond(); interval = min(2*interval, maxInterval) {
		if time.Now().After(deadline) {
			return false
		}
		time.Sleep(interval)
	}
	return true
}
