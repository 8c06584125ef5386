// Package soak controls how often tests repeat, seeds their random faults, and records their results
// for make soak to print. It does not evaluate the results: a test that finds a problem fails.
//
// make soak sets these variables:
//
//	DEWAR_SOAK           multiplies the repetitions of make check
//	DEWAR_SOAK_RESULTS   a file that receives one JSON object per line, or "-" for standard
//	                     output (after Prefix), which is for guests
//	DEWAR_SOAK_WHERE     the environment, such as "guest v2"
package soak

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"
)

// Result is one line of the results file.
type Result struct {
	Test    string  `json:"test"`
	Where   string  `json:"where,omitempty"`   // DEWAR_SOAK_WHERE; empty for the unmodified host
	What    string  `json:"what"`              // "SIGKILL to the supervisor at a random moment"
	Times   int     `json:"times"`             // number of repetitions
	Seen    string  `json:"seen"`              // "no run lost, no log line missing"
	Seconds float64 `json:"seconds,omitempty"` // from the call of Record to the end of the test
	Failed  bool    `json:"failed,omitempty"`
}

// Prefix precedes a result on standard output.
const Prefix = "soak: "

// Times returns the number of repetitions: base, multiplied by DEWAR_SOAK if that is set.
func Times(t testing.TB, base int) int {
	t.Helper()
	return base * max(1, factor(t))
}

// Promised returns the number of repetitions: base in an ordinary run, and promised with
// DEWAR_SOAK=10.
func Promised(t testing.TB, base, promised int) int {
	t.Helper()
	if f := factor(t); f > 0 {
		return max(1, promised*f/10)
	}
	return base
}

// factor returns DEWAR_SOAK, or 0 if it is unset.
func factor(t testing.TB) int {
	t.Helper()
	text := os.Getenv("DEWAR_SOAK")
	if text == "" {
		return 0
	}
	factor, err := strconv.Atoi(text)
	if err != nil || factor < 1 {
		t.Fatalf("invalid DEWAR_SOAK %q: expected a positive integer", text)
	}
	return factor
}

// Record records, when t finishes, what was repeated, how often, and what was observed. It does
// nothing outside a soak.
func Record(t testing.TB, what string, times int, seen string) {
	t.Helper()
	path := os.Getenv("DEWAR_SOAK_RESULTS")
	if path == "" {
		return
	}
	start := time.Now()
	t.Cleanup(func() {
		r := Result{t.Name(), os.Getenv("DEWAR_SOAK_WHERE"), what, times, seen, time.Since(start).Round(time.Second).Seconds(), t.Failed()}
		if err := appendLine(path, r); err != nil {
			t.Errorf("record the soak result: %v", err)
		}
	})
}

// Summarize returns the median and the maximum of durations, as in "1.4s, 3.1s at most".
func Summarize(durations []time.Duration) string {
	if len(durations) == 0 {
		return "nothing"
	}
	durations = slices.Sorted(slices.Values(durations))
	return fmt.Sprintf("%v, %v at most", durations[len(durations)/2].Round(100*time.Millisecond), durations[len(durations)-1].Round(100*time.Millisecond))
}

func appendLine(path string, r Result) (err error) {
	line, err := json.Marshal(r)
	if err != nil {
		return fmt.Errorf("encode %q: %w", r.What, err)
	}
	if path == "-" {
		_, err := fmt.Printf("%s%s\n", Prefix, line)
		return err
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	defer func() {
		if cerr := f.Close(); err == nil {
			err = cerr
		}
	}()
	_, err = f.Write(append(line, '\n'))
	return err
}
