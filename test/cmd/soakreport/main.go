// Command soakreport runs the fault injection tests many more times than make check does, and
// prints the results.
//
//	go run ./test/cmd/soakreport -times 10 [-in ENV,...] [-run RE] [packages]
//
// The packages that repeat run on the unmodified host. test/chaos also runs in the other
// environments of environments.go.
//
// make soak takes hours. It repeats those tests at least ten times as often as make check, runs the
// simulation with new seeds for 30 minutes, and compares a task's memory, descriptors and disk space
// after 2,000 and 20,000 restarts and flaps of a check. It also runs the last release's chaos, share
// and traffic tests. To run a part, set SOAK_ARGS='-in host -run RE PACKAGES'.
//
// Seeds are fixed in make test, make ci and make check, and otherwise random unless RAPID_SEED is set.
package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/test/support/soak"
)

func main() {
	var o options
	flag.IntVar(&o.times, "times", 10, "multiply the repetitions of make check by `N`")
	flag.IntVar(&o.guestTimes, "guest-times", 1, "like -times, for guests, which are five to twenty times slower")
	flag.StringVar(&o.run, "run", "", "run only the tests that match `regexp`, as for go test")
	in := flag.String("in", strings.Join(environmentNames(), ","), "comma-separated `environments`")
	flag.Parse()
	o.packages = flag.Args()
	o.envNames = strings.FieldsFunc(*in, func(r rune) bool { return r == ',' })
	ok, err := run(o)
	if err != nil {
		fmt.Fprintln(os.Stderr, "soak:", err)
		os.Exit(111)
	}
	if !ok {
		os.Exit(1)
	}
}

// options are the command-line options.
type options struct {
	times, guestTimes  int
	run                string
	envNames, packages []string
}

func run(o options) (ok bool, err error) {
	for _, name := range o.envNames {
		if !slices.Contains(environmentNames(), name) {
			return false, fmt.Errorf("unknown environment %q (valid: %s)", name, strings.Join(environmentNames(), ", "))
		}
	}
	if len(o.packages) == 0 {
		o.packages, err = repeatingPackages()
		if err != nil {
			return false, err
		}
	}
	dir, err := os.MkdirTemp("", "dewar-soak-")
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	var failed []string // tests
	var records []soak.Result
	ok = true
	for i, p := range o.environments() {
		results := filepath.Join(dir, strconv.Itoa(i))
		f, succeeded, err := p.run(results)
		if err != nil {
			return false, fmt.Errorf("%s: %w", p.name, err)
		}
		n, err := readResults(results, f)
		if err != nil {
			return false, err
		}
		records = append(records, n...)
		failed = append(failed, f...)
		ok = ok && succeeded
	}
	if ok && len(records) == 0 {
		return false, errors.New("no selected test recorded a result")
	}
	printResults(os.Stdout, records)
	if len(failed) > 0 {
		fmt.Println("soak: failed tests:", strings.Join(failed, ", "))
	}
	return ok, nil
}

// run runs the tests in one environment. It returns the failed tests and whether the command
// succeeded.
func (e environment) run(results string) (failed []string, succeeded bool, err error) {
	if e.unavailable != "" {
		fmt.Printf("soak: skipping %s: %s\n", e.name, e.unavailable)
		return nil, true, nil
	}
	fmt.Printf("soak: %s: %s\n", e.name, strings.Join(e.argv, " "))
	cmd := exec.Command(e.argv[0], e.argv[1:]...)
	cmd.Env = append(os.Environ(), append(e.env, "DEWAR_SOAK="+strconv.Itoa(e.times))...)
	if !e.guest {
		cmd.Env = append(cmd.Env, "DEWAR_SOAK_RESULTS="+results)
	}
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, false, err
	}
	if err := cmd.Start(); err != nil {
		return nil, false, err
	}
	var readErr error
	if e.guest {
		failed, readErr = readGuestOutput(out, results)
	} else {
		failed, readErr = readEvents(out, os.Stdout)
	}
	waitErr := cmd.Wait()
	var exit *exec.ExitError
	if readErr != nil || waitErr != nil && !errors.As(waitErr, &exit) {
		return nil, false, errors.Join(readErr, waitErr)
	}
	return failed, waitErr == nil, nil
}

// readGuestOutput prints the output of a guest lane and appends its records to the results
// file. It returns the failed tests.
func readGuestOutput(in io.Reader, results string) (failed []string, err error) {
	f, err := os.OpenFile(results, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	lines := bufio.NewScanner(in)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		fmt.Println(lines.Text())
		if record, ok := strings.CutPrefix(lines.Text(), soak.Prefix); ok {
			if _, err := fmt.Fprintln(f, record); err != nil {
				return nil, err
			}
		} else if test, ok := strings.CutPrefix(lines.Text(), "--- FAIL: "); ok {
			test, _, _ = strings.Cut(test, " ")
			failed = append(failed, test)
		}
	}
	return failed, lines.Err()
}

// readEvents reads the events of go test. It prints the output of packages and of failed tests,
// each in one piece, and returns the failed tests.
func readEvents(in io.Reader, out io.Writer) (failed []string, err error) {
	type testID struct{ pkg, name string }
	pending := map[testID][]byte{} // the output of running tests, with their subtests
	lines := bufio.NewReader(in)
	for {
		line, err := lines.ReadBytes('\n')
		var e struct{ Action, Package, Test, Output string }
		if len(line) > 0 && json.Unmarshal(line, &e) == nil {
			name, _, isSubtest := strings.Cut(e.Test, "/")
			id := testID{e.Package, name}
			switch {
			case e.Action == "fail" && !isSubtest:
				for other, output := range pending {
					// If a test panics or times out, only its package is reported as failed.
					if other == id || name == "" && other.pkg == e.Package {
						fmt.Fprintf(out, "%s", output)
						failed = append(failed, other.name)
						delete(pending, other)
					}
				}
			case name == "":
				fmt.Fprint(out, e.Output)
			case e.Action == "pass" || e.Action == "skip":
				if !isSubtest {
					delete(pending, id)
				}
			default:
				pending[id] = append(pending[id], e.Output...)
			}
		}
		if err == io.EOF {
			return failed, nil
		}
		if err != nil {
			return nil, err
		}
	}
}
