// Package load provides busy loops, memory hogs, fork bombs and disk fillers for tests.
//
// Each load ends by itself, even if the code under test hangs or has failed to apply a limit. Its
// bound is far beyond what a passing test needs, so the test has failed before the load ends.
package load
