package faults_test

import (
	"slices"
	"testing"
	"time"

	"github.com/dewarhq/dewar/internal/minimesos/faults"
)

func TestRulesAreOverWhenTheyAre(t *testing.T) {
	var r faults.Rules
	if got := r.Match("KILL"); got != (faults.Injection{}) {
		t.Errorf("no rule does %v", got)
	}
	r.Add(faults.Rule{Message: "KILL", Next: 2, Do: faults.Drop})
	heal := r.Add(faults.Rule{Do: faults.Answer, Status: 503})
	for i, want := range []struct {
		message string
		do      faults.Fault
	}{
		{"KILL", faults.Drop}, {"LAUNCH", faults.Answer}, {"KILL", faults.Drop}, {"KILL", faults.Answer},
	} {
		if got := r.Match(want.message); got.Do != want.do {
			t.Errorf("message %d, %s: %v, not %v", i, want.message, got.Do, want.do)
		}
	}
	heal()
	heal()
	if r.Any() {
		t.Error("there are rules when all are over")
	}
}

func TestChanceIsRepeatable(t *testing.T) {
	lots := func(seed uint64) (hit []faults.Fault) {
		var r faults.Rules
		r.Seed(seed)
		r.Add(faults.Rule{Chance: 0.5, Do: faults.Twice})
		for range 100 {
			hit = append(hit, r.Match("UPDATE").Do)
		}
		return hit
	}
	one, again, other := lots(1), lots(1), lots(2)
	if !slices.Equal(one, again) || slices.Equal(one, other) {
		t.Errorf("with one seed %v and %v, with another %v", one, again, other)
	}
}

func TestWhatWaitsGoesOn(t *testing.T) {
	var r faults.Rules
	r.Add(faults.Rule{Next: 1, Do: faults.Delay, For: time.Millisecond})
	<-r.Match("KILL").Until.Done()
	heal := r.Add(faults.Rule{Do: faults.Hold})
	until := r.Match("KILL").Until
	if until.Err() != nil {
		t.Error("a message goes on before the rule that holds it is healed")
	}
	heal()
	<-until.Done()
}
