package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/test/support/soak"
)

// readResults reads the results file. It marks the results of failed tests, because a test can
// still fail in a cleanup function after recording them.
func readResults(file string, failed []string) ([]soak.Result, error) {
	f, err := os.Open(file)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	var records []soak.Result
	for d := json.NewDecoder(f); ; {
		var r soak.Result
		if err := d.Decode(&r); err == io.EOF {
			return records, nil
		} else if err != nil {
			return nil, fmt.Errorf("read the results: %w", err)
		}
		test, _, _ := strings.Cut(r.Test, "/")
		r.Failed = r.Failed || slices.Contains(failed, test)
		records = append(records, r)
	}
}

// printResults prints what each test repeated and observed.
func printResults(out io.Writer, results []soak.Result) {
	for _, r := range results {
		status, seen := "ok", r.Seen
		if r.Failed {
			status = "FAIL"
			seen = "see the output above" // Seen describes a test that passes
		}
		fmt.Fprintf(out, "%-4s %s (%s, %.0fs)\n", status, r.Test, cmp.Or(r.Where, hostEnvironment), r.Seconds)
		fmt.Fprintf(out, "     %d times: %s\n     %s\n", r.Times, r.What, seen)
	}
}
