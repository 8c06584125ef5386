package soak

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
)

func TestTimes(t *testing.T) {
	for soak, want := range map[string]int{"": 5, "1": 5, "10": 50} {
		t.Setenv("DEWAR_SOAK", soak)
		if got := Times(t, 5); got != want {
			t.Errorf("DEWAR_SOAK=%q: Times(5) = %d, want %d", soak, got, want)
		}
	}
}

func TestPromised(t *testing.T) {
	for soak, want := range map[string]int{"": 4, "1": 20, "3": 60, "10": 200} {
		t.Setenv("DEWAR_SOAK", soak)
		if got := Promised(t, 4, 200); got != want {
			t.Errorf("DEWAR_SOAK=%q: Promised(4, 200) = %d, want %d", soak, got, want)
		}
	}
}

func TestRecord(t *testing.T) {
	path := filepath.Join(t.TempDir(), "results")
	t.Setenv("DEWAR_SOAK_RESULTS", path)
	t.Setenv("DEWAR_SOAK_WHERE", "a guest")
	t.Run("inner", func(t *testing.T) { Record(t, "a fault", 7, "nothing") })
	line, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var r Result
	if err := json.Unmarshal(line, &r); err != nil {
		t.Fatal(err)
	}
	r.Seconds = 0
	if want := (Result{"TestRecord/inner", "a guest", "a fault", 7, "nothing", 0, false}); r != want {
		t.Fatalf("got %+v, want %+v", r, want)
	}
}

func TestNewRand(t *testing.T) {
	draw := func(seed string) uint64 {
		t.Setenv("RAPID_SEED", seed)
		return NewRand(t).Uint64()
	}
	first := draw("1")
	if again, other := draw("1"), draw("2"); again != first || other == first {
		t.Errorf("got %d and %d with one seed, and %d with another", first, again, other)
	}
	if random := draw(""); random == draw("") {
		t.Errorf("got %d twice without a seed", random)
	}
}
