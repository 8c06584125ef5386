package main

import (
	"testing"
	"time"
)

func TestDewarShare(t *testing.T) {
	const ms = time.Millisecond
	before := map[int]processTime{
		1: {"mesos-agent", 900 * ms},
		2: {"dewar-scheduler", 500 * ms},
	}
	after := map[int]processTime{
		1: {"mesos-agent", 920 * ms},
		2: {"dewar-scheduler", 505 * ms},
		3: {"mesos-containerizer", 40 * ms},
		4: {"dewar-executor", 25 * ms},
		5: {"bash", 7 * ms}, // an instance that has not executed sleep yet
	}
	if got := dewarShare(before, after, 10*ms); got != 40 {
		t.Errorf("dewarShare = %v, want 40", got)
	}
}
