package cluster

import (
	"runtime"
	"runtime/debug"
	"testing"
)

// TestMain adapts the runtime to bubbles, whose goroutines mostly wait for each other.
func TestMain(m *testing.M) {
	runtime.GOMAXPROCS(1)
	debug.SetGCPercent(800)
	m.Run()
}
