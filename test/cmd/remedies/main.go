// Command remedies is a mutation test for health checks:
//
//	go run ./test/cmd/remedies [-run RE]
//
// Its table lists pitfalls known from other systems, the code that guards against each, and the
// test that covers that code. The test must pass on the unmodified tree, and must fail with a
// message of its own once the code is removed. The code is removed with a build overlay (go help
// build), so the tree is not changed.
//
// It requires root and cgroups, as the tests do; make remedies runs it in new cgroups. TestTable
// checks that the table still matches the source.
package main

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"time"
)

func main() {
	only := flag.String("run", "", "run only the entries whose pitfall, test or file matches `regexp`")
	flag.Parse()
	wanted, err := regexp.Compile(*only)
	if err == nil {
		err = verifyAll(wanted)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "remedies:", err)
		os.Exit(1)
	}
}

// verifyAll prints a line for each remedy. It returns an error if one can be removed without
// failing its test.
func verifyAll(wanted *regexp.Regexp) error {
	runner, err := newRunner()
	if err != nil {
		return err
	}
	defer runner.close()
	began := time.Now()
	total, missed := 0, 0
	for _, p := range pitfalls {
		for _, r := range p.remedies {
			line := fmt.Sprintf("%s: %s, with %q for %q in %s", p.name, r.test, r.replacement, r.text, r.file)
			if !wanted.MatchString(line) {
				continue
			}
			total++
			start := time.Now()
			message, err := runner.verify(r)
			result := "caught    "
			if err != nil {
				missed++
				result, message = "NOT CAUGHT", err.Error()
			}
			fmt.Printf("%s %s (%.0f s)\n           %s\n", result, line, time.Since(start).Seconds(), message)
		}
	}
	if total == 0 {
		return fmt.Errorf("no entry matches %q", wanted)
	}
	fmt.Printf("%d remedies in %.0f s\n", total, time.Since(began).Seconds())
	if missed > 0 {
		return fmt.Errorf("%d of %d remedies were not caught", missed, total)
	}
	return nil
}
